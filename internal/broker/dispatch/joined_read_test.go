package dispatch

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/limits"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
	"galgo/internal/testutil/testenv"
)

// jobLog is a partition that records the reads of its jobs.
type jobLog struct {
	testing.TB
	node    *brokertest.Node
	runner  *runner
	sizes   []int // of the payloads, by offset
	reads   []backend.PollRequest
	corrupt queue.Run
}

func newJobLog(t testing.TB) *jobLog {
	node, clk := brokertest.NewNode(t), clock.System{}
	node.AddTopic(t, 1, 0)
	memory := limits.New(slog.New(slog.DiscardHandler), clk).NewMemoryPool("test", 8<<20)
	s := New(Config{Backend: node, Clock: clk, Timeout: time.Hour, Fetch: fetch.New(fetch.Config{Backend: node, Clock: clk, Memory: memory})})
	p, _ := node.View().PartitionOf(1)
	l := &jobLog{TB: t, node: node, runner: newRunner(s.dispatcherOf(Source{new(queues.Queue), p}))}
	node.Between(func() {
		node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
			l.reads = append(l.reads, q)
			fails := q.Strategy.Value < l.corrupt.To && q.Strategy.Value+uint64(q.Count) > l.corrupt.From
			if fails {
				done(backend.PollReply{Code: galgo.CodeCannotReadMessage})
			}
			return fails
		}
	})
	return l
}

func (l *jobLog) payload(offset uint64) []byte {
	return bytes.Repeat([]byte{byte(offset)}, l.sizes[offset])
}

// send stores one batch.
func (l *jobLog) send(count, size int) {
	messages := make([]galgo.Message, count)
	for i := range messages {
		l.sizes = append(l.sizes, size)
		messages[i] = galgo.Message{ID: galgo.MessageID{1}, Payload: l.payload(uint64(len(l.sizes) - 1))}
	}
	b, err := batch.Append(nil, messages)
	if err != nil {
		l.Fatal(err)
	}
	l.node.Store(partition.SendRequest{Group: 1, Batch: b})
}

func offsetsOf(runs []queue.Run) (offsets []uint64) {
	for _, r := range runs {
		for offset := r.From; offset < r.To; offset++ {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

// read checks that a worker would get valid batches with just the jobs that were found, and that none is lost.
func (l *jobLog) read(runs []queue.Run, room int) Reading {
	l.reads = nil
	l.runner.waiter.Begin()
	log := fetch.ServerLog(l.runner.source.Partition)
	var sent []byte
	var count uint32
	got := ReadRuns(l.Context(), &l.runner.fetcher, &log, runs, room, func(m *fetch.Messages) {
		sent, count = append(sent, slices.Concat(m.Chunks...)...), count+m.Count
	})
	var offsets []uint64
	for b := range batch.All(sent) {
		err := b.Validate()
		if err != nil {
			l.Fatal(err)
		}
		for _, m := range batch.AppendMessages(nil, b) {
			offsets = append(offsets, m.Offset)
			if !bytes.Equal(m.Payload, l.payload(m.Offset)) {
				l.Fatalf("job %d has another payload", m.Offset)
			}
		}
	}
	if !slices.Equal(offsets, offsetsOf(got.Found)) || !slices.Equal(offsetsOf(slices.Concat(got.Found, got.Unread)), offsetsOf(runs)) || got.Gap.Len() > 0 {
		l.Fatalf("of %v, a worker gets %v, and the result is %+v", runs, offsets, got)
	}
	if got.Bytes != len(sent) || int(count) != len(offsets) || len(sent) > room && len(offsets) > 1 {
		l.Fatalf("%d jobs of %d bytes count as %d of %d, with room for %d", len(offsets), len(sent), count, got.Bytes, room)
	}
	return got
}

func everyNth(step, count uint64) (runs []queue.Run) {
	for i := range count {
		runs = append(runs, queue.Run{From: i * step, To: i*step + 1})
	}
	return runs
}

func TestJobsThatAreCloseTakeOneRead(t *testing.T) {
	l := newJobLog(t)
	for range 4 {
		l.send(500, 40)
	}
	for _, step := range []uint64{1, 2, 10} {
		got := l.read(everyNth(step, 200), 200*100)
		if len(l.reads) != 1 || len(got.Unread) > 0 {
			t.Errorf("one job of %d takes %d reads, and %d runs are left", step, len(l.reads), len(got.Unread))
		}
	}
}

func TestJobsThatAreLargeOrFarApartAreReadAlone(t *testing.T) {
	small, large := newJobLog(t), newJobLog(t)
	small.send(5000, 40)
	for range 10 {
		large.send(1, 100_000)
	}
	for l, runs := range map[*jobLog][]queue.Run{small: everyNth(1000, 5), large: everyNth(2, 5)} {
		got := l.read(runs, 8<<20)
		for i, q := range l.reads { // Before the first read, the size of the jobs is not known.
			if q.Count > 1 && (i > 0 || q.Bytes > joinedBytesMax) {
				t.Errorf("read %d asks for %d jobs and %d bytes", i, q.Count, q.Bytes)
			}
		}
		if len(got.Unread) > 0 {
			t.Errorf("%v are left", got.Unread)
		}
	}
}

func TestACorruptJobIsNotBlamedOnItsNeighbours(t *testing.T) {
	l := newJobLog(t)
	l.send(10, 40)
	for corrupt, found := range map[uint64]uint64{3: 5, 4: 2} {
		l.node.Between(func() { l.corrupt = queue.Run{From: corrupt, To: corrupt + 1} })
		got := l.read(everyNth(2, 5), 1<<20)
		if queue.Count(got.Found) != found || (got.Code == galgo.CodeOK) != (found == 5) {
			t.Errorf("with job %d corrupt, the result is %+v", corrupt, got)
		}
	}
}

func TestAnyRunsAreReadWithinTheirRoom(t *testing.T) {
	l, random := newJobLog(t), rand.New(rand.NewPCG(testenv.Seed(), 0))
	for range 40 {
		l.send(1+random.IntN(30), 1<<random.IntN(13))
	}
	for range 300 {
		var runs []queue.Run
		for from := random.Uint64N(300); from+5 < uint64(len(l.sizes)) && len(runs) < 50; {
			runs = append(runs, queue.Run{From: from, To: from + 1 + random.Uint64N(4)})
			from = runs[len(runs)-1].To + random.Uint64N(1<<random.IntN(7))
		}
		got := l.read(runs, 1<<random.IntN(22))
		if len(got.Found) == 0 || got.Code != galgo.CodeOK {
			t.Fatalf("of %v, the result is %+v", runs, got)
		}
	}
}

// A Gap is skipped for good, so it must not have the jobs that a joined read leaves out.
func TestOnlyOffsetsWithoutJobsAreAGap(t *testing.T) {
	var m fetch.Messages
	for _, base := range []uint64{0, 5} {
		b, err := batch.Append(nil, slices.Repeat([]galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("a")}}, 2))
		if err != nil {
			t.Fatal(err)
		}
		batch.Batch(b).Stamp(0, base, 1)
		m.Chunks = append(m.Chunks, b)
	}
	got := Reading{Unread: everyNth(3, 3)}
	got.add(&m, true, 1<<20, func(*fetch.Messages) {})
	if fmt.Sprint(offsetsOf(got.Found), offsetsOf(got.Missing), offsetsOf([]queue.Run{got.Gap})) != "[0 6] [3] [4]" {
		t.Errorf("the result is %+v", got)
	}
}

func BenchmarkReadRuns(b *testing.B) {
	l := newJobLog(b)
	l.send(10_000, 40)
	log := fetch.ServerLog(l.runner.source.Partition)
	for name, runs := range map[string][]queue.Run{"all": {{To: 200}}, "every second": everyNth(2, 200), "every 50th": everyNth(50, 200)} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				l.reads = l.reads[:0]
				l.runner.waiter.Begin()
				ReadRuns(b.Context(), &l.runner.fetcher, &log, runs, 1<<20, func(*fetch.Messages) {})
			}
		})
	}
}
