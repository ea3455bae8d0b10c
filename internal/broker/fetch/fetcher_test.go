package fetch

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/clock"
)

// Corruption must not look like the end of the partition.
func TestUnreadablePoll(t *testing.T) {
	f := New(Config{Warn: func(string, ...slog.Attr) {}}).NewFetcher(nil)
	for name, tc := range map[string]struct {
		err  error
		want galgo.Code
	}{
		"damage":   {&partition.CorruptionError{Kind: segment.ErrCorrupt}, galgo.CodeCannotReadMessage},
		"stale":    {partition.ErrStale, galgo.CodeOK},
		"io error": {errors.New("input/output error"), galgo.CodeOK},
	} {
		m := newMessages(nil, 0)
		m.Count = 3
		code := f.readFailed(&metadata.Partition{ID: 4}, m, tc.err)
		if code != tc.want || code == galgo.CodeOK && (m.Count != 0 || m.Partition != 4) {
			t.Errorf("%s: %d messages, %v, want %v", name, m.Count, code, tc.want)
		}
	}
}

// lateBackend writes the plan of a poll while its caller gives up.
type lateBackend struct {
	backend.Backend
	giveUp  func()
	writers sync.WaitGroup
}

func (*lateBackend) Stats(uint64) (partition.Snapshot, bool) { return partition.Snapshot{}, true }

func (b *lateBackend) Poll(r backend.PollRequest, _ func(backend.PollReply)) {
	b.writers.Go(func() { *r.Plan = partition.Plan{} })
	b.giveUp()
}

// The race detector fails this test if the poll touches its plan.
func TestAbandonedPollLeavesItsPlanToTheBackend(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	b := &lateBackend{giveUp: cancel}
	defer b.writers.Wait()
	waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
	waiter.Begin()
	memory := limits.New(slog.New(slog.DiscardHandler), clock.System{}).NewMemoryPool("test", 1<<20)
	f := New(Config{Backend: b, Memory: memory}).NewFetcher(&waiter)
	if m, code := f.Poll(ctx, &metadata.Partition{}, Request{}); m != nil || code != galgo.CodeTransientNotAccepted || ctx.Err() == nil {
		t.Errorf("got %v, %v; the backend has got the poll: %t", m, code, ctx.Err() != nil)
	}
}

// arrivingBackend gets a replica while the nodes that had the partition do not respond.
type arrivingBackend struct {
	backend.Backend
	local bool
}

func (b *arrivingBackend) Stats(uint64) (partition.Snapshot, bool) {
	return partition.Snapshot{Remote: !b.local, Behind: !b.local}, true
}

func (b *arrivingBackend) AwaitStats(_ uint64, done func(ok bool)) {
	b.local = true
	done(false)
}

// Outdated statistics would end the wait of a fetch before it has its messages.
func TestStatsAreThoseAfterTheWait(t *testing.T) {
	waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
	f := New(Config{Backend: new(arrivingBackend)}).NewFetcher(&waiter)
	if stats, _ := f.Stats(t.Context(), 1); stats.Behind {
		t.Error("the statistics are those from before the wait")
	}
}

type corruptBackend struct{ lateBackend }

func (*corruptBackend) Poll(_ backend.PollRequest, done func(backend.PollReply)) {
	done(backend.PollReply{Code: galgo.CodeCannotReadMessage})
}

func TestCountingBackOntoACorruptBatch(t *testing.T) {
	waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
	waiter.Begin()
	f := New(Config{Backend: &corruptBackend{}}).NewFetcher(&waiter)
	whole := Span{First: 4, End: 10}
	for n, want := range map[uint64]uint64{3: 7, 20: 4} {
		if offset, span, code := f.CountBack(t.Context(), &metadata.Partition{}, whole, whole.End, n); offset != want || span != whole || code != galgo.CodeOK {
			t.Errorf("the last %d begin at %d of %+v, %v; want %d", n, offset, span, code, want)
		}
	}
}

// The checker has no bytes left, so a partition that it tried to read would be a suspect.
func TestACheckedPartitionIsNotReadAgain(t *testing.T) {
	for _, behind := range []bool{false, true} {
		c := keyChecker{fetcher: new(New(Config{}).NewFetcher(nil)), topic: new(metadata.Topic)}
		c.fetcher.service.keys.Set(placement{}, 5)
		if c.resume(t.Context(), new(metadata.Partition), &partition.Snapshot{EndOffset: 5, Behind: behind}); (c.Suspects != nil) != behind {
			t.Errorf("the statistics are behind: %t; the suspects are %d", behind, c.Suspects)
		}
	}
}

func TestACheckStopsAtItsFixedEnd(t *testing.T) {
	for end, isSuspect := range map[uint64]bool{5: false, 6: true} {
		c := keyChecker{fetcher: new(New(Config{}).NewFetcher(nil)), topic: new(metadata.Topic), search: KeySearch{Ends: []uint64{end}}}
		if _, ended := c.read(t.Context(), new(metadata.Partition), 5, c.search.endOf(0), nil); ended == isSuspect {
			t.Errorf("at offset 5 of %d, the check has ended: %t", end, ended)
		}
	}
}
