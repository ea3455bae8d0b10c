package partition

import "galgo/internal/storage/segment"

// age is what this replica has seen of a segment while it ran. Timestamps are only as good as the
// clocks that gave them, so expiry counts on the node's monotonic clock wherever it can. An age is
// no part of the replicated state: it only decides what a primary proposes.
type age struct {
	inherited    bool   // the segment began before this start, or came with a peer's checkpoint
	appendedHere bool   // its last batch was applied since then
	size         uint64 // of the segment at the last Observe; 0: there was none
	begun        uint64 // uptime in µs at which it was first observed
	grown        uint64 // uptime in µs at which it was first observed with this size
}

// agedSegment is a segment with its age.
type agedSegment struct {
	segment.Info
	age age
}

// Recovered says that the batches so far are of an earlier life: only their timestamps tell when
// they came. The host calls it when it has replayed the log.
func (m *Machine) Recovered() {
	for i := range m.log.ages {
		m.log.ages[i] = age{inherited: true}
	}
}

// Observe notes that all applied batches were here at an uptime, in µs. The host calls it in each
// pass of retention, also on backups: any of them may be the next primary.
func (m *Machine) Observe(uptime uint64) {
	for i := len(m.log.ages) - 1; i >= 0; i-- {
		a, size := &m.log.ages[i], m.log.store.At(i).Size
		if a.size == size {
			return // older segments have not grown either
		}
		if a.size == 0 {
			a.begun = uptime
		}
		a.size, a.grown = size, uptime
	}
}

// expired reports whether the last batch of a segment is past the expiry.
func (s agedSegment) expired(r Retention) bool {
	switch {
	case r.Expiry == 0:
		return false
	case s.age.size == s.Size && r.passed(s.age.grown, r.Uptime):
		return true
	}
	return !s.age.appendedHere && r.passed(s.Time, r.Now)
}

// mayHaveExpired reports whether the first batch of a segment may be past the expiry.
func (s agedSegment) mayHaveExpired(r Retention) bool {
	switch {
	case r.Expiry == 0 || s.age.size == 0:
		return false
	case s.age.inherited && s.age.appendedHere && r.Now > 0:
		// No checkpoint says when it began. To count from the start would keep it open for
		// ever on a node that restarts more often than its messages expire.
		return true
	}
	return r.passed(s.age.begun, r.Uptime) || s.expired(r)
}

// directBytes reports whether the expiry has passed between two readings of a clock.
func (r Retention) passed(from, to uint64) bool { return from <= to && to-from >= r.Expiry }
