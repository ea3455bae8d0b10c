package iggy

import (
	"bytes"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// seen is a message as a client of any dialect sees it.
type seen struct {
	id                        galgo.MessageID
	offset, timestamp, origin uint64
	payload, headers          string
}

func (p *peer) sees() (all []seen) {
	p.t.Helper()
	for _, m := range p.poll(pollBody(0, galgo.FromFirst(), 100, false)).Messages {
		all = append(all, seen{m.ID, m.Offset, m.ServerTimestamp, m.Timestamp, string(m.Payload), string(m.UserHeaders)})
	}
	return all
}

func (p *classicPeer) sees() (all []seen) {
	p.t.Helper()
	for _, m := range p.poll(consumer7, codec.Partition(0), galgo.FromFirst(), 100, false).messages {
		all = append(all, seen{m.id, m.offset, m.timestamp, m.origin, m.payload, string(m.headers)})
	}
	return all
}

// withoutKeyKind is user headers as clients of G6 have them: the first byte, the kind of the only key, is left out.
func withoutKeyKind(headers string) string {
	if headers == "" {
		return ""
	}
	return headers[1:]
}

// What a client of one dialect has sent, one of another reads with the same payload, id, headers, offset and times.
func TestMessagesBetweenDialects(t *testing.T) {
	headers, err := codec.AppendUserHeaders(nil, []galgo.Header{{Key: galgo.StringValue("k"), Value: galgo.Uint32Value(7)}})
	if err != nil {
		t.Fatal(err)
	}
	const origin = 1_600_000_000_000_000
	r := newRig(t)
	present, classic7, classic6 := r.signedIn(), r.classicSignedIn(), r.classic()
	classic6.old = true
	classic6.alive() // at once, as these clients do
	classic6.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.8.0"))
	present.makeTopic(1)

	var want []seen
	for n, send := range []func(id galgo.MessageID, payload string, headers []byte){
		func(id galgo.MessageID, payload string, headers []byte) {
			body, err := batch.Append(wire.AppendSendTarget(nil, s0, t0, galgo.ToPartition(0), 2), []galgo.Message{
				{ID: id, Payload: []byte(payload), UserHeaders: headers, Timestamp: origin + 5}, {ID: id, Payload: []byte("plain"), Timestamp: origin},
			})
			if err != nil {
				t.Fatal(err)
			}
			present.must(wire.OperationSendMessages, body)
		},
		func(id galgo.MessageID, payload string, headers []byte) {
			classic7.must(wire.CommandSendMessages, classic7.sendBody(galgo.ToPartition(0),
				classicMessage{id, origin + 5, payload, headers}, classicMessage{id, origin, "plain", nil}))
		},
		func(id galgo.MessageID, payload string, headers []byte) {
			classic6.must(wire.CommandSendMessages, classic6.sendBody(galgo.ToPartition(0),
				classicMessage{id, origin + 5, payload, headers[1:]}, classicMessage{id, origin, "plain", nil}))
		},
	} {
		id := galgo.MessageID{byte(n + 1), 15: 9}
		send(id, "with headers", headers)
		at, time := uint64(2*n), r.node.Now()
		want = append(want, seen{id, at, time, origin + 5, "with headers", string(headers)}, seen{id, at + 1, time, origin, "plain", ""})
	}
	if got := present.sees(); !slices.Equal(got, want) {
		t.Errorf("protocol 0.11 reads\n%+v, want\n%+v", got, want)
	}
	if got := classic7.sees(); !slices.Equal(got, want) {
		t.Errorf("g7 reads\n%+v, want\n%+v", got, want)
	}
	for i := range want {
		want[i].headers = withoutKeyKind(want[i].headers)
	}
	if got := classic6.sees(); !slices.Equal(got, want) {
		t.Errorf("g6 reads\n%+v, want\n%+v", got, want)
	}
}

// Messages without an id get one each, and keep it for everybody.
func TestClassicMessagesGetIDs(t *testing.T) {
	r := newRig(t)
	p, other := r.classicSignedIn(), r.signedIn()
	p.makeTopic(1)
	given := galgo.MessageID{1, 2, 3}
	p.must(wire.CommandSendMessages, p.sendBody(galgo.ToPartition(0), classicMessage{payload: "a"}, classicMessage{id: given, payload: "b"}, classicMessage{payload: "c"}))
	p.send(galgo.ToPartition(0), "d", "e")
	ids := map[galgo.MessageID]bool{}
	got := p.sees()
	for _, m := range got {
		ids[m.id] = true
	}
	if len(ids) != 5 || ids[galgo.MessageID{}] || got[1].id != given || !slices.Equal(got, other.sees()) {
		t.Errorf("messages %v", got)
	}
}

// Offsets that one dialect has stored count for the other, for consumers with a number and with a name.
func TestOffsetsBetweenDialects(t *testing.T) {
	r := newRig(t)
	p, other := r.classicSignedIn(), r.signedIn()
	p.makeTopic(1)
	p.send(galgo.ToPartition(0), "a", "b", "c")
	for _, by := range []galgo.Consumer{consumer7, {Kind: galgo.ConsumerSingle, ID: galgo.NamedID("name")}} {
		get, store, _ := offsetBodies(by, s0, t0, codec.Partition(0), 1)
		other.must(wire.OperationStoreConsumerOffset, store)
		if got := p.poll(by, codec.Partition(0), galgo.FromNext(), 10, true).payloads(); got != "c" {
			t.Errorf("%v: polled %q behind the offset of the other dialect", by, got)
		}
		mine := p.must(wire.CommandGetConsumerOffset, codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, by), idents("s", "t")...), codec.Partition(0)))
		if got := other.mustRead(wire.CommandGetConsumerOffset, get); !bytes.Equal(got, mine) || len(got) != 20 {
			t.Errorf("%v: the dialects tell %x and %x", by, mine, got)
		}
	}
}
