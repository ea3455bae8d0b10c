package shard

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

// pauseWatch notices that a loop has stood still. docs/protocol.md has the rules.
type pauseWatch struct {
	limits PauseLimits
	count  uint64 // of pauses in this life

	wallDue, monotonicDue atomic.Int64 // when it is a pause
	begun                 atomic.Bool
	waking                atomic.Bool // from a pause until the loop has published what that means for its groups
}

// overdue reports whether the loop has stood still and has not told its groups yet.
func (w *pauseWatch) overdue() bool { return w.begun.Load() && w.lateBy(w.limits.Clocks()) > 0 }

func (w *pauseWatch) lateBy(wall, monotonic int64) int64 {
	return max(wall-w.wallDue.Load(), monotonic-w.monotonicDue.Load())
}

// unsure may be called by any goroutine. It reads in the opposite order of that in which look writes.
func (w *pauseWatch) unsure() bool { return w.overdue() || w.waking.Load() }

// look reads the clocks after so many ticks. It returns how long a pause took, or 0.
func (w *pauseWatch) look(ticks int64) (pause time.Duration) {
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
		w.waking.Store(true)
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

// tellPauses tells the core of pauses that it does not know of. A group that is made after one is told
// too: the frames that it gets may be as old as the op that made it.
func (g *group[R]) tellPauses() {
	if g.pauses != nil && g.pauses.count > 0 && g.rawCore.NotePauses(g.pauses.count) {
		g.touch()
	}
}

// Waking reports whether the loop stood still, and the metadata may lack what was committed
// meanwhile. Any goroutine may call it.
func (m *Metadata) Waking() bool { return m.pauses.unsure() }

// Waking reports whether the loop stood still, and the Stats of its groups do not say so yet.
func (d *Data) Waking() bool { return d.pauses.unsure() }

// watchPauses is called before each turn and tick.
func (m *Metadata) watchPauses(ticks int64) {
	if pause := m.pauses.look(ticks); pause > 0 {
		m.cfg.Note("this node stood still, or its clock has jumped; it answers again when it has heard the others", "for", pause.Round(time.Millisecond))
		m.group.touch()
	}
}

// endWaking is called when the node was told whether the metadata may be read.
func (m *Metadata) endWaking() {
	if m.pauses.waking.Load() && !m.group.core().Revalidating() {
		m.pauses.waking.Store(false)
	}
}

// watchPauses is called before each turn and tick.
func (d *Data) watchPauses(ticks int64) {
	if d.pauses.look(ticks) > 0 {
		for _, g := range d.sorted {
			g.machine.Stats().Revalidating.Store(true)
			g.group.touch()
		}
		d.pauses.waking.Store(false)
	}
}

// runReaders runs those whose op is applied, unless the group may lack what was committed during a pause.
func (g *dataGroup) runReaders() {
	c := g.group.core()
	if g.group.pauses.count > 0 {
		g.machine.Stats().Revalidating.Store(c.Revalidating())
	}
	if !c.Revalidating() {
		g.readers.runApplied(c.CommitMin())
	}
}

// waking reports whether the group may lack what was committed during a pause.
func (g *group[R]) waking() bool { return g.pauses.overdue() || g.core().Revalidating() }
