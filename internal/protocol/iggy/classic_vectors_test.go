package iggy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// classicVector is a request that a released client sent, and the response that it took from another server.
type classicVector struct {
	Name       string         `json:"name"`
	SDK        string         `json:"sdk"`
	Generation string         `json:"generation"`
	Code       wire.Command   `json:"code"`
	Status     classic.Status `json:"status"`
	Hex        string         `json:"hex"`
	reply      []byte
}

func classicVectors(t testing.TB) (all []classicVector) {
	t.Helper()
	load := func(file string) []classicVector {
		return codectest.Vectors[classicVector](t, "classic/testdata/"+file, 292)
	}
	all = load("requests.jsonl")
	for i, v := range load("replies.jsonl") {
		all[i].Status, all[i].reply = v.Status, codectest.Unhex(t, v.Hex)[classic.ReplyHeaderSize:]
	}
	return all
}

// told renders a response as text. Values that differ between servers are reduced to their kind.
type told struct {
	codec.Reader
	words []string
}

func (w *told) add(format string, args ...any) {
	w.words = append(w.words, fmt.Sprintf(format, args...))
}

func (w *told) number(what string) uint32 {
	n := w.Uint32(what)
	w.add("%s %d", what, n)
	return n
}

func (w *told) name() { w.add("%q", w.Name("name")) }

func (w *told) time(what string) {
	kind := "some"
	if w.Uint64(what) == 0 {
		kind = "no"
	}
	w.add("%s %s", kind, what)
}

func (w *told) messages() { w.add("%d messages", w.Uint64("messages")) }

func (w *told) stream() {
	w.number("stream")
	w.time("time")
	w.number("topics")
	w.Uint64("size")
	w.messages()
	w.name()
}

func (w *told) topic() {
	w.number("topic")
	w.time("time")
	w.number("partitions")
	w.add("%d %d %d", w.Uint64("expiry"), w.Uint8("compression"), w.Uint64("maximum"))
	w.Uint8("replication") // what one was asked for is told by the other server, and 1 by this one
	w.Uint64("size")
	w.messages()
	w.name()
}

func (w *told) partition() {
	w.number("partition")
	w.time("time")
	w.number("segments")
	w.add("at %d", w.Uint64("offset"))
	w.Uint64("size")
	w.messages()
}

func (w *told) user() {
	w.number("user")
	w.time("time")
	w.add("status %d", w.Uint8("status"))
	w.name()
}

func (w *told) client() {
	w.Uint32("client")
	w.number("user")
	w.Uint8("transport") // told as TCP, which the pipes of tests are too
	w.String32("address")
	for range w.number("groups") {
		w.Bytes("membership", 12)
	}
}

func (w *told) group() {
	w.number("group")
	w.number("partitions")
	w.number("members")
	w.name()
}

func (w *told) member() {
	w.Uint32("member")
	w.add("%v", w.Numbers("partitions"))
}

func (w *told) message(header int) {
	head := w.Bytes("header", uint64(header))
	if w.Err() != nil {
		return
	}
	w.add("offset %d", le.Uint64(head[24:]))
	headers := le.Uint32(head[48:])
	w.add("%q", w.Bytes("payload", uint64(le.Uint32(head[52:]))))
	w.add("headers %x", w.Bytes("user headers", uint64(headers)))
}

// wordsOf tells a response of a command.
func wordsOf(v *classicVector, body []byte) ([]string, error) {
	w := told{Reader: codec.NewReader(v.Name, body)}
	all := func(one func()) {
		for w.Left() > 0 && w.Err() == nil {
			one()
		}
	}
	if len(body) == 0 {
		return nil, nil
	}
	switch v.Code {
	case wire.CommandGetStream, wire.CommandCreateStream:
		w.stream()
		all(w.topic)
	case wire.CommandGetStreams:
		all(w.stream)
	case wire.CommandGetTopic, wire.CommandCreateTopic:
		w.topic()
		all(w.partition)
	case wire.CommandGetTopics:
		all(w.topic)
	case wire.CommandGetUsers:
		all(w.user)
	case wire.CommandGetUser:
		w.user()
		w.add("%x", w.Rest())
	case wire.CommandCreateUser:
		w.Uint32("user")
		w.time("time")
		w.add("status %d", w.Uint8("status"))
		w.name()
		w.add("%x", w.Rest())
	case wire.CommandGetMe, wire.CommandGetClient, wire.CommandGetClients:
		all(w.client)
	case wire.CommandGetConsumerGroups:
		all(w.group)
	case wire.CommandGetConsumerGroup, wire.CommandCreateConsumerGroup:
		w.group()
		all(w.member)
	case wire.CommandPollMessages:
		w.number("partition")
		w.add("at %d", w.Uint64("offset"))
		w.number("messages")
		header := 64
		if v.Generation != "g7" {
			header = 56
		}
		all(func() { w.message(header) })
	case wire.CommandGetTokens:
		all(func() { w.name(); w.Uint64("expiry") }) // the other server forgot it
	case wire.CommandCreateToken:
		w.add("a token: %t", len(w.Bytes8("token")) > 0)
	case wire.CommandGetStats, wire.CommandGetClusterMetadata:
		w.add("something") // package classic compares the bytes of these
		w.Rest()
	default:
		w.add("%x", w.Rest())
	}
	return w.words, w.End()
}

// The other server was a stand-in with shortcuts. These responses are what it should have said, by the name of the request:
//   - it put a message with the key "vec-order-key-1" into partition 0, where partition 2 belongs to that key;
//   - its messages had other times than they have here;
//   - it did not rename a user who was to have another name, and found him later;
//   - it stored permissions on a stream that did not exist.
const (
	renamed = "status 20"
	four    = `messages 4, offset 0, "one", headers , offset 1, "two", headers HEADERS, offset 2, "three!", headers , offset 3, "b", headers `
	three   = `messages 3, offset 1, "two", headers HEADERS, offset 2, "three!", headers , offset 3, "b", headers `
)

var javaAnswers = map[string]string{
	"poll_messages.first": "partition 0, at 3, " + four, "poll_messages.next_no_partition": "partition 0, at 3, " + four,
	"poll_messages.group_0": "partition 0, at 3, " + four, "poll_messages.timestamp": "partition 0, at 3, " + four,
	"poll_messages.offset": "partition 0, at 3, " + three,
	"poll_messages.last":   `partition 0, at 3, messages 1, offset 3, "b", headers `,
	"poll_messages.empty":  "partition 0, at 3, messages 0", "poll_messages.group_2": `partition 2, at 0, messages 1, offset 0, "k", headers `,
	"get_consumer_offset":     "0000000003000000000000000100000000000000",
	"create_user.permissions": "status 1009",
	"update_permissions.none": renamed, "change_password": renamed, "delete_user": renamed,
}

// javaHeaders are the user headers that these clients have sent: the older one could not.
var javaHeaders = map[string]string{"java-0.8.0": "02010000006b0b0400000007000000"}

// Recorded sessions of released clients get the responses that these clients accepted before,
// except for values that differ between servers.
func TestClassicSessions(t *testing.T) {
	sessions := map[string][]classicVector{}
	for _, v := range classicVectors(t) {
		sessions[v.SDK] = append(sessions[v.SDK], v)
	}
	for sdk, session := range sessions {
		t.Run(sdk, func(t *testing.T) {
			p := newRig(t).classic()
			p.t = t
			token := ""
			for _, v := range session {
				request := codectest.Unhex(t, v.Hex)
				if v.Code == classic.CommandLoginWithToken {
					request = classicFrame(v.Code, codec.AppendBytes8(nil, token))
				}
				p.write(request)
				status, body := p.receive()
				if v.Code == wire.CommandCreateToken {
					token = string(body[1:])
				}
				got, err := wordsOf(&v, body)
				want, wrong := wordsOf(&v, v.reply)
				if err != nil || wrong != nil {
					t.Errorf("%s: %v, %v", v.Name, err, wrong)
				}
				if status != 0 {
					got = []string{fmt.Sprint("status ", status)}
				}
				if v.Status != 0 {
					want = []string{fmt.Sprint("status ", v.Status)}
				}
				if instead, ok := javaAnswers[v.Name]; ok && strings.HasPrefix(sdk, "java") {
					want = strings.Split(strings.ReplaceAll(instead, "HEADERS", javaHeaders[sdk]), ", ")
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s:\n got %s\nwant %s", v.Name, strings.Join(got, ", "), strings.Join(want, ", "))
				}
			}
		})
	}
}
