package partition

import (
	"math"
	"slices"

	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// Compaction holds the rules by which a partition keeps only the newest message of each key. They are those of Kafka's
// topic configs. Times are in µs, and count like those of Retention.
type Compaction struct {
	Enabled    bool
	DirtyRatio float64 // a pass is due when this share of the bytes has not been compacted
	MinLag     uint64  // a message stays for at least this long
	MaxLag     uint64  // a pass is due when a message has not been compacted for this long; 0 means never
	// TombstoneRetention is how long a tombstone stays after the older messages of its key were removed. A consumer
	// that has read one of them has this long to learn of the deletion.
	TombstoneRetention uint64
}

// PassKind says what a pass removes, besides aborted messages.
type PassKind uint8

const (
	// Compacts removes the messages that have a later one of their key, and expired tombstones.
	Compacts PassKind = iota
	// Reviews takes the compacted segments as dirty, to find what earlier passes have spared. With queues, only a review removes
	// tombstones, and only those that follow no message of their key.
	Reviews
	// Thins removes all messages of the dirty segments that are not pinned.
	Thins
	// RemovesAborted removes nothing else.
	RemovesAborted

	// PassKinds is the number of kinds.
	PassKinds
)

// RemovesByKey reports whether passes of the kind compact.
func (k PassKind) RemovesByKey() bool { return k == Compacts || k == Reviews }

// Cleaning is the work of one pass of compaction. Only the primary plans it.
type Cleaning struct {
	Kind       PassKind
	Generation uint64
	// Segments are sealed and consecutive. The first Clean of them have been compacted, and the others are dirty.
	Segments []segment.Info
	Clean    int

	DeletedBelow    uint64 // the messages below this offset are deleted, and only take space
	TombstonesBelow uint64 // the tombstones below this offset have expired
	Newest          uint64 // offset of the newest message that readers get

	Aborted Ranges // the offsets of the segments that were aborted

	// Pins has the messages that the pass spares. It is nil if the partition has no queues, and no Remains.
	Pins *queue.Pins
	// KeepsKeys makes thinning keep the later messages of each key that stays.
	KeepsKeys    bool
	cleanedBelow uint64

	// Segments are joined up to SegmentSize. Unless JoinPeriod is 0, their last batches must be in the same period of
	// that many µs: a joined segment has the age of its newest part, and would otherwise never expire.
	SegmentSize, JoinPeriod uint64

	tiered    bool // see Retention
	skipsCold bool // see takeLocalAborted
	ofCopy    bool // Pins are the Remains of a source
}

const (
	// dirtyMessagesMax ends a pass early, at the next segment, because it needs a bit of memory for each message.
	dirtyMessagesMax = 1 << 28
	// CleaningMessagesMax limits all messages of a pass, which numbers them with 32 bits.
	CleaningMessagesMax = math.MaxUint32 - 1

	// A segment is small, and worth joining, if it has less than 1/SmallFraction of Cleaning.SegmentSize.
	SmallFraction = 8
	// keptRangesMax bounds AbortedRemoved.Kept.
	keptRangesMax = 1 << 14

	joinPeriodsPerExpiry = 8
	// joinedSizeMin is the size up to which segments are joined, however small Retention.RollBytes is. A segment without
	// messages still has a header. If that did not count as small, such segments would pile up for ever.
	joinedSizeMin = 8 << 10
)

// Messages returns the number of messages in the segments.
func (c *Cleaning) Messages() (n uint64) {
	for _, s := range c.Segments {
		n += s.Messages()
	}
	return n
}

// Done returns the operation that records the end of the pass. tombstones says whether the dirty segments had any.
func (c *Cleaning) Done(tombstones bool) Cleaned {
	if c.Kind == Reviews {
		return Cleaned{Generation: c.Generation, Tombstones: tombstones, Review: true}
	}
	done := Cleaned{Generation: c.Generation, TombstonesBelow: c.TombstonesBelow, Tombstones: tombstones}
	if c.Clean < len(c.Segments) {
		done.Below = c.Segments[len(c.Segments)-1].Last + 1
	}
	return done
}

// Removed returns the operation that makes the partition forget the aborted offsets of the pass, except the spared ones.
func (c *Cleaning) Removed(spared []segment.Range) AbortedRemoved {
	spared = slices.Clone(spared)
	if first := c.Segments[0].Base; (c.Pins != nil || c.skipsCold) && first > 0 {
		spared = append(spared, segment.Range{To: first})
	}
	kept := segment.NewRanges(spared)
	if len(kept) > keptRangesMax {
		kept[keptRangesMax-1].To = kept[len(kept)-1].To
		kept = kept[:keptRangesMax]
	}
	return AbortedRemoved{Generation: c.Generation, Below: c.end(), Kept: kept}
}

// end returns the offset after the segments, or 0.
func (c *Cleaning) end() uint64 {
	if len(c.Segments) == 0 {
		return 0
	}
	return c.Segments[len(c.Segments)-1].Last + 1
}

func (c *Cleaning) take(store *segment.Store, from, to int) {
	for i := from; i < to; i++ {
		c.Segments = append(c.Segments, store.At(i))
	}
}

// DueCleaning returns the pass that the rules call for now, if any. No pass has a message of an open transaction.
func (m *Machine) DueCleaning(r Retention) (c Cleaning, due bool) {
	t, h := &m.Transactions, holds{m, &r}
	manyAborted := r.Aborted > 0 && len(t.aborted) >= r.Aborted && !isCopying(m) // The ranges of a copy have no messages.
	if !r.Compaction.Enabled && !manyAborted && m.Queues.Len() == 0 && h.remains() == nil {
		return c, false
	}
	if m.log.store.Find(m.log.deletedBelow) > 0 { // Retention is about to drop a segment.
		return c, false
	}
	l, size := &m.log, m.log.store.Config().SegmentSize
	stable, end := h.from(byCompaction|byNewPass), h.newestEnd()
	c = Cleaning{Generation: m.Generation(), DeletedBelow: l.deletedBelow, Newest: end - 1, SegmentSize: size, JoinPeriod: r.Expiry / joinPeriodsPerExpiry, tiered: r.Tiered}
	if r.RollBytes > 0 {
		c.SegmentSize = min(size, max(r.RollBytes, joinedSizeMin))
	}
	if isCopying(m) && m.Queues.Len() == 0 && !r.Compaction.Enabled {
		due = c.takeRemains(h)
	} else if manyAborted && c.takeLocalAborted(h) {
		due = true
	} else if m.Queues.Len() == 0 {
		due = r.Compaction.Enabled && c.takeDue(l, &m.cleaned, stable, r) || manyAborted && c.takeAborted(t, end, r.Aborted)
	} else {
		due = !isCopying(m) && c.planAroundQueues(h, manyAborted) // A copy gets its queues part by part.
	}
	if due && m.Queues.Len() > 0 {
		from := uint64(0)
		if len(c.Segments) > 0 {
			from = c.Segments[0].Base
		}
		c.Pins, c.cleanedBelow = m.Queues.Pins(from, c.end()), m.cleaned.below
	}
	if n := len(c.Segments); n > 0 {
		c.Aborted = t.aborted.Within(c.Segments[0].Base, c.Segments[n-1].Last+1)
	}
	return c, due
}

// takeLocalAborted is takeAborted for the ranges after the cold segments, if those alone are many. Any other pass may wait for the
// object store, while the ranges grow to the limit at which transactions wait.
func (c *Cleaning) takeLocalAborted(h holds) bool {
	from, local, pass := h.log.store.Tier().LocalFrom(), h.Transactions, *c
	if local.aborted = local.aborted.After(from); len(local.aborted) > 0 && local.aborted[0].From < from {
		local.aborted = local.aborted[1:]
	}
	if from == 0 || len(local.aborted) < h.rule.Aborted || !pass.takeUnpinned(h, local) {
		return false
	}
	pass.skipsCold = true
	*c = pass
	return true
}

// takeAborted makes a pass that removes the oldest aborted messages, and reports whether enough ranges could then be forgotten.
func (c *Cleaning) takeAborted(t *Transactions, end uint64, many int) bool {
	store, messages, below := t.log.store, uint64(0), uint64(0)
	budget := c.recallBudget()
	for i := store.Find(t.aborted[0].From); i < store.Len(); i++ {
		s := store.At(i)
		if !s.Sealed || s.Last >= t.stable() || s.Base >= t.aborted[len(t.aborted)-1].To || messages >= dirtyMessagesMax && below >= t.aborted[0].To {
			break
		}
		if len(c.Segments) > 0 {
			if budget.left == 0 || s.Upload.Exists() && len(t.aborted.Within(s.Base, s.Last+1)) == 0 {
				c.Kind = RemovesAborted
				return true // The pass covers the first range, or empties a segment within it.
			}
			budget.spend(s)
		}
		c.Segments, messages, below = append(c.Segments, s), messages+s.Messages(), min(s.Last+1, end)
	}
	forgotten := len(t.aborted) - len(t.aborted.After(below))
	c.Kind = RemovesAborted
	return forgotten > 0 && (forgotten >= many/2 || messages >= dirtyMessagesMax)
}

// takeDue makes a pass of compaction by key, and reports whether it is due.
//
// If only tombstones are due, the pass covers only their segments. To include the dirty ones would compact those however
// few they are, and their tombstones would cause the next such pass.
func (c *Cleaning) takeDue(l *messageLog, cleaned *cleanerState, stable uint64, r Retention) bool {
	c.TombstonesBelow = cleaned.expiredBelow(r)
	from, clean := 0, l.store.Find(cleaned.below)
	to, due := l.dirtyEnd(clean, stable, r)
	if !due {
		if c.TombstonesBelow == cleaned.tombstonesBelow {
			return false
		}
		from, to = l.store.Find(cleaned.tombstonesBelow), min(l.store.Find(c.TombstonesBelow-1)+1, l.store.Len())
		if to > from && l.store.At(to-1).Base >= c.TombstonesBelow { // retention has dropped them
			to = from
		}
		clean = to
	}
	c.take(l.store, from, to)
	c.Clean = clean - from
	return true
}

// dirtyEnd returns the index after the dirty segments that a pass may take, given the first, and whether they make a
// pass due.
func (l *messageLog) dirtyEnd(first int, stable uint64, r Retention) (end int, due bool) {
	after := func(µs uint64) Retention { return Retention{Now: r.Now, Uptime: r.Uptime, Expiry: µs} }
	rule, dirty, messages := r.Compaction, uint64(0), uint64(0)
	for end = first; end < l.store.Len() && messages < dirtyMessagesMax; end++ {
		s := l.at(end)
		if !s.Sealed || s.Last >= stable || !s.isPastMinLag(r) {
			break
		}
		dirty, messages = dirty+s.Size, messages+s.Messages()
	}
	if end == first {
		return end, false
	}
	enough := messages >= dirtyMessagesMax || float64(dirty) >= rule.DirtyRatio*float64(dirty+l.bytesBefore(first))
	return end, enough || l.at(first).mayHaveExpired(after(rule.MaxLag))
}

func (s agedSegment) isPastMinLag(r Retention) bool {
	r.Expiry = r.Compaction.MinLag
	return r.Expiry == 0 || s.expired(r)
}

// bytesBefore returns the size of the first n segments.
func (l *messageLog) bytesBefore(n int) (bytes uint64) {
	for i := range n {
		bytes += l.store.At(i).Size
	}
	return bytes
}
