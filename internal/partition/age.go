package partition

import "galgo/internal/storage/segment"

// age records when this replica saw a segment grow. Batch timestamps are only as good as the wall
// clocks that assigned them, so expiry uses the node's monotonic clock wherever it can. Ages are
// not replicated: they only decide what a primary proposes.
type age struct {
	inherited    bool   // the segment started before this process did, or came with a state transfer
	appendedHere bool   // its last batch was applied after that
	copiedHere   bool   // the same for a batch of a mirror, which is as old as its timestamp says
	size         uint64 // size of the segment at the last Observe; 0 before the first
	begun        uint64 // uptime in µs at which it was first observed
	grown        uint64 // uptime in µs at which it was first observed with this size

	thinned bool   // a pass has thinned it
	pins    uint64 // of all queues at that pass
}

// agedSegment is a segment with its age.
type agedSegment struct {
	segment.Info
	age age
}

// Recovered marks all current segments as inherited, so that only their timestamps determine their
// age. The shard calls it after replaying the write-ahead log.
func (m *Machine) Recovered() {
	for i := range m.log.ages {
		m.log.ages[i] = age{inherited: true}
	}
	for i := range m.cleaned.marks {
		m.cleaned.marks[i].inherited = true
	}
}

// Observe records that all applied batches existed at the given uptime, in µs. The shard calls it
// in every retention pass, on backups too, because any of them may become the primary.
func (m *Machine) Observe(uptime uint64) {
	m.cleaned.observe(uptime)
	m.log.observe(uptime)
}

func (l *messageLog) observe(uptime uint64) {
	for i := len(l.ages) - 1; i >= 0; i-- {
		a, size := &l.ages[i], l.store.At(i).Size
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
	case s.age.inherited && (s.age.appendedHere || s.age.copiedHere) && r.Now > 0:
		// The checkpoint does not record when the segment started. Counting from the process start
		// would keep the segment open for ever on a node that restarts more often than its messages
		// expire.
		return true
	}
	return r.passed(s.age.begun, r.Uptime) || s.expired(r)
}

// passed reports whether at least Expiry has elapsed between two readings of a clock.
func (r Retention) passed(from, to uint64) bool { return from <= to && to-from >= r.Expiry }
