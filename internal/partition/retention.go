package partition

import (
	"math"
	"slices"
	"sort"

	"galgo"
)

// offsetExpiry is how long the offset of a single consumer holds messages when nobody stores it
// again, in µs. Kafka keeps the commits of an empty group as long.
const offsetExpiry = 7 * 24 * 60 * 60 * 1e6

// Retention has the rules by which the oldest segments of a partition are dropped. Only the
// primary applies them. It puts the result into the log as OpTruncate, so that all replicas
// drop the same segments, whatever their clocks say.
type Retention struct {
	Now    uint64 // µs, to compare timestamps with; 0: the time is not known
	Uptime uint64 // µs on the node's monotonic clock, as given to Observe
	Seal   bool   // every replica can apply OpSeal
	Raise  bool   // every replica can apply OpRaise

	Expiry uint64 // µs: drop segments whose last batch is older than this; 0: never
	Bytes  uint64 // drop segments while the partition has more bytes than this; 0: no limit
	Keep   uint64 // but never so that it has fewer than this

	RollBytes uint64 // seal the open segment at this size, if that is below the segment size; 0: never
	RollAge   uint64 // µs: seal the open segment at this age; 0: never

	// HoldExpiry and HoldBytes keep messages from these limits until every consumer with a stored
	// offset has processed them.
	HoldExpiry, HoldBytes bool
	Unread                uint64 // the first offset that a consumer needs whose offset is stored elsewhere; 0: none
}

// Disposable returns the offset below which segments are to be dropped by the rules; 0 if
// none are. The segment that still takes batches is never dropped. Below forced they go
// whatever consumers have read.
func (m *Machine) Disposable(r Retention) (below, forced uint64) {
	all, unheld := m.due(r)
	forced = m.endOf(unheld, math.MaxUint64)
	if all == unheld {
		return forced, forced
	}
	return max(forced, m.endOf(all, m.barrier(r))), forced
}

// due counts the oldest segments that are beyond the limits, and those of them that no consumer can hold.
func (m *Machine) due(r Retention) (all, unheld int) {
	expired, oversized := m.expired(r), m.oversized(r)
	for unheld < len(m.segments) && m.segments[unheld].last < m.deletedBelow {
		unheld++
	}
	if !r.HoldExpiry {
		unheld = max(unheld, expired)
	}
	if !r.HoldBytes {
		unheld = max(unheld, oversized)
	}
	return max(unheld, expired, oversized), unheld
}

// Exceeds reports whether the oldest segment is beyond the size limit or trimmed. It takes constant time.
func (m *Machine) Exceeds(r *Retention) bool {
	return len(m.segments) > 0 && (m.segments[0].last < m.deletedBelow || r.exceeded(m.bytes, m.segments[0]))
}

// exceeded reports whether a partition of a size has to drop its oldest segment.
func (r *Retention) exceeded(size uint64, oldest *segment) bool {
	return r.Bytes > 0 && oldest.sealed && size > r.Bytes && size-oldest.size >= r.Keep
}

// barrier returns the highest offset that all consumers who count have processed.
func (m *Machine) barrier(r Retention) uint64 {
	barrier := r.Unread - 1 // the highest number if there is none
	for _, s := range m.consumers.sorted {
		if s.offset < barrier && !m.abandoned(s, r.Now) {
			barrier = s.offset
		}
	}
	return barrier
}

// abandoned reports whether a single consumer has left messages unread for offsetExpiry without
// storing its offset. The time while it had nothing to read does not count.
func (m *Machine) abandoned(s storedOffset, now uint64) bool {
	if s.kind != galgo.ConsumerSingle || s.stored == 0 || s.stored+offsetExpiry > now {
		return false
	}
	i := m.segmentOf(target{value: s.offset + 1})
	return i < len(m.segments) && m.segments[i].time+offsetExpiry <= now
}

// Consumer is a single consumer or a consumer group with an offset in a partition.
type Consumer struct {
	Kind      galgo.ConsumerKind
	Key       uint32
	Offset    uint64 // of the last message that it has processed
	Abandoned bool   // it holds no messages any more
	Held      uint64 // bytes that retention would drop if it had processed them
}

// Consumers returns the consumers whose offsets the partition stores, followed by others, each with what it holds.
func (m *Machine) Consumers(r Retention, others []Consumer) []Consumer {
	consumers := make([]Consumer, 0, len(m.consumers.sorted)+len(others))
	for _, s := range m.consumers.sorted {
		consumers = append(consumers, Consumer{Kind: s.kind, Key: s.key, Offset: s.offset, Abandoned: m.abandoned(s, r.Now)})
	}
	consumers = append(consumers, others...)
	overdue := m.overdue(r)
	from := make([]uint64, len(overdue)+1) // the bytes from each segment on
	for i, s := range slices.Backward(overdue) {
		from[i] = from[i+1] + s.size
	}
	for i := range consumers {
		if !consumers[i].Abandoned {
			consumers[i].Held = from[firstAbove(overdue, consumers[i].Offset)]
		}
	}
	return consumers
}

// MeasureHeld publishes, as Figures.Held, the bytes that only consumers keep from being dropped.
func (m *Machine) MeasureHeld(r Retention) {
	held := uint64(0)
	if overdue := m.overdue(r); len(overdue) > 0 {
		for _, s := range overdue[firstAbove(overdue, m.barrier(r)):] {
			held += s.size
		}
	}
	m.stats.held.Store(held)
}

// HasOverdue reports whether there are segments beyond the limits that consumers can hold.
func (m *Machine) HasOverdue(r Retention) bool { return len(m.overdue(r)) > 0 }

// overdue returns the segments that are beyond the limits and that consumers can hold.
func (m *Machine) overdue(r Retention) []*segment {
	all, unheld := m.due(r)
	return m.segments[unheld:all]
}

// firstAbove returns the index of the first segment with a message above an offset.
func firstAbove(segments []*segment, offset uint64) int {
	return sort.Search(len(segments), func(i int) bool { return segments[i].last > offset })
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
	below := m.endOf(n, m.consumers.least())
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
// returns the offset up to which segments may still be dropped. From forced on, messages stay
// that a consumer has not processed. That includes a consumer that went back to an older
// offset by a store that is in the log and not applied. now is as in Retention.
func (m *Machine) Droppable(below, forced, now uint64) uint64 {
	barrier := m.barrier(Retention{Now: now})
	for _, offset := range m.frontier.stores {
		barrier = min(barrier, offset)
	}
	return max(m.within(Bound{forced, math.MaxUint64}, math.MaxUint64), m.within(Bound{below, math.MaxUint64}, barrier))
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
		if !s.expired(r) {
			break
		}
		n++
	}
	return n
}

// oversized counts the oldest segments that are beyond the size limit.
func (m *Machine) oversized(r Retention) (n int) {
	for size := m.bytes; n < len(m.segments) && r.exceeded(size, m.segments[n]); n++ {
		size -= m.segments[n].size
	}
	return n
}

// endOf returns the offset where the n oldest segments end. It leaves out a segment that
// is not sealed, and those with a message above the barrier.
func (m *Machine) endOf(n int, barrier uint64) (below uint64) {
	for _, s := range m.segments[:min(n, len(m.segments))] {
		if !s.sealed || s.last > barrier {
			break
		}
		below = s.last + 1
	}
	return below
}
