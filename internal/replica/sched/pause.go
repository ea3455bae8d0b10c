package sched

import (
	"sync/atomic"
	"time"
)

// Clocks reads the wall clock and the monotonic clock, in µs. The monotonic one runs on while a
// process is stopped, but not while its machine is suspended. The wall clock does, but may be set
// back. Any goroutine may call it.
type Clocks func() (wall, monotonic int64)

// PauseLimits say when a loop has stood still: when it has fallen behind either clock by Lag, at
// Tick for each of its ticks. So many short stops in a row are a pause too. Both are in µs.
type PauseLimits struct {
	Clocks    Clocks // nil: no pause is noticed
	Lag, Tick int64
}

// PauseDetector notices that a loop has stood still. docs/protocol.md has the rules.
type PauseDetector struct {
	limits PauseLimits
	count  uint64 // of pauses in this life

	wallDue, monotonicDue atomic.Int64 // when it is a pause
	begun                 atomic.Bool
	revalidating          atomic.Bool // from a pause until the loop has published what that means for its groups
}

// NewPauseDetector returns a detector that starts with the first call of Observe.
func NewPauseDetector(limits PauseLimits) *PauseDetector { return &PauseDetector{limits: limits} }

// Count returns the number of pauses since the node started.
func (w *PauseDetector) Count() uint64 { return w.count }

// Pending reports whether Observe has found a pause that Revalidated has not ended yet.
func (w *PauseDetector) Pending() bool { return w.revalidating.Load() }

// Revalidated records that the loop has published the effect of the last pause on its groups.
func (w *PauseDetector) Revalidated() { w.revalidating.Store(false) }

// Overdue reports whether the loop has stood still and has not told its groups yet.
func (w *PauseDetector) Overdue() bool { return w.begun.Load() && w.lateBy(w.limits.Clocks()) > 0 }

func (w *PauseDetector) lateBy(wall, monotonic int64) int64 {
	return max(wall-w.wallDue.Load(), monotonic-w.monotonicDue.Load())
}

// Revalidating may be called by any goroutine. It reads in the opposite order of that in which look writes.
func (w *PauseDetector) Revalidating() bool { return w.Overdue() || w.revalidating.Load() }

// Observe reads the clocks after so many ticks. It returns how long a pause took, or 0.
func (w *PauseDetector) Observe(ticks int64) (pause time.Duration) {
	l := &w.limits
	if l.Clocks == nil {
		return 0
	}
	wall, monotonic := l.Clocks()
	wallDue, monotonicDue := wall+l.Lag, monotonic+l.Lag
	switch late := w.lateBy(wall, monotonic); {
	case !w.begun.Load():
		defer w.begun.Store(true)
	case late > 0:
		w.count++
		w.revalidating.Store(true)
		pause = time.Duration(late+l.Lag) * time.Microsecond
	case ticks == 0:
		return 0
	default:
		wallDue = min(wallDue, w.wallDue.Load()+ticks*l.Tick)
		monotonicDue = min(monotonicDue, w.monotonicDue.Load()+ticks*l.Tick)
	}
	w.wallDue.Store(wallDue)
	w.monotonicDue.Store(monotonicDue)
	return pause
}
