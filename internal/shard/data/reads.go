package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// Revalidating reports whether the loop stood still, and the Stats of its groups do not say so yet.
func (d *Shard) Revalidating() bool { return d.pauses.Revalidating() }

// watchPauses is called before each turn and tick.
func (d *Shard) watchPauses(ticks int64) {
	if d.pauses.Observe(ticks) > 0 {
		for _, g := range d.groups.sorted {
			g.machine.Stats().Revalidating.Store(true)
			g.replica.Touch()
		}
		d.pauses.Revalidated()
	}
}

// runReaders runs those whose op is applied, unless the group may lack what was committed during a pause.
func (g *dataGroup) runReaders(pauses *sched.PauseDetector) {
	c := g.replica.Core()
	if pauses.Count() > 0 {
		g.machine.Stats().Revalidating.Store(c.Revalidating())
	}
	if !c.Revalidating() {
		g.readers.RunApplied(c.CommitMin())
	}
}

// NoteReported notes that a client of this node was told the outcome of an op that another node
// decided: reads here must include it from then on.
func (d *Shard) NoteReported(id vsr.GroupID, op vsr.Op) {
	if g := d.groups.byID[id]; g != nil {
		g.reportedOp = max(g.reportedOp, op)
	}
}

// WhenReadable runs f on the loop once the group holds what clients of this node were
// told of and what was committed during a pause, or after some time with false.
func (d *Shard) WhenReadable(id vsr.GroupID, f func(applied bool)) {
	g := d.groups.byID[id]
	if g == nil || g.reportedOp <= g.replica.Core().CommitMin() && !g.replica.Revalidating() {
		f(true)
		return
	}
	g.readers.Add(g.reportedOp, f)
	d.groups.wake(g)
}

// Primary is the same for a group of partitions.
func (d *Shard) Primary(id vsr.GroupID) (uint8, bool) {
	g := d.groups.byID[id]
	if g == nil || d.pauses.Overdue() {
		return 0, false
	}
	return g.replica.Primary()
}

// Poll plans a poll against what is committed; the plan is read off the loop.
func (d *Shard) Poll(id vsr.GroupID, req partition.PollRequest, plan *partition.Plan) galgo.Code {
	g := d.groups.byID[id]
	if g == nil || !g.readable() || g.repair.disputed > 0 {
		return galgo.CodeTransientNotAccepted
	}
	if d.memory.repair(g); g.rereading.underWay > 0 {
		return galgo.CodeTransientNotAccepted
	}
	return g.machine.Poll(req, plan)
}

// Offset reads a committed consumer offset and the partition's current one.
func (d *Shard) Offset(id vsr.GroupID, kind galgo.ConsumerKind, key uint32) (stored, current uint64, found bool, code galgo.Code) {
	g := d.groups.byID[id]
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
	return !g.gone && !g.install.active && g.replica.Readable()
}
