package partition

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

// Recovered says that the batches so far are of an earlier life: only their timestamps tell when
// they came. The host calls it when it has replayed the log.
func (m *Machine) Recovered() {
	for _, s := range m.segments {
		s.age = age{inherited: true}
	}
}

// Observe notes that all applied batches were here at an uptime, in µs. The host calls it in each
// pass of retention, also on backups: any of them may be the next primary.
func (m *Machine) Observe(uptime uint64) {
	for i := len(m.segments) - 1; i >= 0; i-- {
		s := m.segments[i]
		if s.age.size == s.size {
			return // nor have those before it grown
		}
		if s.age.size == 0 {
			s.age.begun = uptime
		}
		s.age.size, s.age.grown = s.size, uptime
	}
}

// expired reports whether the last batch of a segment is past the expiry.
func (s *segment) expired(r Retention) bool {
	switch {
	case r.Expiry == 0:
		return false
	case s.age.size == s.size && r.directRanges(s.age.grown, r.Uptime):
		return true
	}
	return !s.age.appendedHere && r.directRanges(s.time, r.Now)
}

// mayHaveExpired reports whether the first batch of a segment may be past the expiry.
func (s *segment) mayHaveExpired(r Retention) bool {
	switch {
	case r.Expiry == 0 || s.age.size == 0:
		return false
	case s.age.inherited && s.age.appendedHere && r.Now > 0:
		// No checkpoint says when it began. To count from the start would keep it open for
		// ever on a node that restarts more often than its messages expire.
		return true
	}
	return r.directRanges(s.age.begun, r.Uptime) || s.expired(r)
}

// directBytes reports whether the expiry has passed between two readings of a clock.
func (r Retention) directRanges(from, to uint64) bool { return from <= to && to-from >= r.Expiry }
