package data

import (
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// Bounds of a writeWindow, in bytes.
const (
	writeWindowMin = 1 << 20
	writeWindowMax = 8 << 20
)

// writeWindow limits the bytes that log repair and restores have on their way to the disk (W6). They arrive as fast as the
// network carries them. The ops of this node's primaries would wait behind them, and those primaries would take their disk
// for stuck.
//
// It is a window and not a rate, because the first burst must be short too, before the speed of the disk is known. To a
// group, a write that is held back is one that waits for a slow disk.
type writeWindow struct {
	budget *sched.Budget

	ticks    uint64
	unpaced  uint64 // bytes of all prepares that the window has not covered
	size     int
	writing  int             // bytes that are started and not durable
	led      int             // the part of writing that belongs to primaries
	proposed int             // bytes of imports that the current turn has proposed, and not appended yet
	waiting  []*directWriter // those with held writes, which take turns
}

type heldWrite struct {
	*pendingRecord
	size int
}

func (w *writeWindow) full() bool { return w.writing+w.proposed >= w.size }

// delaysImports reports whether the primaries must wait. They always get one write, because the backups could keep the window full.
func (w *writeWindow) delaysImports() bool { return w.full() && w.led+w.proposed > 0 }

// covers reports whether a prepare is written within the window: an import, an op that the others have committed without this
// replica, or one that must not overtake those.
func (w *writeWindow) covers(p *directWriter, prepare *vsr.Prepare) bool {
	return len(p.held) > 0 || p.g.sync && (prepare.Operation == partition.OpImport && !p.g.isSmallCopy(prepare) || prepare.Op <= p.g.replica.Core().CommitMax())
}

// add starts a write, now or when it has its turn. A primary must not fall behind its backups, so it waits before it proposes.
func (w *writeWindow) add(p *directWriter, h heldWrite) {
	if len(p.held) == 0 {
		if !w.full() || p.g.replica.Core().IsPrimary() {
			w.start(p, h)
			return
		}
		w.waiting = append(w.waiting, p)
	}
	p.held = append(p.held, h)
}

func (w *writeWindow) start(p *directWriter, h heldWrite) {
	led := 0
	if !p.g.gone && p.g.replica.Core().IsPrimary() {
		led = h.size
	}
	w.writing, w.led = w.writing+h.size, w.led+led
	w.budget.Spend(uint64(h.size))
	began, unpaced, done := w.ticks, w.unpaced, h.done
	h.done = func() {
		w.led -= led
		w.finished(h.size, w.ticks-began, int(w.unpaced-unpaced))
		done()
	}
	p.start(h.pendingRecord)
}

// release starts the held writes of a removed group. Its files wait for them, and a full log, which keeps the window full, may
// wait for the space of those files.
func (w *writeWindow) release(p *directWriter) {
	for _, h := range p.held {
		p.start(h.pendingRecord)
	}
	p.held = nil
}

// finished adapts the window to the time that a write has taken, and starts the next ones. The window is at least as large as
// the other writes of that time: if those make the disk slow, they must not starve a replica that has to catch up.
func (w *writeWindow) finished(size int, ticks uint64, others int) {
	if ticks >= sched.SlowWriteTicks {
		w.size -= size
	} else if 2*w.writing >= w.size { // A window that is hardly used says nothing about the disk.
		w.size += size / 2
	}
	w.size = max(min(w.size, writeWindowMax), writeWindowMin, others)
	w.writing -= size
	for len(w.waiting) > 0 && !w.full() {
		p := w.waiting[0]
		w.waiting[0], w.waiting = nil, w.waiting[1:]
		for len(p.held) > 0 && !w.full() {
			h := p.held[0]
			p.held[0], p.held = heldWrite{}, p.held[1:]
			w.start(p, h)
		}
		if len(p.held) > 0 {
			w.waiting = append(w.waiting, p)
		}
	}
}
