package fetch

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// A read whose first message is still in the object store fails with CodeTransientNotAccepted, and notes the load. The outermost
// caller that can repeat its work waits for that, because it holds the least.
const (
	// ColdWait is how long a request waits for the object store before it gets that code. The load goes on.
	ColdWait = 5 * time.Second
	// BriefWait is for work that can do without the messages, or that keeps others waiting.
	BriefWait = 300 * time.Millisecond
	// A load that cannot be watched, such as that of another node, is asked for after pauses that grow from this one.
	coldPauseMin = 5 * time.Millisecond
)

// Loads are what some reads lack from the object store.
type Loads []*partition.Pending

// coldState is what a Fetcher knows of its waits for the object store.
type coldState struct {
	trying     bool // a caller has taken over the waiting
	cachedOnly bool // see TryCached
	putOff     bool // The last poll has failed for lack of cold messages.
	commits    bool // see Committing
	missed     Loads
	pause      time.Duration
	worker     *worker // during a job of Overlap
	// These are given up during a wait.
	lent  int64
	pacer *scanner
}

// TryCold makes reads fail instead of waiting for the object store, and returns what they lack.
func (f *Fetcher) TryCold(reads func()) (missed Loads) {
	trying, outer := f.cold.trying, f.cold.missed
	f.cold.trying, f.cold.missed = true, nil
	reads()
	missed, f.cold.trying, f.cold.missed = f.cold.missed, trying, outer
	return missed
}

// TryCached is RetryCold for a caller that will not wait or ask again soon. It starts no load on this node, because the cache
// would keep that for it, and so delay the loads for which readers do wait.
func (f *Fetcher) TryCached(ctx context.Context, attempt func() galgo.Code) (lacking bool) {
	outer := f.cold.cachedOnly
	f.cold.cachedOnly = true
	_, lacking = f.RetryCold(ctx, 0, attempt)
	f.cold.cachedOnly = outer
	return lacking
}

// cachedSource gives only the blocks that a source has loaded.
type cachedSource struct{ partition.ColdSource }

func (s cachedSource) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	q.Optional = true
	return s.ColdSource.Block(q)
}

// promptSource can load in the background the batches for which it would wait.
type promptSource interface{ WithoutWaits() partition.ColdSource }

// Committing says that the reads until end are for a request that commits its offset. That must be able to fail when it has
// waited too long, and find its messages loaded when it is repeated; see ColdDeadline.
func (f *Fetcher) Committing() (end func()) {
	f.cold.commits = true
	return func() { f.cold.commits = false }
}

func (c *coldState) sourceOf(all partition.ColdSource) partition.ColdSource {
	prompt, ok := all.(promptSource)
	switch {
	case c.cachedOnly && all != nil:
		return cachedSource{all}
	case c.commits && ok:
		return prompt.WithoutWaits()
	}
	return all
}

// RetryCold repeats an attempt for up to limit while it fails for lack of cold messages, and reports whether that is why the
// last one has failed. Within TryCold or another RetryCold it makes one attempt.
func (f *Fetcher) RetryCold(ctx context.Context, limit time.Duration, attempt func() galgo.Code) (code galgo.Code, lacking bool) {
	for deadline := (time.Time{}); ; {
		missed := f.TryCold(func() { code = attempt() })
		if code != galgo.CodeTransientNotAccepted || len(missed) == 0 {
			return code, false
		}
		if f.cold.trying {
			f.cold.missed = append(f.cold.missed, missed...)
			return code, true
		}
		now := f.service.cfg.Clock.Now()
		if deadline.IsZero() {
			deadline = now.Add(limit)
		}
		if !now.Before(deadline) || !f.awaitLoads(ctx, missed, deadline) || f.waiter.Expired() {
			return code, true
		}
	}
}

// RetryColdForReport is RetryCold for the figures of a report. It waits only at the start of the request, which may have many more to make.
func (f *Fetcher) RetryColdForReport(ctx context.Context, attempt func() galgo.Code) (code galgo.Code, lacking bool) {
	return f.RetryCold(ctx, f.briefWait(), attempt)
}

func (f *Fetcher) briefWait() time.Duration {
	return BriefWait - f.service.cfg.Clock.Now().Sub(f.waiter.Begun())
}

// Lend lets other requests have a reservation of memory whenever this one waits for the object store, until end is called.
func (f *Fetcher) Lend(charge int64) (end func()) {
	f.cold.lent += charge
	return func() { f.cold.lent -= charge }
}

func (f *Fetcher) awaitLoads(ctx context.Context, loads Loads, deadline time.Time) (arrived bool) {
	cfg := &f.service.cfg
	f.waiter.Flush()
	cfg.Memory.Release(f.cold.lent)
	pacer := f.endScans()
	arrived = f.waitForAny(ctx, loads, deadline)
	defer f.waiter.Waits().Start().Stop()
	f.beginScans(ctx, pacer)
	if f.cold.lent > 0 && cfg.Memory.Acquire(ctx, f.cold.lent) != nil {
		cfg.Memory.Adjust(f.cold.lent) // Its owner is about to release it.
	}
	return arrived && ctx.Err() == nil
}

func (f *Fetcher) waitForAny(ctx context.Context, loads Loads, deadline time.Time) bool {
	if w := f.cold.worker; w != nil {
		return w.wait(loads, deadline)
	}
	woken := clock.NewSignal()
	defer f.WatchLoads(loads, woken.Notify)()
	defer f.waiter.Waits().Start().Stop()
	return f.service.cfg.Clock.Wait(ctx, woken, deadline)
}

// WatchLoads calls wake, at most once for each load, when the reads are worth repeating. wake must not block.
func (f *Fetcher) WatchLoads(loads Loads, wake func()) (stop func()) {
	var stops []func()
	for _, l := range loads {
		if l.Watch != nil {
			stops = append(stops, l.Watch(wake))
		}
	}
	if len(stops) < len(loads) {
		f.cold.pause = min(max(f.cold.pause*5/4, coldPauseMin), partition.PendingPauseMax)
		timer := f.service.cfg.Clock.AfterFunc(f.cold.pause, wake)
		stops = append(stops, func() { timer.Stop() })
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}
