package fetch

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

type emptyBackend struct{ lateBackend }

func (*emptyBackend) Poll(_ backend.PollRequest, done func(backend.PollReply)) {
	done(backend.PollReply{})
}

// askedSource records for each query whether it may start a load.
type askedSource struct {
	partition.ColdSource
	loads []bool
}

func (s *askedSource) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	s.loads = append(s.loads, !q.Optional)
	return partition.ColdBlock{}, nil
}

// The cache keeps a load for its reader, so loads for which nobody returns would starve the others.
func TestReadThatWillNotWaitStartsNoLoad(t *testing.T) {
	waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
	waiter.Begin()
	memory := limits.New(slog.New(slog.DiscardHandler), clock.System{}).NewMemoryPool("test", 1<<20)
	source := new(askedSource)
	f := New(Config{Backend: new(emptyBackend), Memory: memory, Clock: clock.System{}, Cold: source}).NewFetcher(&waiter)
	read := func() galgo.Code {
		m, code := f.Poll(t.Context(), &metadata.Partition{}, Request{})
		if code != galgo.CodeOK {
			t.Fatal(code)
		}
		defer m.Release()
		_, _ = m.plan.Cold.Block(partition.ColdQuery{})
		return code
	}
	read()
	f.TryCached(t.Context(), read)
	read()
	if want := []bool{true, false, true}; !slices.Equal(source.loads, want) {
		t.Errorf("the reads before, within and after TryCached may load: %v, want %v", source.loads, want)
	}
}
