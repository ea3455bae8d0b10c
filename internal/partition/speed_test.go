package partition

import (
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

// speedConfig has a disk in memory, and writes that are due late.
func speedConfig() Config {
	return Config{Config: segment.Config{Group: testGroup, Partition: testPartition, Disk: newDisk(), MessagesToSave: 1 << 20, BytesToSave: 8 << 20, TailBytes: 4 << 20}}
}

// TestAllocationsPerBatch: the allocations for a batch do not grow with its messages.
func TestAllocationsPerBatch(t *testing.T) {
	for _, count := range []int{1, 1000} {
		r := newRig(t, speedConfig())
		ts, op := uint64(startTime), uint64(0)
		const batches = 200
		bodies := make([][]byte, batches+1) // one run more than asked for, to warm up
		for i := range bodies {
			bodies[i] = makeBatch(t, 0, count, 100)
		}
		next := 0
		store := StoreOffset{Kind: galgo.ConsumerSingle, Key: 1, Monotone: true}.Append(nil)
		sends := testing.AllocsPerRun(batches, func() {
			body := bodies[next]
			next++
			ts++
			op++
			base := r.m.Frontier().Stamp(body, ts)
			r.m.Frontier().NoteInFlight(galgo.ClientID{1}, op)
			r.m.Apply(Entry{Op: op, Timestamp: ts, Operation: OpSend, Client: galgo.ClientID{1}, Request: op, Idempotent: true, Offset: base, Body: body})
			op++
			r.m.Apply(Entry{Op: op, Operation: OpStoreOffset, Body: store})
		})
		if sends > 1 {
			t.Errorf("batches of %d: a send and a store allocate %.1f times, at most 1 on average", count, sends)
		}
		var p Plan
		var reply Reply
		end := r.m.NextOffset()
		polls := testing.AllocsPerRun(100, func() {
			r.m.Poll(PollRequest{Strategy: galgo.FromOffset(end / 2), Count: 3000}, &p)
			if err := p.Read(&reply); err != nil || reply.Count == 0 {
				t.Fatalf("%d messages, %v", reply.Count, err)
			}
		})
		if polls > 0 {
			t.Errorf("batches of %d: a poll from memory allocates %.1f times", count, polls)
		}
		if err := r.write(true); err != nil {
			t.Fatal(err)
		}
		r.m.Store().Evict(0)
		polls = testing.AllocsPerRun(100, func() {
			r.m.Poll(PollRequest{Strategy: galgo.FromOffset(end / 2), Count: 100}, &p)
			if err := p.Read(&reply); err != nil || reply.Count == 0 {
				t.Fatalf("%d messages, %v", reply.Count, err)
			}
		})
		if polls > 12 {
			t.Errorf("batches of %d: a poll from disk allocates %.1f times, at most 12", count, polls)
		}
	}
}

func benchmarkPoll(b *testing.B, onDisk bool) {
	r := newRig(b, speedConfig())
	for range 8 {
		r.send(1000, 1024)
	}
	if onDisk {
		r.must(r.save())
		r.m.Store().Evict(0)
	}
	var p Plan
	var reply Reply
	for b.Loop() {
		r.m.Poll(PollRequest{Strategy: galgo.FromOffset(2500), Count: 1000}, &p)
		if err := p.Read(&reply); err != nil {
			b.Fatal(err)
		}
		b.SetBytes(int64(reply.Bytes))
	}
}

// BenchmarkPollMemory polls 1000 messages of 1 KiB, cut at both ends.
func BenchmarkPollMemory(b *testing.B) { benchmarkPoll(b, false) }

// BenchmarkPollDisk polls the same from segment files on a disk in memory, and verifies every
// checksum.
func BenchmarkPollDisk(b *testing.B) { benchmarkPoll(b, true) }

// BenchmarkPollOne polls a single message of a batch of one, from memory.
func BenchmarkPollOne(b *testing.B) {
	r := newRig(b, speedConfig())
	for range 1000 {
		r.send(1, 100)
	}
	var p Plan
	var reply Reply
	for b.Loop() {
		r.m.Poll(PollRequest{Strategy: galgo.FromOffset(500), Count: 1}, &p)
		if err := p.Read(&reply); err != nil {
			b.Fatal(err)
		}
	}
}
