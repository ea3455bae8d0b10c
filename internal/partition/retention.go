package partition

import (
	"math"
	"slices"
	"sort"

	"galgo"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// offsetExpiry is how long the stored offset of an inactive consumer holds back retention,
// in µs. Kafka keeps the offsets of an empty group for the same time.
const offsetExpiry = 7 * 24 * 60 * 60 * 1e6

// Retention holds the rules by which the oldest segments of a partition are dropped. Only the
// primary evaluates them. It appends the result to the replicated log as OpTruncate, so that all
// replicas drop the same segments regardless of their clocks.
type Retention struct {
	Now    uint64 // wall clock in µs; 0 if the time is unknown
	Uptime uint64 // µs on the node's monotonic clock, as given to Observe
	// GroupsExpire ends the hold of an idle consumer group like that of a single consumer.
	GroupsExpire bool
	// Mirrored keeps the messages from Stats.SourceFirst on, whatever Expiry and Bytes say.
	Mirrored bool
	Point    KeptPoint
	// Tiered means that the topic has local_retention.
	Tiered bool

	Expiry uint64 // drop segments whose last batch is older than this, in µs; 0 means never
	Bytes  uint64 // drop segments while the partition is larger than this; 0 means no limit
	Keep   uint64 // the size limit never shrinks the partition below this many bytes

	RollBytes uint64 // seal the active segment at this size, if it is below the segment size; 0 means never
	RollAge   uint64 // seal the active segment at this age, in µs; 0 means never

	// KeepUnread lets readers hold back both limits: a segment stays until every group, every queue and every consumer with a
	// stored offset has processed it.
	KeepUnread bool
	Groups     DeclaredGroups // may be nil if there are none
	Queues     DeclaredQueues // may be nil if there are none

	Compaction Compaction
	// Aborted is the number of aborted ranges at which their messages are removed, whatever the other rules; 0 means never.
	Aborted int
}

// DeclaredGroups are the consumer groups of a partition's topic, as the metadata has them now.
type DeclaredGroups interface {
	Len() int
	All(yield func(DeclaredGroup) bool)
}

// DeclaredGroup is a consumer group, whether or not it has read anything of the partition.
type DeclaredGroup struct {
	ID      uint32
	BegunAt uint64 // when it was created, or last went back to the start, in µs; 0 if unknown
	// Coordinated says that the metadata stores its offsets, so that Next and Idle count.
	Coordinated bool
	Next        uint64 // the first offset that it has not processed
	Idle        bool
}

// Disposable returns the offset below which the rules drop segments, or 0 if they drop none. The
// active segment is never dropped. Segments below forced are dropped even if a consumer has not
// read them. With queues, the truncation may only make them give up their backlog.
func (m *Machine) Disposable(r Retention) (below, forced uint64) {
	h := holds{m, &r}
	below, forced = h.released()
	below, forced = min(below, h.truncatable()), min(forced, h.truncatable())
	if h.truncation(below) == 0 {
		return 0, 0
	}
	return below, forced
}

// released returns the end of the segments that the limits release, and of those among them for which no reader is awaited.
func (h holds) released() (below, forced uint64) {
	all, unheld := h.due()
	forced = h.log.endOf(unheld)
	if all == unheld {
		return forced, forced
	}
	return max(forced, h.lower(h.log.endOf(all), byHeldLimit)), forced
}

// due counts the oldest segments that exceed a retention limit. unheld counts those that no consumer can hold back.
func (h holds) due() (all, unheld int) {
	r, most := h.rule, h.expendable()
	expired, oversized := min(h.log.expired(*r), most), min(h.log.oversized(*r), most)
	unheld = h.log.store.Find(h.log.deletedBelow)
	if !r.KeepUnread {
		unheld = max(unheld, expired, oversized)
	}
	return max(unheld, expired, oversized), unheld
}

// expendable counts the oldest segments that a limit may select.
func (h holds) expendable() int { return h.log.store.Find(h.from(byLimit)) }

// overdue returns the segments that exceed a retention limit, but that consumers can hold back.
func (h holds) overdue() (segments []segment.Info) {
	all, unheld := h.due()
	for i := unheld; i < all; i++ {
		segments = append(segments, h.log.store.At(i))
	}
	return segments
}

// truncatable returns the highest offset below which the primary may ask to drop segments.
func (h holds) truncatable() uint64 {
	from := h.from(byTruncation)
	if from == queue.End {
		return from
	}
	return h.log.before(queue.End, from)
}

// truncation returns the offset below which an OpTruncate should be proposed, or 0 if it would change nothing.
func (h holds) truncation(below uint64) uint64 {
	below = min(below, h.from(byExpiry))
	if h.Queues.ExpiredBelow() < below || h.lower(below, byDrop) > 0 {
		return below
	}
	return 0
}

// Exceeds reports whether the oldest segment may exceed the size limit, or holds only deleted records.
// It scans no segments.
func (m *Machine) Exceeds(r *Retention) bool {
	store := m.log.store
	return store.Len() > 0 && (m.log.deletedBelow > store.Low() && store.At(0).Last < m.log.deletedBelow ||
		r.Bytes > 0 && r.exceeded(store.Bytes(), store.At(0)) && holds{m, r}.expendable() > 0)
}

// exceeded reports whether a partition of the given size must drop its oldest segment.
func (r *Retention) exceeded(size uint64, oldest segment.Info) bool {
	return r.Bytes > 0 && oldest.Sealed && size > r.Bytes && size-countedSize(oldest) >= r.Keep
}

// expires reports whether the hold of a stored offset ends when its consumer is idle.
func (r *Retention) expires(s storedOffset) bool {
	return s.kind == galgo.ConsumerSingle || s.kind == galgo.ConsumerGroup && r.GroupsExpire
}

// NoOffset is the offset of a group that has processed no message of a partition.
const NoOffset = math.MaxUint64

// Consumer is a single consumer or a consumer group in a partition.
type Consumer struct {
	Kind      galgo.ConsumerKind
	Key       uint32
	Offset    uint64 // of the last message that the consumer has processed, or NoOffset
	Abandoned bool   // the consumer no longer holds back retention
	Held      uint64 // bytes that retention would drop if the consumer had processed them
}

// Consumers returns the consumers and groups that have an offset in the partition. Other groups and the backlogs of queues
// are listed if they hold any bytes.
func (m *Machine) Consumers(r Retention) []Consumer {
	h := holds{m, &r}
	overdue := h.overdue()
	sizeFrom := make([]uint64, len(overdue)+1) // of overdue[i:]
	for i, s := range slices.Backward(overdue) {
		sizeFrom[i] = sizeFrom[i+1] + s.Size
	}
	describe := func(x hold) Consumer {
		c := Consumer{Kind: x.kind, Key: x.key, Offset: x.offset, Abandoned: x.idle}
		if !x.idle {
			c.Held = sizeFrom[firstFrom(overdue, x.from)]
		}
		return c
	}
	consumers := make([]Consumer, 0, len(m.consumers.sorted))
	h.of(storedOffsets, func(x hold) { consumers = append(consumers, describe(x)) })
	h.of(declaredGroups, func(x hold) {
		c := describe(x)
		if c.Held > 0 || c.Offset != NoOffset {
			consumers = append(consumers, c)
		}
	})
	h.of(backlogs, func(x hold) {
		if c := describe(x); c.Held > 0 {
			consumers = append(consumers, c)
		}
	})
	return consumers
}

// MeasureHeld updates Snapshot.Held: the bytes that retention would drop if no consumer held them
// back. For the copy of a mirror it also updates Snapshot.HeldForSource.
func (m *Machine) MeasureHeld(r Retention) {
	h, held := holds{m, &r}, uint64(0)
	if overdue := h.overdue(); len(overdue) > 0 {
		for _, s := range overdue[firstFrom(overdue, h.from(byHeldLimit)):] {
			held += s.Size
		}
	}
	m.stats.held.Store(held)
	m.stats.heldForSource.Store(m.heldForSource(r))
}

// firstFrom returns the index of the first segment with a message from an offset on.
func firstFrom(segments []segment.Info, offset uint64) int {
	return sort.Search(len(segments), func(i int) bool { return segments[i].Last >= offset })
}

// Bound selects the oldest segments of a partition: those that end below an offset, and whose last
// batch is not newer than a time. The offset alone is not enough. If a topic does not wait for
// syncs, a power loss can lose its last segments, and new messages then get the same offsets.
type Bound struct {
	Below uint64
	Until uint64 // µs
}

// Max returns a bound that selects every segment that b or other selects.
func (b Bound) Max(other Bound) Bound {
	return Bound{max(b.Below, other.Below), max(b.Until, other.Until)}
}

// Oldest returns the bound of the n oldest sealed segments. It selects fewer if there are not that
// many, or if a consumer with a stored offset or a queue has not finished them yet.
func (m *Machine) Oldest(n int) (b Bound) {
	below := min(m.log.endOf(n), holds{Machine: m}.from(byRequest))
	for i := range m.log.store.Len() {
		s := m.log.store.At(i)
		if s.Last >= below {
			break
		}
		b = Bound{s.Last + 1, s.Time}
	}
	return b
}

// Bounded returns the offset after the segments that b selects, or 0 if it selects none. It leaves
// out segments that a consumer with a stored offset or a queue has not finished yet.
//
// Compaction may have joined the last of them with a newer segment, whose time says nothing about it. It is then
// selected only if the partition is durable, so that offsets are never assigned twice.
func (m *Machine) Bounded(b Bound, durable bool) (below uint64) {
	if m.log.within(b, queue.End, durable) == 0 {
		return 0 // the common case, which avoids a scan of all stored offsets
	}
	return m.log.within(b, holds{Machine: m}.from(byRequest), durable)
}

// Before reports whether this replica has yet to fill or seal the last segment that b selects.
func (m *Machine) Before(b Bound) bool {
	if s, ok := m.log.active(); ok && (Bound{s.Last + 1, s.Time}) == b {
		return true
	}
	return m.NextOffset() < b.Below && m.log.store.Time() <= b.Until
}

// Droppable rechecks a truncation at the moment when it is appended to the replicated log, and
// returns the offset below which segments may still be dropped. At offsets of forced or higher, it
// keeps messages that a consumer has not processed. That includes a consumer that rewinds with an
// offset commit which is in the log but not yet applied, and a queue that seeks so. r says which consumers are abandoned.
func (m *Machine) Droppable(below, forced uint64, r Retention) uint64 {
	h := holds{m, &r}
	return h.truncation(max(m.log.before(forced, queue.End), h.lower(below, byProposal)))
}
