package metadata

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

func part(op schema.Operation, body schema.Body) schema.Part {
	return schema.Part{Operation: op, Body: body.Append(nil)}
}

func streamPart(name string) schema.Part {
	return part(schema.OperationCreateStream, schema.CreateStreamRequest{Name: name})
}

func topicPart(name string, partitions uint32) schema.Part {
	return part(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: partitions, Name: name})
}

func (r *rig) bundle(parts ...schema.Part) (schema.Bundle, Output) {
	r.t.Helper()
	payload, out := r.must(schema.OperationBundle, schema.Bundle(parts).Append(nil))
	answers, err := schema.DecodeBundle(payload)
	if err != nil {
		r.t.Fatal(err)
	}
	return answers, out
}

func sizeOption(key string, value uint64) codec.Options {
	options, _ := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(key), Value: galgo.Uint64Value(value)}})
	return options
}

func drawPart(rng *rand.Rand) schema.Part {
	name := func() string { return fmt.Sprint("n", rng.IntN(2)) }
	stream, topic := galgo.NamedID(name()), galgo.NamedID(name())
	return []schema.Part{
		streamPart(name()), streamPart(name()),
		part(schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: stream, Name: name()}),
		part(schema.OperationDeleteStream, schema.StreamRequest{Stream: stream}),
		part(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: rng.Uint32N(3), Name: name()}),
		part(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: 1 + 1000*rng.Uint32N(2), Name: name()}),
		part(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: name()}),
		part(schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: topic}),
		part(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: name()}),
		part(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: name(), Options: sizeOption(galgo.OptionSegmentSize, galgo.SegmentSizeMin)}),
		part(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: galgo.NamedID("n0"), Name: "n0", Options: sizeOption(galgo.OptionMaxTopicSize, 10*galgo.SegmentSizeMin)}),
		{Operation: schema.OperationCreateStream, Body: []byte{9}},
	}[rng.IntN(12)]
}

// alone runs a change of client 1 at a given time, and returns what a bundle has to answer for it.
func (r *rig) alone(p schema.Part, timestamp uint64) (schema.Part, []Change) {
	answer := schema.Part{Operation: schema.Logged(p.Operation)}
	op, body, err := Admit(r.m.View(), p.Operation, p.Body)
	if err != nil {
		answer.Code = codeOf(err)
		return answer, nil
	}
	s := r.sessions[clientID(1)]
	r.op++
	s.next++
	out := r.m.Apply(Input{Op: r.op, Timestamp: timestamp, Operation: op, Client: clientID(1), Session: s.epoch, Request: s.next, Body: body})
	answer.Code, answer.Body, _ = schema.SplitResult(out.Body)
	return answer, out.Changes
}

func TestBundleDoesWhatItsChangesDoAlone(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	r, single := newRig(t), newRig(t)
	succeeded := map[schema.Operation]bool{}
	for range 2000 {
		parts := make(schema.Bundle, 1+rng.IntN(12))
		for i := range parts {
			parts[i] = drawPart(rng)
		}
		answers, out := r.bundle(parts...)
		var want schema.Bundle
		var changes []Change
		for _, p := range parts[:len(answers)] {
			a, c := single.alone(p, r.now())
			want, changes = append(want, a), append(changes, c...)
			succeeded[p.Operation] = succeeded[p.Operation] || a.Code == galgo.CodeOK
		}
		if !bytes.Equal(answers.Append(nil), want.Append(nil)) || !slices.Equal(out.Changes, changes) {
			t.Fatalf("op %d answers %v and changes %v, want %v and %v", r.op, answers, out.Changes, want, changes)
		}
		if !bytes.Equal(stateBytes(r.m), stateBytes(single.m)) {
			t.Fatalf("op %d leaves another state than its changes alone", r.op)
		}
		r.wantKept(out)
	}
	for op := range schema.Operation(255) {
		if op.Bundles() != succeeded[op] && !op.ChangesMembers() { // Those have bundles of their own.
			t.Errorf("%v: a bundle may have it: %v; it has succeeded: %v", op, op.Bundles(), succeeded[op])
		}
	}
}

// wantKept checks that the last request of client 1 gets the same answer again, also after a restart.
func (r *rig) wantKept(out Output) {
	r.t.Helper()
	s := r.sessions[clientID(1)]
	v := restored(r.t, r.m).View().CheckRequest(clientID(1), s.epoch, s.next-1, [16]byte{})
	if v.Kind != VerdictDuplicate || !bytes.Equal(v.Reply.Body(), out.Body) {
		r.t.Fatalf("op %d is repeated as %+v, want %x", r.op, v.Reply, out.Body)
	}
}

func TestBundleEndsWhileItsReplyCanBeCached(t *testing.T) {
	options, err := codec.NewOptions([]galgo.Header{
		{Key: galgo.StringValue(galgo.OptionMessageExpiry), Value: galgo.Uint64Value(1 << 40)},
		{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(galgo.SegmentSizeMin)},
		{Key: galgo.StringValue(galgo.OptionEnforceFsync), Value: galgo.BoolValue(false)},
	})
	if err != nil {
		t.Fatal(err)
	}
	long := func(i int) string { return fmt.Sprintf("%0*d", NameMax, i) }
	for name, c := range map[string]struct {
		part func(i int) schema.Part
		runs int
	}{
		"streams": {func(i int) schema.Part { return streamPart(long(i)) }, 11},
		"topics": {func(i int) schema.Part {
			return part(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 1, Name: long(i), Options: options})
		}, 6},
		"partitions": {func(i int) schema.Part { return topicPart(fmt.Sprint(i), 128) }, 2},
		"refusals":   {func(int) schema.Part { return streamPart("s") }, schema.BundleMax},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.bundle(streamPart("s"))
			parts := make(schema.Bundle, schema.BundleMax)
			for i := range parts {
				parts[i] = c.part(i)
			}
			answers, out := r.bundle(parts...)
			if len(answers) != c.runs {
				t.Fatalf("%d changes have run, want %d", len(answers), c.runs)
			}
			r.wantKept(out)
			if n := len(schema.AppendResultOK(answers[0].Append(nil))); name != "partitions" && n > bundleResponseMax*3/4 {
				t.Errorf("an answer takes %d bytes, too close to %d", n, bundleResponseMax)
			}
			if name != "refusals" {
				r.must(parts[c.runs].Operation, parts[c.runs].Body) // so it has not run
			}
		})
	}
}

func TestBundleIsRefusedAsAWhole(t *testing.T) {
	one := schema.Bundle{streamPart("s")}.Append(nil)
	for name, body := range map[string][]byte{
		"empty":         nil,
		"cut":           one[:len(one)-1],
		"too many":      bytes.Repeat(one, schema.BundleMax+1),
		"with a code":   schema.Part{Operation: schema.OperationCreateStream, Code: 1}.Append(slices.Clip(one)),
		"in a bundle":   schema.Part{Operation: schema.OperationBundle, Body: one}.Append(slices.Clip(one)),
		"with a secret": part(schema.OperationCreateUser, NewUser{Username: "eve", PasswordHash: "x"}).Append(slices.Clip(one)),
	} {
		t.Run(name, func(t *testing.T) { newRig(t).wantCode(galgo.CodeInvalidCommand, schema.OperationBundle, body) })
	}
}

func FuzzBundle(f *testing.F) {
	const golden = "01 80 00000000 02000000 0173 40 df070000 00000000"
	seed := schema.Bundle{streamPart("s"), topicPart("t", 1001)}.Append(nil)
	if _, logged, err := Admit(New().View(), schema.OperationBundle, seed); hex.EncodeToString(logged) != strings.ReplaceAll(golden, " ", "") {
		f.Fatalf("the format has changed: %x, %v", logged, err)
	}
	f.Add(seed)
	f.Add(schema.Bundle{streamPart("s"), topicPart("t", 2)}.Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		r := newRig(t)
		if _, out, err := r.root(schema.OperationBundle, body); err == nil {
			r.wantKept(out)
		}
	})
}
