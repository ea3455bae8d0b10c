package groups

import (
	"context"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// recheckInterval is how often a waiting fetch looks at the metadata and at the state of its node; less often
	// with many partitions. Messages wake it at once.
	recheckInterval = time.Second
	// startingInterval replaces it while a partition is so new that this node cannot watch it.
	startingInterval = 20 * time.Millisecond
)

// wait reads once the statistics of the partitions show enough messages. Until then it reads nothing and holds no memory
// for messages. Once a target lacks cold messages, the wait is that for the object store, and any other target can end it.
func (f *fetching) wait(ctx context.Context) galgo.Code {
	clk, woken, waiting := f.c.cfg.Clock, clock.NewSignal(), f.Cancel
	deadline := clk.Now().Add(min(f.Wait, f.c.cfg.Polls.WaitMax))
	if waiting == nil {
		waiting = ctx
	}
	defer f.stopWatches()
	f.c.fetcher.TryCold(func() { f.locate(ctx) })
	for counted, cold := false, false; ; counted = true {
		last := !clk.Now().Before(deadline)
		if enough := f.measure(ctx); enough || last || len(f.loads) > 0 {
			if f.WaitOnly && f.Wait > 0 {
				for i := range f.sections {
					f.sections[i].Ready = f.cursors[i].ready
				}
				return galgo.CodeOK
			}
			switch found, code := f.read(ctx); {
			case found || code != galgo.CodeOK:
				return code
			case len(f.loads) > 0 && !cold:
				cold, deadline = true, clk.Now().Add(fetch.ColdWait)
			case last, len(f.loads) == 0 && f.Wait == 0:
				f.failCold()
				return code
			}
			f.afterEmptyRead()
		}
		if !counted {
			end := f.c.waiting.begin(&f.who, len(f.Targets))
			if end == nil && cold {
				return galgo.CodeTransientNotAccepted
			} else if end == nil {
				return galgo.CodeDeferredPollCapacityExceeded
			}
			defer end()
		}
		next := clk.Now().Add(f.watch(woken))
		if deadline.Before(next) {
			next = deadline
		}
		f.c.waiter.Flush()
		stop := f.c.fetcher.WatchLoads(f.loads, woken.Notify)
		clk.Wait(waiting, woken, next)
		stop()
		f.c.waiter.Begin()
		if waiting.Err() != nil || cold && f.mayBeAbandoned(waiting) {
			f.failCold()
			return galgo.CodeOK
		}
		if !f.who.Login.Revalidate() {
			return galgo.CodeUnauthenticated
		}
		if code := f.resolve(); code != galgo.CodeOK {
			return code
		}
	}
}

// mayBeAbandoned reports whether the wait for the object store has made it too late to commit. A client that has told its deadline
// needs no guess.
func (f *fetching) mayBeAbandoned(waiting context.Context) bool {
	_, told := waiting.Deadline()
	return f.Commit && !told && len(f.loads) > 0 && !f.c.cfg.Clock.Now().Before(f.coldDeadline.Add(f.Wait))
}

func (f *fetching) afterEmptyRead() {
	if f.AfterEmptyRead != nil {
		f.AfterEmptyRead()
	}
}

// failCold keeps a response without any message from looking like the end of the targets that lack cold ones.
func (f *fetching) failCold() {
	for i := range f.sections {
		if s := &f.sections[i]; f.cursors[i].cold && s.Code == galgo.CodeOK {
			*s = Section{Partition: s.Partition, Code: galgo.CodeTransientNotAccepted}
		}
	}
}

// locate finds the offset at which each target starts. If it fails, the offset is 0, and the read reports the cause.
func (f *fetching) locate(ctx context.Context) {
	for i := range f.Targets {
		from := &f.cursors[i]
		switch strategy := f.Targets[i].Strategy; {
		case f.sections[i].Code != galgo.CodeOK:
		case strategy.Kind == galgo.PollFromOffset:
			from.from = strategy.Value
		case strategy.Kind == galgo.PollFromTimestamp:
			spot, _, _ := f.c.fetcher.Peek(ctx, from.partition, strategy, false)
			from.from = spot.Offset
		case strategy.Kind == galgo.PollNext:
			r := f.c.awaitOffset(ctx, func(done func(partition.OffsetReply)) {
				f.c.offsets.read(from.partition.Group, f.Consumer.Kind, from.key, done)
			})
			if r.Code == galgo.CodeOK && r.Found {
				from.from = r.Stored + 1
			}
		}
	}
}

// measure marks the targets that may have messages, and reports whether it is time to read.
func (f *fetching) measure(ctx context.Context) (enough bool) {
	var count, bytes uint64
	f.lacking = uint64(f.bytes)
	for i := range f.cursors {
		from, s := &f.cursors[i], &f.sections[i]
		if s.Code != galgo.CodeOK {
			enough = true
			continue
		}
		var stats partition.Snapshot
		if enough { // No wait for another node may delay the read.
			stats, from.present = f.c.cfg.Backend.Stats(from.partition.Group)
		} else {
			stats, from.present = f.c.fetcher.Stats(ctx, from.partition.Group)
		}
		n := stats.EndOffset - min(stats.EndOffset, max(from.from, stats.AfterRemains()))
		size := n * uint64(stats.MeanSize())
		// A replica that cannot serve reads must not look like an idle one.
		doubtful := from.present && (stats.Behind || stats.CatchingUp || !stats.Primary.Known)
		from.end, from.arrived, from.ready, s.Current = stats.EndOffset, stats.Arrived, n > 0 || doubtful || from.cold, stats.CurrentOffset
		if from.unstable = stats.Beyond.Unstable > 0; stats.Generation != from.partition.PurgeGeneration {
			from.end = 0 // These are the offsets of another incarnation.
		}
		count, bytes = count+n, bytes+size
		if most := uint64(f.Targets[i].Bytes); most > 0 {
			f.lacking = min(f.lacking, most-min(most, size))
		}
		enough = enough || doubtful
	}
	least, most := uint64(max(f.MinCount, 1)), uint64(f.bytes)
	f.lacking = min(f.lacking, most-min(most, bytes), (least-min(least, count))*batch.FrameHeaderSize)
	return enough || f.lacking == 0
}

// watch is a request to be woken when a partition has received a number of bytes.
type watch struct {
	arrived uint64
	fired   atomic.Bool
	stop    func()
}

// watch makes the messages that arrive after measure wake the fetch, but no sooner than they can be enough: one of the
// targets must then have received its share of what is lacking. It returns how long the fetch may sleep.
func (f *fetching) watch(woken clock.Signal) time.Duration {
	sleep, share := recheckInterval+time.Duration(len(f.cursors)/targetsPerPoll)*recheckInterval/4, max(f.lacking/uint64(len(f.cursors)), 1)
	for i := range f.cursors {
		from, share := &f.cursors[i], share
		if from.unstable {
			share = 1
		}
		switch {
		case !from.present:
			sleep = startingInterval
		case from.watch == nil || from.watch.fired.Load() || from.watch.arrived > from.arrived+share:
			from.stopWatch()
			w := &watch{arrived: from.arrived + share}
			from.watch, w.stop = w, f.c.cfg.Backend.Watch(from.partition.Group, w.arrived, func() {
				w.fired.Store(true)
				woken.Notify()
			})
		}
	}
	return sleep
}

func (from *cursor) stopWatch() {
	if w := from.watch; w != nil && !w.fired.Load() {
		w.stop()
	}
}

func (f *fetching) stopWatches() {
	for i := range f.cursors {
		f.cursors[i].stopWatch()
	}
}
