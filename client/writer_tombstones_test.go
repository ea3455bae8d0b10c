package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"galgo"
)

func TestTombstonesKeepTheirOrderWhenKeysMove(t *testing.T) {
	w := NewWriter(&Client{calls: &dispatcher{frameMax: 1 << 20, pending: new(pendingCalls)}}, WriterConfig{Topic: "s.t"})
	w.sending = writerSendersMax // Batches stay in their queues.
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	now, value, tombstone := time.Now(), galgo.Record{Key: []byte("k")}, galgo.NewTombstone([]byte("k"))
	want := func(r galgo.Record, want error) {
		t.Helper()
		w.mu.Lock()
		defer w.mu.Unlock()
		if err := w.add(ended, &r, now, recipient{}); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	grow := func(partitions uint32) *writerTopic {
		return w.remember("s.t", &TopicRef{Stream: "s", Topic: "t", Partitions: partitions})
	}
	topic := grow(1)
	want(value, nil)
	grow(5)
	want(value, nil)
	want(tombstone, context.Canceled)
	close(topic.partitions[0].take().done)
	want(tombstone, nil)
	grow(7)
	want(value, context.Canceled)
}
