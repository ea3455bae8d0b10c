package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestAlterationOfATopicAsItWasSeen(t *testing.T) {
	r := newRig(t)
	stream, name := galgo.NamedID("s"), galgo.NamedID("t")
	compact := schema.DefaultTopicOptions()
	compact.Configs = "cleanup.policy=compact\n"
	create := ConfiguredTopic{Stream: stream, Partitions: 1, Name: "t", Options: compact}.Append(nil)
	topic := func() *Topic { found, _ := restored(t, r.m).View().Topic(stream, name); return found }
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	r.must(schema.OperationCreateConfiguredTopic, create)
	first := topic()
	if first.Options != compact {
		t.Fatalf("a snapshot has %+v", first.Options)
	}
	for _, alter := range []func() TopicAlteration{
		func() TopicAlteration { return topic().Altered(compact, 2) },
		func() TopicAlteration { return topic().Altered(schema.DefaultTopicOptions(), 0) },
	} {
		body := alter().Append(nil)
		r.must(schema.OperationAlterTopic, body)
		r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterTopic, body)
	}
	if got := topic(); got.Partitions != 3 || got.Options.Configs != "" {
		t.Fatalf("%+v", got)
	}
	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: name}.Append(nil))
	r.must(schema.OperationCreateConfiguredTopic, create)
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterTopic, first.Altered(compact, 1).Append(nil))
}

func FuzzTopicAlteration(f *testing.F) {
	const options = " 010000 00040000 ffffffffffffffff ffffffffffffffff 0000004000000000 0000100000000000 00000000 "
	const golden = "01 01000000 02000000 0300000000000000 04000000 05000000 01" + options + "02" + options + "04000000 613d620a"
	a := TopicAlteration{1, 2, 3, 4, 5, schema.DefaultTopicOptions(), schema.DefaultTopicOptions(), nil, ""}
	a.To.Configs = "a=b\n"
	if got := hex.EncodeToString(a.Append(nil)); got != strings.ReplaceAll(golden, " ", "") {
		f.Fatalf("the format has changed: %s", got)
	}
	f.Add(a.Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) { encodesBack(t, body, DecodeTopicAlteration) })
}

func TestAnAlterationRenamesOnlyIfAllOfItSucceeds(t *testing.T) {
	r := beganAt(t, schema.LevelKnown)
	stream := galgo.NamedID("s")
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	r.must(schema.OperationCreateConfiguredTopic, ConfiguredTopic{Stream: stream, Partitions: 1, Name: "t", Options: schema.DefaultTopicOptions()}.Append(nil))
	partitionsOf := func(name string) uint32 {
		found, err := r.m.View().Topic(stream, galgo.NamedID(name))
		if err != nil {
			return 0
		}
		return found.Partitions
	}
	old, _ := r.m.View().Topic(stream, galgo.NamedID("t"))
	a := old.Altered(old.Options, 2)
	a.Name, a.Partitions = "u", 7
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterTopic, a.Append(nil))
	if partitionsOf("t") != 1 || partitionsOf("u") != 0 {
		t.Fatalf("after a refusal t has %d partitions and u has %d, want 1 and none", partitionsOf("t"), partitionsOf("u"))
	}
	a.Partitions = 1
	encodesBack(t, a.Append(nil), DecodeTopicAlteration)
	r.must(schema.OperationAlterTopic, a.Append(nil))
	if partitionsOf("t") != 0 || partitionsOf("u") != 3 {
		t.Fatalf("t has %d partitions and u has %d, want none and 3", partitionsOf("t"), partitionsOf("u"))
	}
}
