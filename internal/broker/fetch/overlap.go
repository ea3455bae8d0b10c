package fetch

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/sys/clock"
)

// overlapMax is how many jobs of a request wait at a time. Long searches share the speed of the store, and each must get far
// enough for its retry to continue there.
const overlapMax = 32

// overlap is one call of Overlap.
type overlap struct {
	fetcher *Fetcher
	job     func(int) galgo.Code
	next, n int
	failure galgo.Code
	workers []*worker // those that wait for the store
	woken   clock.Signal
	pacer   *scanner
	scanned int64
}

// worker is a coroutine that runs jobs. A search keeps its progress on its stack, so it cannot be repeated like a single read.
type worker struct {
	of       *overlap
	resume   func() (deadline time.Time, waits bool)
	yield    func(deadline time.Time) bool
	stop     func()
	deadline time.Time
	arrived  atomic.Bool
}

// Overlap calls job for 0 to n-1, until one fails. While a job waits for the object store, the next ones begin. Only one
// runs at any moment, so they may share the state of the request, but must hold no lock during a read.
func (f *Fetcher) Overlap(ctx context.Context, n int, job func(i int) galgo.Code) galgo.Code {
	o := &overlap{fetcher: f, job: job, n: n}
	if n <= 1 || f.cold.trying || f.cold.worker != nil {
		o.runJobs()
		return o.failure
	}
	o.woken, o.pacer, o.scanned = clock.NewSignal(), f.cold.pacer, f.scanned
	outer := f.cold
	defer func() {
		o.next = o.n
		for _, w := range o.workers {
			f.endScans()
			w.stop()
		}
		outer.pacer = f.cold.pacer
		f.cold, f.scanned = outer, o.scanned
		f.beginScans(ctx, o.pacer)
	}()
	for o.failure == galgo.CodeOK && (o.next < n || len(o.workers) > 0) {
		o.step(ctx)
	}
	return o.failure
}

func (o *overlap) runJobs() {
	for o.next < o.n && o.failure == galgo.CodeOK {
		o.next++
		code := o.job(o.next - 1)
		o.failure = cmp.Or(o.failure, code)
	}
}

// step prefers a worker whose load has ended to a new one, because the cache keeps the block for it meanwhile.
func (o *overlap) step(ctx context.Context) {
	clk := o.fetcher.service.cfg.Clock
	now := clk.Now()
	i := slices.IndexFunc(o.workers, func(w *worker) bool { return w.arrived.Load() || !now.Before(w.deadline) || ctx.Err() != nil })
	var w *worker
	switch {
	case i >= 0:
		o.fetcher.endScans()
		w = o.workers[i]
		o.workers = slices.Delete(o.workers, i, i+1)
	case o.next < o.n && len(o.workers) < overlapMax:
		w = o.newWorker(ctx)
	default:
		o.fetcher.endScans()
		defer o.fetcher.waiter.Waits().Start().Stop()
		clk.Wait(ctx, o.woken, slices.MinFunc(o.workers, func(a, b *worker) int { return a.deadline.Compare(b.deadline) }).deadline)
		return
	}
	if deadline, waits := w.resume(); waits {
		w.deadline, o.workers = deadline, append(o.workers, w)
	}
}

func (o *overlap) newWorker(ctx context.Context) *worker {
	f, w := o.fetcher, &worker{of: o}
	w.resume, w.stop = iter.Pull(func(yield func(time.Time) bool) {
		w.yield, f.cold, f.scanned = yield, coldState{worker: w, pacer: f.cold.pacer}, 0 // Jobs that never wait queue for no other turn.
		f.beginScans(ctx, o.pacer)
		o.runJobs()
		o.scanned += f.scanned
	})
	return w
}

// wait lets the other workers run, and reports whether a load has ended.
func (w *worker) wait(loads Loads, deadline time.Time) bool {
	f := w.of.fetcher
	w.arrived.Store(false)
	defer f.WatchLoads(loads, func() {
		w.arrived.Store(true)
		w.of.woken.Notify()
	})()
	cold, scanned := f.cold, f.scanned
	wanted := w.yield(deadline)
	f.cold, f.scanned = cold, scanned
	return wanted && w.arrived.Load()
}
