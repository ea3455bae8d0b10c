package shard

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// readerTicksMax bounds how long a reader waits for an op that another node has decided.
const readerTicksMax = 100

// reader waits until an op has been applied here.
type reader struct {
	op    vsr.Op
	ticks int
	run   func(there bool)
}

// readers wait for ops, each for a bounded time.
type readers []reader

func (r *readers) add(op vsr.Op, run func(bool)) { *r = append(*r, reader{op, readerTicksMax, run}) }

// runApplied runs the readers whose op is applied.
func (r *readers) runApplied(applied vsr.Op) {
	r.runWhere(func(w *reader) (there, over bool) { return w.op <= applied, w.op <= applied })
}

// tick passes time: readers that have waited long enough run with false.
func (r *readers) tick() {
	r.runWhere(func(w *reader) (there, over bool) {
		w.ticks--
		return false, w.ticks <= 0
	})
}

// runWhere removes the readers that judge calls over, and runs them in order.
func (r *readers) runWhere(judge func(*reader) (there, over bool)) {
	if len(*r) == 0 {
		return
	}
	var due []func()
	kept := (*r)[:0]
	for i := range *r {
		w := (*r)[i]
		if there, over := judge(&w); over {
			due = append(due, func() { w.run(there) })
		} else {
			kept = append(kept, w)
		}
	}
	clear((*r)[len(kept):])
	*r = kept
	for _, f := range due {
		f()
	}
}

// When runs f on the loop once op is applied, or after some time with false.
func (m *Metadata) When(op vsr.Op, f func(there bool)) {
	if op <= m.group.core().CommitMin() {
		f(true)
		return
	}
	m.readers.add(op, f)
}

// Told notes that a client of this node was told the outcome of an op that another node
// decided: reads here must include it from then on.
func (d *Data) Told(id vsr.GroupID, op vsr.Op) {
	if g := d.groups[id]; g != nil {
		g.toldOp = max(g.toldOp, op)
	}
}

// WhenReadable runs f on the loop once the group holds what clients of this node were
// told of and what was committed during a pause, or after some time with false.
func (d *Data) WhenReadable(id vsr.GroupID, f func(there bool)) {
	g := d.groups[id]
	if g == nil || g.toldOp <= g.group.core().CommitMin() && !g.group.waking() {
		f(true)
		return
	}
	g.readers.add(g.toldOp, f)
	d.wake(g)
}

// Primary tells which replica leads the metadata group, as far as this one knows: false
// if it has not heard of one lately.
func (m *Metadata) Primary() (uint8, bool) { return primaryOf(m.group.core()) }

// Primary is the same for a group of partitions.
func (d *Data) Primary(id vsr.GroupID) (uint8, bool) {
	g := d.groups[id]
	if g == nil || d.pauses.overdue() {
		return 0, false
	}
	return primaryOf(g.group.core())
}

// Readable reports whether the metadata here is recent enough to be read: see
// dataGroup.readable.
func (m *Metadata) Readable() bool { return !m.pauses.overdue() && m.group.core().Current() }

func primaryOf(c *vsr.Core) (uint8, bool) {
	return c.Primary(), c.Status() == vsr.StatusNormal && c.Hears()
}

// Poll plans a poll against what is committed; the plan is read off the loop.
func (d *Data) Poll(id vsr.GroupID, req partition.PollRequest, plan *partition.Plan) galgo.Code {
	g := d.groups[id]
	if g == nil || !g.readable() || g.mending.disputed > 0 {
		return galgo.CodeTransientNotAccepted
	}
	if d.mendTail(g); g.rereading.underWay > 0 {
		return galgo.CodeTransientNotAccepted
	}
	return g.machine.Poll(req, plan)
}

// Offset reads a committed consumer offset and the partition's current one.
func (d *Data) Offset(id vsr.GroupID, kind galgo.ConsumerKind, key uint32) (stored, current uint64, found bool, code galgo.Code) {
	g := d.groups[id]
	if g == nil || !g.readable() {
		return 0, 0, false, galgo.CodeTransientNotAccepted
	}
	stored, found = g.machine.StoredOffset(kind, key)
	current, _ = g.machine.CurrentOffset()
	return stored, current, found, galgo.CodeOK
}

// readable reports whether the state here is recent enough to be read, as far as the core can
// know.
func (g *dataGroup) readable() bool {
	if g.group.pauses.overdue() {
		return false
	}
	return !g.gone && !g.install.active && g.group.core().Current()
}
