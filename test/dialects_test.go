//go:build linux

package test

import (
	endian "encoding/binary"
	"encoding/json"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// classicConn is a connection of the dialect before protocol 0.11.
type classicConn struct {
	t *testing.T
	net.Conn
}

func dialClassic(t *testing.T, s *server) classicConn {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	c := classicConn{t, conn}
	c.call(classic.CommandLogin, append(codec.AppendBytes32(codec.AppendBytes8(codec.AppendBytes8(nil, "iggy"), "iggy"), "0.10.0"), 0, 0, 0, 0))
	return c
}

func (c classicConn) call(command wire.Command, body []byte) []byte {
	le, head := endian.LittleEndian, make([]byte, 8)
	c.Write(append(le.AppendUint32(le.AppendUint32(nil, uint32(4+len(body))), uint32(command)), body...))
	if _, err := io.ReadFull(c, head); err != nil || le.Uint32(head) != 0 {
		c.t.Fatalf("%v: %x, %v", command, head, err)
	}
	reply := make([]byte, le.Uint32(head[4:]))
	if _, err := io.ReadFull(c, reply); err != nil {
		c.t.Fatal(err)
	}
	return reply
}

func (c classicConn) send(m galgo.Message) {
	le := endian.LittleEndian
	target := le.AppendUint32(codec.AppendPartitioning(codec.AppendIdentifier(codec.AppendIdentifier(nil, streamS), topicT), galgo.ToPartition(0)), 1)
	message := le.AppendUint32(le.AppendUint32(make([]byte, 48), uint32(len(m.UserHeaders))), uint32(len(m.Payload)))
	message = slices.Concat(message, make([]byte, 8), m.Payload, m.UserHeaders)
	index := append(le.AppendUint32(make([]byte, 4), uint32(len(message))), make([]byte, 8)...)
	c.call(wire.CommandSendMessages, slices.Concat(codec.AppendBytes32(nil, target), index, message))
}

func (c classicConn) poll(r wire.PollMessagesRequest) (all []galgo.Message) {
	le := endian.LittleEndian
	for rest := c.call(wire.CommandPollMessages, r.Append(nil))[wire.PollPrefixSize:]; len(rest) > 0; {
		payload := 64 + le.Uint32(rest[52:])
		end := payload + le.Uint32(rest[48:])
		all = append(all, galgo.Message{ID: galgo.MessageID(rest[8:24]), Offset: le.Uint64(rest[24:]), Payload: rest[64:payload], UserHeaders: rest[payload:end]})
		rest = rest[end:]
	}
	return all
}

// Each of Iggy's dialects stores a message, and all protocols read them. One message has user headers that do not decode,
// at which no reader may stop.
func TestEveryProtocolReadsEveryDialect(t *testing.T) {
	t.Parallel()
	kafka, web := freeAddress(t), freeAddress(t)
	f := startWithTopic(t, 1, 1, "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+kafka, "GALGO_KAFKA_ANONYMOUS_USER=iggy", "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+web)
	var sent []galgo.Message
	message := func(by string) galgo.Message {
		headers, err := codec.AppendUserHeaders(nil, []galgo.Header{{Key: galgo.StringValue("by"), Value: galgo.StringValue(by)}})
		if err != nil {
			t.Fatal(err)
		}
		if by == "cut" {
			headers = headers[:len(headers)-2]
		}
		sent = append(sent, galgo.Message{Payload: []byte("\x00\xff from " + by), UserHeaders: headers})
		return sent[len(sent)-1]
	}
	old, current, newest := dialClassic(t, f[0]), f.dial(0), loginShared(f[0])
	route := newest.route()
	old.send(message("classic"))
	if _, err := current.SendMessages(t.Context(), streamS, topicT, galgo.ToPartition(0), []galgo.Message{message("0.11")}); err != nil {
		t.Fatal(err)
	}
	newest.storedAt(2, newest.sendFrame(route, batch.Producer{}, message("0.12")))
	newest.storedAt(3, newest.sendFrame(route, batch.Producer{}, message("cut")))
	newest.storedAt(4, newest.sendFrame(route, batch.Producer{Present: true, ID: 1}, message("a producer")))

	consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
	polled, err := current.Poll(t.Context(), client.PollRequest{Consumer: consumer, Stream: streamS, Topic: topicT, Strategy: galgo.FromFirst(), Count: 100})
	if err != nil {
		t.Fatal(err)
	}
	reference := slices.Collect(polled.Messages())
	for dialect, got := range map[string][]galgo.Message{
		"classic": old.poll(wire.PollMessagesRequest{Consumer: consumer, Stream: streamS, Topic: topicT, Partition: codec.Partition(0), Strategy: galgo.FromFirst(), Count: 100}),
		"0.11":    reference,
		"0.12":    newest.polled(newest.want(galgo.CodeOK, newest.pollFrame(route, 0, 0))),
	} {
		if !slices.EqualFunc(got, sent, func(a, b galgo.Message) bool {
			return string(a.Payload) == string(b.Payload) && string(a.UserHeaders) == string(b.UserHeaders) && a.ID == reference[a.Offset].ID
		}) {
			t.Errorf("%s reads %+v, want %+v", dialect, got, sent)
		}
	}
	// check compares what a protocol with its own form of headers has read.
	check := func(protocol string, i int, payload []byte, by string) {
		if want := sent[i].Payload; string(payload) != string(want) || i != 3 && "\x00\xff from "+by != string(want) {
			t.Errorf("%s reads %q by %q at offset %d, want %q", protocol, payload, by, i, want)
		}
	}

	k, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.ConsumeTopics("s.t"))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	for i := 0; i < len(sent); {
		fetches := k.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			r.Headers = append(r.Headers, kgo.RecordHeader{})
			check("Kafka", i, r.Value, string(r.Headers[0].Value))
			i++
		}
	}

	h := &httpFleet{addresses: []string{web}}
	h.signIn(t)
	var page struct {
		Messages []struct {
			Base64  []byte
			Headers []struct{ Value string }
		}
	}
	if _, body := h.ask(0, "GET", "/v1/streams/s/topics/t/messages?partition=0&offset=0", "", ""); json.Unmarshal(body, &page) != nil || len(page.Messages) != len(sent) {
		t.Fatalf("HTTP reads %s", body)
	}
	for i, m := range page.Messages {
		check("HTTP", i, m.Base64, append(m.Headers, struct{ Value string }{})[0].Value)
	}
}
