package broker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
)

func TestPagesReadEachPartitionAFewTimes(t *testing.T) {
	const partitions, messages, limit = 32, 32 * 40, 4
	for _, reading := range []fetch.Reading{{From: galgo.FromFirst()}, {From: galgo.FromLast(), Backward: true}} {
		reading.Stream, reading.Topic, reading.Bytes = "s", "t", 1<<20
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.makeTopic(partitions)
			s := r.conn.Sessionless(new(r.root()), "")
			var got, want []uint64
			for i := range uint32(messages) {
				r.send(s, galgo.ToPartition(i%partitions), 0, "m")
				want = append(want, uint64(i))
				time.Sleep(time.Millisecond)
			}
			polls, reads, readers := 0, 0, r.broker.NewReaders()
			r.node.Between(func() {
				r.node.OnPoll = func(q backend.PollRequest, _ func(backend.PollReply)) bool {
					polls, reads = polls+1, reads+min(int(q.Count), 1)
					return false
				}
			})
			for range messages / limit {
				r.conn.Begin()
				reader, _ := readers.Open(t.Context(), r.conn.Fetcher(), s.Actor, reading)
				reader.Read(t.Context(), limit, func(p uint32, m *galgo.Message) bool {
					got = append(got, m.Offset*partitions+uint64(p))
					return true
				})
				reading.Marks, reading.Created = slices.Collect(reader.Marks), reader.Created()
				reader.Close()
			}
			if reading.Backward {
				slices.Reverse(got)
			}
			if !slices.Equal(got, want) || reads > 8*partitions || polls > 2*messages {
				t.Errorf("backward %t: %d polls, of which %d read messages, give %d", reading.Backward, polls, reads, got)
			}
			time.Sleep(time.Minute) // The excerpts expire.
		})
	}
}
