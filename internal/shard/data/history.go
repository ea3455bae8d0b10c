package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// Histories is what primaries need so that partitions do not reuse the offsets of lost messages; see partition.Lineage.
type Histories struct {
	// Enabled reports whether the cluster has feature level 5.
	Enabled func() bool
	// Cache returns datadir.PageCache.ID.
	Cache func() uint64
	// Gap is partition.GapSize outside a simulation.
	Gap func(since, now uint64) uint64
}

func (hs *Histories) enabled() bool { return hs != nil && hs.Enabled() }

func (hs *Histories) circumstances(g *dataGroup, now uint64) partition.Circumstances {
	recoveries := uint32(g.replica.Core().View().Epoch / replica.ForcedEpochJump)
	if g.spec.Emptied {
		recoveries++
	}
	return partition.Circumstances{Recoveries: recoveries, Cache: hs.Cache(), Syncs: g.sync, Now: now, Gap: hs.Gap}
}

// gapDue reports whether the next message of a group follows a gap. A new primary may have yet to apply the end of an import.
func (hs *Histories) gapDue(g *dataGroup) bool {
	return hs.enabled() && (g.lacksImport() || hs.circumstances(g, 0).GapDue(g.machine))
}

// propose proposes an op that must precede the next send, and reports whether there was one.
func (hs *Histories) propose(e *env, g *dataGroup, now uint64) bool {
	f := g.machine.Frontier()
	// A purge that was lost with the messages is repeated, and would undo the gap.
	if !hs.enabled() || f.Generation() < g.spec.PurgeGeneration {
		return false
	}
	h, due := f.DueHistory(hs.circumstances(g, now))
	if !due {
		return false
	}
	ts := g.replica.Core().NextTimestamp(now)
	if !f.Raised() {
		g.mustPropose(g.raise(ts), nil, func(galgo.Code) {})
		return true
	}
	if h.ResumeAt > f.NextBase() {
		e.note("a partition skips offsets, because consumers may have read messages that a restore, a recovery or a crash of the machine has taken from it",
			"group", g.spec.ID, "from", f.NextBase(), "to", h.ResumeAt)
	}
	h.Time = max(h.Time, ts)
	f.NoteHistory(h)
	g.mustPropose(vsr.Request{Operation: partition.OpHistory, Timestamp: h.Time, Body: h.Append(nil)}, nil, func(galgo.Code) {})
	return true
}
