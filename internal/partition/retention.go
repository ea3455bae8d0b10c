package partition

import (
	"math"
	"slices"
	"sort"

	"galgo"
	"galgo/internal/storage/segment"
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
	all, unheld := m.log.due(r)
	forced = m.log.endOf(unheld, math.MaxUint64)
	if all == unheld {
		return forced, forced
	}
	return max(forced, m.log.endOf(all, m.barrier(r))), forced
}

// Exceeds reports whether the oldest segment is beyond the size limit or trimmed. It takes constant time.
func (m *Machine) Exceeds(r *Retention) bool {
	store := m.log.store
	return store.Len() > 0 && (store.At(0).Last < m.log.deletedBelow || r.exceeded(store.Bytes(), store.At(0)))
}

// exceeded reports whether a partition of a size has to drop its oldest segment.
func (r *Retention) exceeded(size uint64, oldest segment.Info) bool {
	return r.Bytes > 0 && oldest.Sealed && size > r.Bytes && size-oldest.Size >= r.Keep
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
	i := m.log.store.Find(s.offset + 1)
	return i < m.log.store.Len() && m.log.store.At(i).Time+offsetExpiry <= now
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
	overdue := m.log.overdue(r)
	from := make([]uint64, len(overdue)+1) // the bytes from each segment on
	for i, s := range slices.Backward(overdue) {
		from[i] = from[i+1] + s.Size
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
	if overdue := m.log.overdue(r); len(overdue) > 0 {
		for _, s := range overdue[firstAbove(overdue, m.barrier(r)):] {
			held += s.Size
		}
	}
	m.stats.held.Store(held)
}

// HasOverdue reports whether there are segments beyond the limits that consumers can hold.
func (m *Machine) HasOverdue(r Retention) bool {
	all, unheld := m.log.due(r)
	return all > unheld
}

// firstAbove returns the index of the first segment with a message above an offset.
func firstAbove(segments []segment.Info, offset uint64) int {
	return sort.Search(len(segments), func(i int) bool { return segments[i].Last > offset })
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
	below := m.log.endOf(n, m.consumers.least())
	for i := range m.log.store.Len() {
		s := m.log.store.At(i)
		if s.Last >= below {
			break
		}
		b = Bound{s.Last + 1, s.Time}
	}
	return b
}

// Bounded returns the offset where the segments end that a bound selects; 0 if it selects
// none. Segments that a consumer with a stored offset has not processed yet are left out.
func (m *Machine) Bounded(b Bound) (below uint64) {
	if m.log.within(b, math.MaxUint64) == 0 {
		return 0 // the usual case: it saves the search through all stored offsets
	}
	return m.log.within(b, m.consumers.least())
}

// Before reports whether the last segment that a bound names has still to be filled or sealed here.
func (m *Machine) Before(b Bound) bool {
	if s, ok := m.log.active(); ok && (Bound{s.Last + 1, s.Time}) == b {
		return true
	}
	return m.NextOffset() < b.Below && m.log.store.Time() <= b.Until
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
	return max(m.log.within(Bound{forced, math.MaxUint64}, math.MaxUint64), m.log.within(Bound{below, math.MaxUint64}, barrier))
}
