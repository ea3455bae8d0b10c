package meta

import (
	"time"

	"galgo/internal/vsr"
)

// Revalidating reports whether the loop stood still, and the metadata may lack what was committed
// meanwhile. Any goroutine may call it.
func (m *Shard) Revalidating() bool { return m.pauses.Revalidating() }

// watchPauses is called before each turn and tick.
func (m *Shard) watchPauses(ticks int64) {
	if pause := m.pauses.Observe(ticks); pause > 0 {
		m.cfg.Note("this node stood still, or its clock has jumped; it answers again when it has heard the others", "for", pause.Round(time.Millisecond))
		m.group.Touch()
	}
}

// endRevalidation is called when the node was told whether the metadata may be read.
func (m *Shard) endRevalidation() {
	if m.pauses.Pending() && !m.group.Core().Revalidating() {
		m.pauses.Revalidated()
	}
}

// When runs f on the loop once op is applied, or after some time with false.
func (m *Shard) When(op vsr.Op, f func(applied bool)) {
	if op <= m.group.Core().CommitMin() {
		f(true)
		return
	}
	m.readers.Add(op, f)
}

// Primary tells which replica leads the metadata group, as far as this one knows: false
// if it has not heard of one lately.
func (m *Shard) Primary() (uint8, bool) { return m.group.Primary() }

// Readable reports whether the metadata here is recent enough to be read: see
// dataGroup.readable.
func (m *Shard) Readable() bool { return m.group.Readable() }
