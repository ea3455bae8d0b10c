package classic

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

// encodeSend is the body of a send to partition 3, as a client of the generation writes it.
func encodeSend(t testing.TB, g Generation, messages []galgo.Message) []byte {
	t.Helper()
	var index, encoded []byte
	for i := range messages {
		encoded = append(encoded, encodeMessage(t, g, &messages[i])...)
		index = le.AppendUint64(index, uint64(len(encoded))<<32)
		index = le.AppendUint64(index, 0)
	}
	target := codectest.Unhex(t, "16000000 0104 00000000 0104 01000000 0204 03000000")
	if g == G5 {
		target = codectest.Unhex(t, "16000000 0104 01000000 0104 02000000 0204 04000000")
	}
	return slices.Concat(target, le.AppendUint32(nil, uint32(len(messages))), index, encoded)
}

func encodeMessage(t testing.TB, g Generation, m *galgo.Message) []byte {
	t.Helper()
	headers := m.UserHeaders
	if g != G7 {
		headers = textHeaders(t, headers)
	}
	b := make([]byte, g.messageHeaderSize())
	copy(b[8:], m.ID[:])
	le.PutUint64(b[40:], m.Timestamp)
	le.PutUint32(b[48:], uint32(len(headers)))
	le.PutUint32(b[52:], uint32(len(m.Payload)))
	return slices.Concat(b, m.Payload, headers)
}

// textHeaders encodes stored user headers without the kinds of keys, and without entries whose
// keys are no text.
func textHeaders(t testing.TB, stored []byte) []byte {
	t.Helper()
	entries, err := codec.DecodeUserHeaders(stored)
	if err != nil {
		t.Fatal(err)
	}
	var b []byte
	for _, e := range entries {
		if e.Key.Kind == galgo.KindString {
			b = append(le.AppendUint32(b, uint32(len(e.Key.Data))), e.Key.Data...)
			b = append(le.AppendUint32(append(b, byte(e.Value.Kind)), uint32(len(e.Value.Data))), e.Value.Data...)
		}
	}
	return b
}

func userHeaders(t testing.TB, headers ...galgo.Header) []byte {
	t.Helper()
	b, err := codec.AppendUserHeaders(nil, headers)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func sampleMessages(t testing.TB) []galgo.Message {
	return []galgo.Message{
		{ID: galgo.MessageID{7}, Payload: []byte("hello"), Timestamp: 1700000000000025},
		{ID: galgo.MessageID{8}, Payload: []byte("world!"), Timestamp: 1700000000000000, UserHeaders: userHeaders(t,
			galgo.Header{Key: galgo.StringValue("k"), Value: galgo.Uint32Value(7)},
			galgo.Header{Key: galgo.StringValue("key"), Value: galgo.StringValue("value")})},
		{ID: galgo.MessageID{9}, Timestamp: 1700000000000001},
	}
}

// decodePoll reads a response with messages, as a client of the generation does.
func decodePoll(t testing.TB, g Generation, reply []byte) (wire.PollPrefix, []galgo.Message) {
	t.Helper()
	if len(reply) < ReplyHeaderSize || le.Uint32(reply) != 0 || int(le.Uint32(reply[4:])) != len(reply)-ReplyHeaderSize {
		t.Fatalf("header of the reply %x", reply)
	}
	prefix, b, err := wire.DecodePollPrefix(reply[ReplyHeaderSize:])
	if err != nil {
		t.Fatal(err)
	}
	var messages []galgo.Message
	for len(b) > 0 {
		payload := g.messageHeaderSize()
		headers := payload + int(le.Uint32(b[52:]))
		end := headers + int(le.Uint32(b[48:]))
		messages = append(messages, galgo.Message{
			ID: galgo.MessageID(b[8:24]), Offset: le.Uint64(b[24:]), ServerTimestamp: le.Uint64(b[32:]), Timestamp: le.Uint64(b[40:]),
			Payload: b[payload:headers], UserHeaders: b[headers:end],
		})
		b = b[end:]
	}
	if int(prefix.Count) != len(messages) {
		t.Errorf("%d messages, want %d", len(messages), prefix.Count)
	}
	return prefix, messages
}

// store makes a batch of a send, as a partition keeps it.
func store(t testing.TB, g Generation, body []byte, offset, timestamp uint64) batch.Batch {
	t.Helper()
	r, err := DecodeSendRequest(g, body)
	if err != nil {
		t.Fatal(err)
	}
	b, err := r.Messages.AppendBatch(nil, countedIDs())
	if err != nil {
		t.Fatal(err)
	}
	if err := batch.Batch(b).ValidateProduced(); err != nil {
		t.Fatal(err)
	}
	batch.Batch(b).Stamp(3, offset, timestamp)
	return b
}

// TestMessagesBetweenGenerations: what any client sends, any other polls.
func TestMessagesBetweenGenerations(t *testing.T) {
	generations := []Generation{G5, G6, G7}
	messages := sampleMessages(t)
	for _, from := range generations {
		body := encodeSend(t, from, messages)
		r, err := DecodeSendRequest(from, body)
		if err != nil || r.Stream != galgo.NumericID(0) || r.Topic != galgo.NumericID(1) || r.Partitioning.PartitionID != 3 {
			t.Errorf("%s: target %+v, %v", from, r, err)
		}
		batch := store(t, from, body, 40, 1800000000000000)
		for _, to := range generations {
			reply, count, last := AppendPoll([]byte("before"), to, &Polled{PartitionID: 3, CurrentOffset: 50, Batches: [][]byte{batch}}, 1<<20)
			if count != 3 || last != 42 || !bytes.HasPrefix(reply, []byte("before")) {
				t.Errorf("%s to %s: %d messages to offset %d", from, to, count, last)
			}
			prefix, got := decodePoll(t, to, reply[len("before"):])
			if want := (wire.PollPrefix{PartitionID: to.idOut(3), CurrentOffset: 50, Count: 3}); prefix != want {
				t.Errorf("%s to %s: prefix %+v, want %+v", from, to, prefix, want)
			}
			for i, m := range got {
				want := messages[i]
				want.Offset, want.ServerTimestamp = 40+uint64(i), 1800000000000000
				if to != G7 {
					want.UserHeaders = textHeaders(t, want.UserHeaders)
				}
				if !sameMessage(m, want) {
					t.Errorf("%s to %s: message %d\ngot  %+v\nwant %+v", from, to, i, m, want)
				}
			}
		}
	}
}

// sameMessage compares messages, for which no bytes and none are the same.
func sameMessage(a, b galgo.Message) bool {
	same := bytes.Equal(a.Payload, b.Payload) && bytes.Equal(a.UserHeaders, b.UserHeaders)
	a.Payload, a.UserHeaders, b.Payload, b.UserHeaders = nil, nil, nil, nil
	return same && reflect.DeepEqual(a, b)
}

// TestHeadersForOlderClients: they get exactly the headers that they can read.
func TestHeadersForOlderClients(t *testing.T) {
	text := userHeaders(t, galgo.Header{Key: galgo.StringValue("k"), Value: galgo.BoolValue(true)})
	for _, tt := range []struct {
		name   string
		stored []byte
		want   string
	}{
		{"text", text, "01000000 6b 03 01000000 01"},
		{"number", userHeaders(t, galgo.Header{Key: galgo.Uint8Value(1), Value: galgo.BoolValue(true)}), ""},
		{"number before text", append(userHeaders(t, galgo.Header{Key: galgo.Uint8Value(1), Value: galgo.BoolValue(true)}), text...), "01000000 6b 03 01000000 01"},
		{"text that is none", codectest.Unhex(t, "02 01000000 ff 03 01000000 01"), ""},
		{"damage behind text", append(slices.Clone(text), 2, 1, 0), "01000000 6b 03 01000000 01"},
		{"key without a value", codectest.Unhex(t, "02 01000000 6b"), ""},
		{"value cut short", codectest.Unhex(t, "02 01000000 6b 03 02000000 01"), ""},
		{"one byte", []byte{2}, ""},
	} {
		for _, g := range []Generation{G5, G6} {
			batch, err := batch.Append(nil, []galgo.Message{{Payload: []byte("p"), UserHeaders: tt.stored}})
			if err != nil {
				t.Fatal(err)
			}
			reply, _, _ := AppendPoll(nil, g, &Polled{Batches: [][]byte{batch}}, 1<<20)
			_, got := decodePoll(t, g, reply)
			codectest.Diff(t, tt.name, got[0].UserHeaders, codectest.Unhex(t, tt.want))
		}
	}
}

// TestTimestampsOfSends: zeros and milliseconds are kept, and a timestamp that a batch cannot
// represent is clamped.
func TestTimestampsOfSends(t *testing.T) {
	for _, tt := range []struct{ sent, want []uint64 }{
		{[]uint64{0, 0}, []uint64{0, 0}},
		{[]uint64{1700000000000, 1700000000001}, []uint64{1700000000000, 1700000000001}},
		{[]uint64{5, 3, 4}, []uint64{5, 3, 4}},
		{[]uint64{10, 10 + math.MaxUint32}, []uint64{10, 10 + math.MaxUint32}},
		{[]uint64{11 + math.MaxUint32, 10, 12}, []uint64{10 + math.MaxUint32, 10, 12}},
		{[]uint64{math.MaxUint64, 0}, []uint64{math.MaxUint32, 0}},
		{[]uint64{math.MaxUint64}, []uint64{math.MaxUint64}},
	} {
		var messages []galgo.Message
		for _, at := range tt.sent {
			messages = append(messages, galgo.Message{Payload: []byte("p"), Timestamp: at})
		}
		var got []uint64
		for _, m := range batch.AppendMessages(nil, store(t, G7, encodeSend(t, G7, messages), 0, 0)) {
			got = append(got, m.Timestamp)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("timestamps %d are stored as %d, want %d", tt.sent, got, tt.want)
		}
	}
}

// TestSendsRefused changes a good send in one way each.
func TestSendsRefused(t *testing.T) {
	const count, index = 4 + 18, 4 + 22 // where they are in the body
	const messages = index + 3*indexSize
	put := func(at int, v uint32) func([]byte) []byte {
		return func(b []byte) []byte { le.PutUint32(b[at:], v); return b }
	}
	cut := func(n int) func([]byte) []byte {
		return func(b []byte) []byte { return b[:n] }
	}
	for _, tt := range []struct {
		name   string
		g      Generation
		change func([]byte) []byte
		want   galgo.Code
	}{
		{"empty", G7, cut(0), galgo.CodeInvalidCommand},
		{"metadata longer than the body", G7, put(0, math.MaxUint32), galgo.CodeInvalidCommand},
		{"metadata too short", G7, put(0, 21), galgo.CodeInvalidCommand},
		{"unknown partitioning", G7, put(4+12, 0x0404), galgo.CodeInvalidCommand},
		{"index cut", G7, cut(messages - 1), galgo.CodeInvalidCommand},
		{"2^32-1 messages", G7, put(count, math.MaxUint32), galgo.CodeInvalidCommand},
		{"no message", G7, put(count, 0), galgo.CodeInvalidMessagesCount},
		{"fewer than there are", G7, put(count, 2), galgo.CodeInvalidMessagesSize},
		{"nothing behind the index", G7, cut(messages), galgo.CodeTooSmallMessage},
		{"header cut", G7, cut(messages + 63), galgo.CodeTooSmallMessage},
		{"payload cut", G7, cut(messages + 68), galgo.CodeInvalidMessagesSize},
		{"bytes behind the last", G7, func(b []byte) []byte { return append(b, 0) }, galgo.CodeInvalidMessagesSize},
		{"index says another end", G7, put(index+indexSize+4, 1), galgo.CodeInvalidMessagesSize},
		{"payload too big", G7, put(messages+52, PayloadMax+1), galgo.CodeTooBigMessagePayload},
		{"payload of 2^32-1 bytes", G7, put(messages+52, math.MaxUint32), galgo.CodeTooBigMessagePayload},
		{"payload longer than the body", G7, put(messages+52, PayloadMax), galgo.CodeInvalidMessagesSize},
		{"headers too big", G7, put(messages+48, codec.UserHeadersMax+1), galgo.CodeTooBigUserHeaders},
		{"headers longer than the body", G7, put(messages+48, codec.UserHeadersMax), galgo.CodeInvalidMessagesSize},
		{"of another generation", G6, func(b []byte) []byte { return b }, galgo.CodeInvalidMessagesSize},
		{"header that is none", G6, func([]byte) []byte {
			return encodeRaw(t, G6, codectest.Unhex(t, "02 01000000 6b 03 01000000 01"))
		}, galgo.CodeInvalidHeaderValue},
		{"headers too big with the kinds of their keys", G6, func([]byte) []byte {
			entry := codectest.Unhex(t, "01000000 6b 03 01000000 01")
			return encodeRaw(t, G6, bytes.Repeat(entry, codec.UserHeadersMax/len(entry)))
		}, galgo.CodeTooBigUserHeaders},
	} {
		b := tt.change(encodeSend(t, G7, sampleMessages(t)))
		r, err := DecodeSendRequest(tt.g, b)
		if tt.want == galgo.CodeInvalidCommand {
			if !errors.Is(err, codec.ErrUndecodable) {
				t.Errorf("%s: decoded with %v", tt.name, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		if b, err := r.Messages.AppendBatch(nil, countedIDs()); !errors.Is(err, &galgo.Error{Code: tt.want}) || b != nil {
			t.Errorf("%s: got %v, want %s", tt.name, err, tt.want)
		}
	}
}

// encodeRaw is a send of one message with these bytes as its user headers.
func encodeRaw(t *testing.T, g Generation, headers []byte) []byte {
	b := encodeSend(t, g, []galgo.Message{{Payload: headers}})
	message := b[4+22+indexSize:]
	le.PutUint32(message[48:], uint32(len(headers)))
	le.PutUint32(message[52:], 0)
	return b
}

// TestLargestHeaders: the limit itself is not too big.
func TestLargestHeaders(t *testing.T) {
	entry := userHeaders(t, galgo.Header{Key: galgo.RawValue(make([]byte, 120)), Value: galgo.RawValue(make([]byte, 120))})
	headers := bytes.Repeat(entry, codec.UserHeadersMax/len(entry))
	if len(headers) != codec.UserHeadersMax {
		t.Fatalf("%d bytes", len(headers))
	}
	b := store(t, G7, encodeSend(t, G7, []galgo.Message{{UserHeaders: headers}}), 0, 0)
	if got := batch.AppendMessages(nil, b); !bytes.Equal(got[0].UserHeaders, headers) {
		t.Errorf("%d bytes of headers, want %d", len(got[0].UserHeaders), len(headers))
	}
}

// TestPollIsBounded: whole messages up to the limit, and one in any case.
func TestPollIsBounded(t *testing.T) {
	const message = 64 + 10
	var messages []galgo.Message
	for range 4 {
		messages = append(messages, galgo.Message{Payload: make([]byte, 10)})
	}
	first := store(t, G7, encodeSend(t, G7, messages), 100, 1)
	second := store(t, G7, encodeSend(t, G7, messages), 104, 2)
	header := make([]byte, batch.HeaderSize)
	polled := Polled{Batches: [][]byte{header, first.Slice(2, 4, header), second}}
	for _, tt := range []struct {
		size  int
		count uint32
		last  uint64
	}{
		{0, 1, 102}, {24 + message, 1, 102}, {24 + 2*message - 1, 1, 102}, {24 + 2*message, 2, 103},
		{24 + 3*message, 3, 104}, {24 + 6*message, 6, 107}, {1 << 20, 6, 107},
	} {
		reply, count, last := AppendPoll(nil, G7, &polled, tt.size)
		prefix, got := decodePoll(t, G7, reply)
		if count != tt.count || last != tt.last || prefix.Count != count || got[count-1].Offset != last || got[0].Offset != 102 {
			t.Errorf("%d bytes: %d messages to offset %d, want %d to %d", tt.size, count, last, tt.count, tt.last)
		}
		if len(reply) > max(tt.size, 24+message) {
			t.Errorf("%d bytes, limit %d", len(reply), tt.size)
		}
	}
}

// TestEmptyPoll: it has its 16 bytes all the same.
func TestEmptyPoll(t *testing.T) {
	reply, count, _ := AppendPoll(nil, G7, &Polled{PartitionID: 2, CurrentOffset: 9}, 1<<20)
	codectest.Diff(t, "reply", reply, codectest.Unhex(t, "00000000 10000000 02000000 0900000000000000 00000000"))
	if count != 0 {
		t.Errorf("%d messages", count)
	}
}

// thousand is a send of 1,000 messages of 100 bytes.
func thousand(t testing.TB, g Generation) []byte {
	headers := userHeaders(t, galgo.Header{Key: galgo.StringValue("k"), Value: galgo.Uint32Value(7)})
	messages := make([]galgo.Message, 1000)
	for i := range messages {
		messages[i] = galgo.Message{Payload: make([]byte, 100-len(headers)), UserHeaders: headers, Timestamp: uint64(i)}
	}
	return encodeSend(t, g, messages)
}

// TestMessagesDoNotAllocate: buffers are the caller's, and messages cost nothing else.
func TestMessagesDoNotAllocate(t *testing.T) {
	for _, g := range []Generation{G5, G6, G7} {
		body := thousand(t, g)
		r, err := DecodeSendRequest(g, body)
		if err != nil {
			t.Fatal(err)
		}
		newID, buffer := countedIDs(), make([]byte, 0, 2*len(body))
		if n := testing.AllocsPerRun(10, func() { _, _ = r.Messages.AppendBatch(buffer, newID) }); n != 0 {
			t.Errorf("%s: a send allocates %v times", g, n)
		}
		polled := Polled{Batches: [][]byte{store(t, g, body, 0, 0)}}
		if n := testing.AllocsPerRun(10, func() { _, _, _ = AppendPoll(buffer, g, &polled, 1<<20) }); n != 0 {
			t.Errorf("%s: a poll allocates %v times", g, n)
		}
	}
}

func BenchmarkSend(b *testing.B) {
	for _, g := range []Generation{G6, G7} {
		b.Run(g.String(), func(b *testing.B) {
			body, newID := thousand(b, g), countedIDs()
			buffer := make([]byte, 0, 2*len(body))
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			for b.Loop() {
				r, err := DecodeSendRequest(g, body)
				if err != nil {
					b.Fatal(err)
				}
				if _, err = r.Messages.AppendBatch(buffer, newID); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkPoll(b *testing.B) {
	for _, g := range []Generation{G6, G7} {
		b.Run(g.String(), func(b *testing.B) {
			body := thousand(b, g)
			buffer := make([]byte, 0, 2*len(body))
			polled := Polled{Batches: [][]byte{store(b, g, body, 0, 0)}}
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			for b.Loop() {
				if _, count, _ := AppendPoll(buffer, g, &polled, 1<<20); count != 1000 {
					b.Fatalf("%d messages", count)
				}
			}
		})
	}
}
