package schema

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

var requestCoders = []codectest.Coder{
	codectest.Body("user", DecodeUserRequest, codectest.Prefix),
	codectest.Body("update user", DecodeUpdateUserRequest, codectest.Lenient),
	codectest.Body("delete token", DecodeDeleteTokenRequest, codectest.Prefix),
	codectest.Body("delete token of user", DecodeDeleteUserTokenRequest, codectest.Prefix),
	codectest.Body("stream", DecodeStreamRequest, codectest.Prefix),
	codectest.Body("create stream", DecodeCreateStreamRequest, codectest.Exact),
	codectest.Body("update stream", DecodeUpdateStreamRequest, codectest.Exact),
	codectest.Body("topic", DecodeTopicRequest, codectest.Prefix),
	codectest.Body("create topic", DecodeCreateTopicRequest, codectest.Exact),
	codectest.Body("update topic", DecodeUpdateTopicRequest, codectest.Exact),
	codectest.Body("update resource", DecodeUpdateResourceRequest, codectest.Exact),
	codectest.Body("partitions", DecodePartitionsRequest, codectest.Prefix),
	codectest.Body("segments", DecodeDeleteSegmentsRequest, codectest.Prefix),
	codectest.Body("group", DecodeGroupRequest, codectest.Prefix),
	codectest.Body("bundle", DecodeBundle, codectest.Exact),
	codectest.Body("create group", DecodeCreateGroupRequest, codectest.Prefix),
}

var answerCoders = []codectest.Coder{
	codectest.Body("user", DecodeUserDetails, codectest.Lenient),
	codectest.Body("stream", DecodeStreamDetails, codectest.Exact),
	codectest.Body("topic", DecodeTopicDetails, codectest.Exact),
	codectest.Body("topic alone", DecodeTopicInfo, codectest.Exact),
	codectest.Body("group", DecodeConsumerGroupDetails, codectest.Exact),
	codectest.Body("assignment", DecodeGroupAssignment, codectest.Exact),
	codectest.List("users", DecodeUsers, AppendUsers),
	codectest.List("streams", DecodeStreams, AppendStreams),
	codectest.List("topics", DecodeTopics, AppendTopics),
	codectest.List("groups", DecodeGroups, AppendGroups),
}

// stateCoders are those of parts of a snapshot, which goes on behind them.
var stateCoders = []codectest.Coder{{Name: "topic options state", Decode: decodeState, Encode: encodeState}}

type stateAndRest struct {
	options TopicOptions
	rest    []byte
}

func decodeState(b []byte) (any, error) {
	o, rest, err := DecodeTopicOptionsState(b)
	return stateAndRest{o, rest}, err
}

func encodeState(v any) []byte {
	s := v.(stateAndRest)
	return append(s.options.AppendState(nil), s.rest...)
}

// answers are the golden values, and an answer of each kind that the log does not hold.
func answers(t testing.TB) [][]byte {
	stream, topic := StreamInfo{Name: "s"}, TopicInfo{Name: "t"}
	all := [][]byte{
		StreamDetails{stream, []TopicInfo{topic, topic}}.Append(nil), AppendStreams(nil, []StreamInfo{stream, stream}),
		AppendTopics(nil, []TopicInfo{topic, topic}), AppendGroups(nil, []GroupInfo{{Name: "g"}, {Name: "h"}}),
		topic.Append(nil), Bundle{{Operation: OperationDeleteStream, Code: 1}, {Operation: OperationCreateStream, Body: []byte{1}}}.Append(nil),
		AppendUsers(nil, []UserInfo{{Username: "u"}, {Username: "v"}}), GroupAssignment{2, []uint32{0, 2}}.Append(nil),
	}
	for _, g := range goldens(t) {
		all = append(all, unhex(t, g.bytes))
	}
	return all
}

func FuzzRequests(f *testing.F) {
	for _, g := range goldens(f) {
		codectest.Seed(f, requestCoders, unhex(f, g.bytes))
	}
	f.Fuzz(func(t *testing.T, index uint8, data []byte) {
		requestCoders[int(index)%len(requestCoders)].Check(t, data)
	})
}

func FuzzAnswers(f *testing.F) {
	for _, b := range answers(f) {
		codectest.Seed(f, answerCoders, b)
	}
	f.Fuzz(func(t *testing.T, index uint8, data []byte) {
		answerCoders[int(index)%len(answerCoders)].Check(t, data)
	})
}

func FuzzTopicOptionsState(f *testing.F) {
	o := DefaultTopicOptions()
	f.Add(o.AppendState(nil))
	for _, g := range goldens(f) {
		f.Add(unhex(f, g.bytes))
	}
	f.Fuzz(func(t *testing.T, data []byte) { stateCoders[0].Check(t, data) })
}

// FuzzTopicOptions parses any block as the options of a topic. What is accepted is
// shown in blocks that resolve to the same again.
func FuzzTopicOptions(f *testing.F) {
	o := DefaultTopicOptions()
	f.Add(o.AppendDerived(nil), uint32(1))
	for _, text := range []string{"7 days", "1.5 GiB", "unlimited", "0", "none", "true"} {
		for _, s := range optionSpecs {
			f.Add([]byte(rawBlock(s.Option, galgo.StringValue(text))), uint32(3))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, partitions uint32) {
		o, err := ParseTopicOptions(data, partitions)
		if err != nil {
			if _, ok := galgo.CodeOf(err); !ok {
				t.Fatalf("error without a code: %v", err)
			}
			return
		}
		if o.topicSize < o.SegmentSize || o.SegmentSize%galgo.SegmentSizeUnit != 0 || o.expiry == 0 {
			t.Fatalf("accepted %+v", o)
		}
		again, err := ParseTopicOptions(o.AppendExplicit(nil), partitions)
		if err != nil || again != o {
			t.Fatalf("shown as %x, resolves to %+v, %v, want %+v", o.AppendExplicit(nil), again, err, o)
		}
		if updated, err := o.Update(data); err == nil {
			state, rest, err := DecodeTopicOptionsState(updated.AppendState(nil))
			if err != nil || len(rest) != 0 || state != updated {
				t.Fatalf("state of %+v is %+v, %v", updated, state, err)
			}
		}
	})
}

// FuzzUpdateResource applies any update to a topic. What is accepted survives a snapshot, and changes nothing the second time.
func FuzzUpdateResource(f *testing.F) {
	for _, o := range OptionsOf(galgo.ScopeTopic) {
		topic := UpdateResourceRequest{Scope: galgo.ScopeTopic, Stream: galgo.NumericID(1), Topic: galgo.NumericID(1)}
		reset := topic
		reset.Reset, topic.Options = []string{o.Key}, rawBlock(o.Key, galgo.StringValue("1s"))
		f.Add(reset.Append(nil))
		f.Add(topic.Append(nil))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		req, _ := DecodeUpdateResourceRequest(data)
		u, err := req.Parse()
		if err != nil {
			if _, ok := galgo.CodeOf(err); !ok {
				t.Fatalf("error without a code: %v", err)
			}
			return
		}
		if req.Scope == galgo.ScopeStream && u.Name == nil {
			t.Fatalf("%+v is accepted without a name", req)
		}
		o, err := u.Apply(DefaultTopicOptions(), Level3, 1)
		if err != nil {
			return
		}
		state, _, err := DecodeTopicOptionsState(o.AppendState(nil))
		if again, also := u.Apply(state, Level3, 1); err != nil || also != nil || again != o {
			t.Fatalf("%+v becomes %+v: %v, %v", o, again, err, also)
		}
	})
}

// FuzzResult splits any body.
func FuzzResult(f *testing.F) {
	f.Add(AppendResultError(nil, 41))
	f.Add(append(AppendResultOK(nil), 1, 2))
	f.Fuzz(func(t *testing.T, data []byte) {
		code, payload, err := SplitResult(data)
		if err != nil {
			return
		}
		if code == galgo.CodeOK && !bytes.Equal(append(AppendResultOK(nil), payload...), data) {
			t.Fatalf("%x splits into %x", data, payload)
		}
	})
}

func TestFuzzTargetsReachEveryDecoder(t *testing.T) { codectest.FuzzedDecoders(t, 26) }

func TestDecodersRefuseHugeCounts(t *testing.T) {
	codectest.RefuseHugeCounts(t, requestCoders)
	codectest.RefuseHugeCounts(t, answerCoders)
	codectest.RefuseHugeCounts(t, stateCoders)
	if _, err := DecodeTopics(le.AppendUint32(nil, math.MaxUint32)); !errors.Is(err, codec.ErrUndecodable) {
		t.Errorf("a count of 2^32-1: %v", err)
	}
}
