package bench

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"galgo"
	"galgo/client"
)

// sender sends the batches of one worker. It reuses the same messages, so that building them
// is not measured.
type sender struct {
	b        *Bench
	client   *client.Client
	own      []uint32
	turn     int
	messages []galgo.Message
	stamp    bool // put the send time into each message, for the end-to-end latency
}

// senders makes a sender for each batch that the connections have in flight.
func (b *Bench) senders(connections []*client.Client, stamp bool) (all []*sender) {
	messages := b.messages()
	for number, c := range connections {
		for range b.cfg.InFlight {
			if stamp {
				messages = slices.Clone(messages)
			}
			all = append(all, &sender{b: b, client: c, own: b.partitionsOf(number), messages: messages, stamp: stamp})
		}
	}
	return all
}

func (s *sender) send(ctx context.Context, w *worker, n int) error {
	to := galgo.Balanced()
	if !s.b.cfg.Balanced {
		to = galgo.ToPartition(s.own[s.turn%len(s.own)])
		s.turn++
	}
	start := time.Now()
	if s.stamp {
		now := uint64(start.UnixMicro())
		for i := range n {
			s.messages[i].Timestamp = now
		}
	}
	if _, err := s.client.SendMessages(ctx, s.b.stream, s.b.topic, to, s.messages[:n]); err != nil {
		return err
	}
	w.record(start, uint64(n))
	return nil
}

// produce sends all messages.
func (b *Bench) produce(ctx context.Context, senders []*sender) (*pool, error) {
	s, quota, pace := b.newPool("producers", len(senders)), newQuota(b.cfg.Count), b.newPacer()
	return s, s.run(ctx, func(ctx context.Context, i int, w *worker) error {
		for n := quota.take(b.cfg.BatchSize); n > 0; n = quota.take(b.cfg.BatchSize) {
			if err := awaitTime(ctx, pace.due(n)); err != nil {
				return err
			}
			if err := senders[i].send(ctx, w, n); err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *Bench) messages() []galgo.Message {
	payload := make([]byte, b.cfg.MessageSize)
	rand.Read(payload) // never fails; random, so that nothing compresses it
	messages := make([]galgo.Message, b.cfg.BatchSize)
	for i := range messages {
		messages[i] = galgo.Message{Payload: payload, Timestamp: uint64(time.Now().UnixMicro())}
		rand.Read(messages[i].ID[:])
	}
	return messages
}
