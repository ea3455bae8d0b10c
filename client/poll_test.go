package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

var fromNext = PollRequest{Consumer: worker, Stream: orders, Topic: events, Strategy: galgo.FromNext(), Count: 10}

func TestPollYieldsMessages(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Script(wire.CommandPollMessages, clienttest.OK(poll(100, "a", "b")), clienttest.OK(poll(0)))
		b, err := c.Poll(t.Context(), fromNext)
		if err != nil || b.Len() != 2 || b.LastOffset() != 101 || b.CurrentOffset != 101 {
			t.Fatalf("batch %+v, %v", b, err)
		}
		var got []string
		var offsets []uint64
		for m := range b.Messages() {
			got, offsets = append(got, string(m.Payload)), append(offsets, m.Offset)
		}
		if !slices.Equal(got, []string{"a", "b"}) || !slices.Equal(offsets, []uint64{100, 101}) || b.Verify() != nil {
			t.Fatalf("messages %v at %v, %v", got, offsets, b.Verify())
		}
		for range b.Messages() {
			break // must not go on
		}
		if b, err := c.Poll(t.Context(), fromNext); err != nil || b.Len() != 0 {
			t.Fatalf("empty poll: %+v, %v", b, err)
		}
	})
}

func TestPollIntoUsesItsMemoryAgain(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Script(wire.CommandPollMessages, clienttest.OK(poll(0, "aaaa")), clienttest.OK(poll(1, "b")))
		var b Batch
		if err := c.PollInto(t.Context(), fromNext, &b); err != nil {
			t.Fatal(err)
		}
		before := &b.buffer[0]
		if err := c.PollInto(t.Context(), fromNext, &b); err != nil || &b.buffer[0] != before {
			t.Fatalf("second poll: %v, in the same memory: %v", err, &b.buffer[0] == before)
		}
		for m := range b.Messages() {
			if string(m.Payload) != "b" {
				t.Fatalf("payload %q, want b", m.Payload)
			}
		}
	})
}

func TestAbandonedPollTakesTheMemoryAway(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		ready := make(chan struct{})
		s.Script(wire.CommandPollMessages, clienttest.OK(poll(0, "aaaa")), clienttest.OK(poll(4, "bbbb")).After(ready))
		var b Batch
		if err := c.PollInto(t.Context(), fromNext, &b); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.PollInto(ctx, fromNext, &b); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		if b.Len() != 0 || b.buffer != nil {
			t.Fatalf("the batch still has %d messages in memory that the late answer will overwrite", b.Len())
		}
		close(ready)
	})
}

func TestMalformedPollResponse(t *testing.T) {
	good := poll(0, "a", "b")
	count := slices.Clone(good)
	count[12] = 3
	cut := good[:len(good)-1]
	length := slices.Clone(good)
	length[wire.PollPrefixSize+batch.HeaderSize+36] = 0xff
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		for name, payload := range map[string][]byte{"count": count, "cut": cut, "length": length, "empty": nil} {
			s.Script(wire.CommandPollMessages, clienttest.OK(payload))
			b, err := c.Poll(t.Context(), fromNext)
			if !errors.Is(err, ErrProtocol) || b.Len() != 0 {
				t.Errorf("%s: error %v with %d messages, want ErrProtocol", name, err, b.Len())
			}
		}
		flipped := slices.Clone(good)
		flipped[len(flipped)-1] ^= 1
		s.Script(wire.CommandPollMessages, clienttest.OK(flipped))
		b, err := c.Poll(t.Context(), fromNext)
		if err != nil || !errors.Is(b.Verify(), batch.ErrCorrupt) {
			t.Errorf("flipped payload: %v, verify: %v, want ErrBatch", err, b.Verify())
		}
	})
}

func FuzzBatch(f *testing.F) {
	f.Add(poll(0))
	f.Add(poll(7, "a", "bb"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		var b Batch
		if b.decode(response{payload: payload}) != nil {
			return
		}
		n, last := 0, uint64(0)
		for m := range b.Messages() {
			n, last = n+1, m.Offset
			_, _ = Headers(m)
		}
		if n != b.Len() || last != b.LastOffset() {
			t.Fatalf("%d messages up to %d, announced %d up to %d", n, last, b.Len(), b.LastOffset())
		}
		_ = b.Verify()
	})
}

func TestMessagesDoNotAllocate(t *testing.T) {
	var b Batch
	if err := b.decode(response{payload: poll(0, "a", "b", "c")}); err != nil {
		t.Fatal(err)
	}
	sum := 0
	if n := testing.AllocsPerRun(100, func() {
		for m := range b.Messages() {
			sum += len(m.Payload)
		}
	}); n != 0 {
		t.Fatalf("%v allocations for three messages, want none", n)
	}
}

func TestHeadersRoundTrip(t *testing.T) {
	want := galgo.Header{Key: galgo.StringValue("k"), Value: galgo.Uint32Value(7)}
	encoded, err := EncodeHeaders(want)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Headers(galgo.Message{UserHeaders: encoded})
	if err != nil || len(got) != 1 || got[0].Key.String() != "k" || got[0].Value.String() != "7" {
		t.Fatalf("headers %v, %v", got, err)
	}
}
