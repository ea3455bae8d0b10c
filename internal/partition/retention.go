package partition

import (
	"math"
)

// Retention has the rules by which the oldest segments of a partition are dropped. Only the
// primary applies them. It puts the result into the log as OpTruncate, so that all replicas
// drop the same segments, whatever their clocks say.
type Retention struct {
	Now    uint64 // µs, to compare timestamps with; 0: the time is not known
	Uptime uint64 // µs on the node's monotonic clock, as given to Observe
	Seal   bool   // every replica can apply OpSeal
	Expiry uint64 // µs: drop segments whose last batch is older than this; 0: never
	Bytes  uint64 // that all sealed segments together may have; 0: no limit
	Hold   bool   // keep messages that a consumer with a stored offset has not processed yet
	Unread uint64 // with Hold: the first offset that such a consumer needs, of those stored elsewhere; 0: none
	Max    int    // segments dropped at a time; 0: no limit
}

// Disposable returns the offset below which segments are to be dropped by the rules; 0 if
// none are. The segment that still takes batches is never dropped.
func (m *Machine) Disposable(r Retention) (below uint64) {
	n := max(m.expired(r), m.oversized(r))
	if r.Max > 0 {
		n = min(n, r.Max)
	}
	below = m.endOf(n, r.Hold)
	if r.Hold && r.Unread > 0 {
		below = m.within(Bound{below, math.MaxUint64}, r.Unread-1)
	}
	return below
}

// Bound selects the oldest segments of a partition: those that end below an offset and
// whose last batch is not newer than a time. The offset alone is not enough: if a topic is
// not synced, a power loss can take its last segments, and new messages then get the same
// offsets.
type Bound struct {
	Below uint64
	Until uint64 // µs
}

// Max returns a bound that selects every segment that b or other selects.
func (b Bound) Max(other Bound) Bound {
	return Bound{max(b.Below, other.Below), max(b.Until, other.Until)}
}

// Oldest returns the bound of the n oldest sealed segments; of fewer, if there are not as
// many or a consumer with a stored offset has not processed them yet.
func (m *Machine) Oldest(n int) (b Bound) {
	below := m.endOf(n, true)
	for _, s := range m.segments {
		if s.last >= below {
			break
		}
		b = Bound{s.last + 1, s.time}
	}
	return b
}

// Bounded returns the offset where the segments end that a bound selects; 0 if it selects
// none. Segments that a consumer with a stored offset has not processed yet are left out.
func (m *Machine) Bounded(b Bound) (below uint64) {
	if m.within(b, math.MaxUint64) == 0 {
		return 0 // the usual case: it saves the search through all stored offsets
	}
	return m.within(b, m.consumers.least())
}

// Before reports whether the last segment that a bound names has still to be filled or sealed here.
func (m *Machine) Before(b Bound) bool {
	if s := m.newest(); s != nil && !s.sealed && (Bound{s.last + 1, s.time}) == b {
		return true
	}
	return m.next < b.Below && m.time <= b.Until
}

// Droppable checks a truncation again at the moment when it is put into the log, and
// returns the offset up to which segments may still be dropped. With hold, messages stay
// that a consumer has not processed. That includes a consumer that went back to an older
// offset by a store that is in the log and not applied.
func (m *Machine) Droppable(below uint64, hold bool) uint64 {
	barrier := uint64(math.MaxUint64)
	if hold {
		barrier = m.consumers.least()
		for _, offset := range m.frontier.stores {
			barrier = min(barrier, offset)
		}
	}
	return m.within(Bound{below, math.MaxUint64}, barrier)
}

// within returns the offset where the segments end that a bound selects and whose last
// message is not above the barrier.
func (m *Machine) within(b Bound, barrier uint64) (below uint64) {
	for _, s := range m.segments {
		if !s.sealed || s.last >= b.Below || s.time > b.Until || s.last > barrier {
			break
		}
		below = s.last + 1
	}
	return below
}

// expired counts the oldest segments that are past Expiry. It stops at the first one that
// is not, so that there is never a gap between the segments that stay.
func (m *Machine) expired(r Retention) (n int) {
	for _, s := range m.segments {
		if !s.sealed || !s.expired(r) {
			break
		}
		n++
	}
	return n
}

// oversized counts the oldest segments that must go so that the sealed ones have at most
// Bytes.
func (m *Machine) oversized(r Retention) (n int) {
	if r.Bytes == 0 {
		return 0
	}
	sealed := uint64(0)
	for _, s := range m.segments {
		if s.sealed {
			sealed += s.size
		}
	}
	for _, s := range m.segments {
		if !s.sealed || sealed <= r.Bytes {
			break
		}
		sealed -= s.size
		n++
	}
	return n
}

// endOf returns the offset where the n oldest segments end. It leaves out a segment that
// is not sealed and, with hold, those that a consumer has not processed yet.
func (m *Machine) endOf(n int, hold bool) (below uint64) {
	barrier := uint64(math.MaxUint64)
	if hold {
		barrier = m.consumers.least()
	}
	for _, s := range m.segments[:min(n, len(m.segments))] {
		if !s.sealed || s.last > barrier {
			break
		}
		below = s.last + 1
	}
	return below
}
