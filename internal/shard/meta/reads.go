package meta

import (
	"time"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Revalidating reports whether the event loop was paused, so that the metadata may lack ops that
// were committed meanwhile. It is safe for concurrent use.
func (m *Shard) Revalidating() bool { return m.pauses.Revalidating() }

// watchPauses checks for a process pause before each turn and tick.
func (m *Shard) watchPauses(ticks int64) {
	if pause := m.pauses.Observe(ticks); pause > 0 {
		m.cfg.Note("this node was paused, or its clock has jumped; it serves again once it has heard from a quorum", "for", pause.Round(time.Millisecond))
		m.group.Touch()
	}
}

// endRevalidation ends a pause once the VSR core has heard from a quorum. It must run after
// Config.Leads has published whether the metadata is readable.
func (m *Shard) endRevalidation() {
	if m.pauses.Pending() && !m.group.Core().Revalidating() {
		m.pauses.Revalidated()
	}
}

// When calls f on the event loop with true once op is applied, or with false after a timeout.
func (m *Shard) When(op vsr.Op, f func(applied bool)) {
	if op <= m.group.Core().CommitMin() {
		f(true)
		return
	}
	m.readers.Add(op, f)
}

// WhenCaughtUp is When for the last op that is known to be committed.
func (m *Shard) WhenCaughtUp(f func(applied bool)) { m.When(m.group.Core().CommitMax(), f) }

// LastSchemaOp returns the op of the last change of the schema registry that this node has proposed, or 0. It is safe for
// concurrent use.
func (m *Shard) LastSchemaOp() uint64 { return m.lastSchemaOp.Load() }

// Voters returns the members of this replica's epoch, which the metadata records only later. It is safe for concurrent use.
func (m *Shard) Voters() membership.NodeSet { return m.voters.Load() }

// Primary returns the primary of the metadata group, and whether this replica has heard from it
// recently.
func (m *Shard) Primary() (membership.NodeID, bool) { return m.group.Primary() }

// Readable reports whether this node's metadata is recent enough to serve reads.
func (m *Shard) Readable() bool { return m.group.Readable() }
