package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// Histories is what primaries need so that partitions do not reuse the offsets of lost messages; see partition.Lineage.
type Histories struct {
	// Cache returns datadir.PageCache.ID.
	Cache func() uint64
	// NoteLoss is datadir.PageCache.NoteLoss. It may be nil.
	NoteLoss func()
	// Gap is partition.GapSize outside a simulation.
	Gap func(since, now uint64) uint64
	// Mirrored reports whether the metadata has the topic of a partition as mirrored. It may be nil.
	Mirrored func(vsr.GroupID) bool
	// AtPoint reports whether only its mirror may end a copy, because that hides messages (M23). It may be nil.
	AtPoint func(vsr.GroupID) bool
}

func (hs *Histories) isMirrored(g *dataGroup) bool {
	return hs.Mirrored != nil && hs.Mirrored(g.spec.ID)
}

func (hs *Histories) circumstances(g *dataGroup, now uint64) partition.Circumstances {
	recoveries := uint32(g.replica.Core().View().Epoch / replica.ForcedEpochJump)
	if g.spec.Emptied {
		recoveries++
	}
	return partition.Circumstances{Recoveries: recoveries, Cache: hs.Cache(), Syncs: g.sync, Now: now, Gap: hs.Gap}
}

// gapDue reports whether the next message of a group follows a gap. A new primary may have yet to apply the end of an import.
// A consumer that is ahead of a mirror must wait in the same way.
func (hs *Histories) gapDue(g *dataGroup) bool {
	return hs != nil && (g.lacksImport() || hs.isMirrored(g) || hs.circumstances(g, 0).GapDue(g.machine))
}

// propose proposes an op that must precede the next send, and reports whether there was one.
func (hs *Histories) propose(e *env, g *dataGroup, now uint64) bool {
	f := g.machine.Frontier()
	// A purge that was lost with the messages is repeated, and would undo the gap.
	if hs == nil || f.Generation() < g.spec.PurgeGeneration {
		return false
	}
	h, due := f.DueHistory(hs.circumstances(g, now))
	if !due || f.Copying() {
		return false
	}
	ts := g.replica.Core().NextTimestamp(now)
	if h.ResumeAt > f.NextBase() {
		e.note("a partition skips offsets, because consumers may have read messages that a restore, a recovery or a crash of the machine has taken from it",
			"group", g.spec.ID, "from", f.NextBase(), "to", h.ResumeAt)
	}
	h.Time = max(h.Time, ts)
	f.NoteHistory(h)
	g.mustPropose(vsr.Request{Operation: partition.OpHistory, Timestamp: h.Time, Body: h.Append(nil)}, nil, func(galgo.Code) {})
	return true
}

// endCopy proposes the end of a copy whose topic has been promoted, and reports whether it did. The partition has had that op
// before, so a recovery has taken it, and perhaps messages too.
func (hs *Histories) endCopy(d *Shard, g *dataGroup, now uint64) bool {
	f := g.machine.Frontier()
	if !f.Copying() || hs == nil || hs.isMirrored(g) || d.cfg.MetadataSound != nil && !d.cfg.MetadataSound() {
		return false
	}
	if hs.AtPoint != nil && hs.AtPoint(g.spec.ID) {
		return false
	}
	end := f.IncompleteEnd()
	d.note("a partition has lost the end of its mirror in a recovery, and repeats it with all copied messages visible; its next message leaves a gap", "group", g.spec.ID, "offset", end.Next)
	req := vsr.Request{Operation: partition.OpImported, Timestamp: g.replica.Core().NextTimestamp(now), Offset: end.Next, Body: end.Append(nil)}
	f.Inherit(partition.Entry{Operation: req.Operation, Offset: req.Offset, Body: req.Body})
	g.mustPropose(req, nil, func(galgo.Code) {})
	return true
}
