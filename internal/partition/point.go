package partition

import (
	"slices"

	"galgo/internal/storage/segment"
)

// Point is what a mirror needs to take its copy back to the transactions that one op of the metadata had committed (M10).
type Point struct {
	End     uint64
	Cleaned uint64 // no pass that has removed a message has read beyond this offset
	// Ungrouped counts the stored offsets that belong to no group, and so are in no point.
	Ungrouped int

	// Known says that the replica could tell the following.
	Known  bool
	Stable uint64 // the first offset of a transaction that was committed later or is open; else End
	Next   uint64 // the offset after the last message of the point
	Hidden Ranges // of such transactions, below Next
}

// A replica remembers the ranges of a committed transaction for recentCommitsTime µs, but no more than recentCommitsMax ranges.
const (
	recentCommitsTime = 10e6
	recentCommitsMax  = 1024
)

// recentCommits is local to the replica.
type recentCommits struct {
	forgotten uint64 // no transaction that is missing in ranges was committed after this op
	ranges    []committedRange
}

type committedRange struct {
	Range
	decided, time uint64
}

func (c *recentCommits) add(offsets Ranges, decided, time uint64) {
	for _, r := range offsets {
		for len(c.ranges) > 0 && (len(c.ranges) >= recentCommitsMax || c.ranges[0].time+recentCommitsTime < time) {
			c.forgotten, c.ranges = max(c.forgotten, c.ranges[0].decided), c.ranges[1:]
		}
		c.ranges = append(c.ranges, committedRange{r, decided, time})
	}
}

// PointOf returns the point of an op of the metadata. outcome says whether that op had committed a transaction which is still open here.
func PointOf(m *Machine, op uint64, outcome func(begun uint64) (committed, known bool)) Point {
	t, p := &m.Transactions, Point{End: m.NextOffset(), Cleaned: m.log.mayBeCleanedBelow(), Ungrouped: m.consumers.ungrouped()}
	if op == 0 || op < t.recent.forgotten || isCopying(m) {
		return p
	}
	var later []Range
	for _, r := range t.recent.ranges {
		if r.decided > op {
			later = append(later, r.Range)
		}
	}
	for _, o := range t.open {
		switch committed, known := outcome(o.Begun); {
		case !known || len(later)+len(o.Offsets) > 2*recentCommitsMax:
			return p
		case !committed:
			later = append(later, o.Offsets...)
		}
	}
	hidden := segment.NewRanges(later)
	if p.Known, p.Stable, p.Next = true, p.End, p.End; len(hidden) > 0 {
		p.Stable = hidden[0].From
	}
	for p.Next > 0 && (hidden.Has(p.Next-1) || t.aborted.Has(p.Next-1)) {
		p.Next = hidden.SkipBack(t.aborted.SkipBack(p.Next))
	}
	p.Hidden = slices.DeleteFunc(hidden, func(r Range) bool { return r.From >= p.Next })
	return p
}

// mayBeCleanedBelow cannot go by OpCleaned, which follows the swaps of its pass. A pass reads only sealed segments.
func (l *messageLog) mayBeCleanedBelow() (sealed uint64) {
	for i := l.store.Len() - 1; i >= 0; i-- {
		s := l.store.At(i)
		if s.Sealed {
			sealed = max(sealed, s.Last+1)
		}
		if s.Edition > 0 {
			return sealed
		}
	}
	return 0
}

// KeptPoint is the point to which a promotion may take a copy back, so that compaction must not pass it (M21).
type KeptPoint struct {
	Kept         bool
	Stable, Next uint64 // see Point
}

func (h holds) keepsPoint() bool { return h.rule.Point.Kept && isCopying(h.Machine) }

// newestEnd returns the end of the newest message that readers get, which no pass removes. In a copy it is the newest of the point.
func (h holds) newestEnd() uint64 {
	end, _ := h.Transactions.ends()
	// The point may have no message, or no longer the topic, or a recovery may have brought back an earlier one. The newest
	// message must stay all the same, and may be in a cleaned segment.
	if !h.keepsPoint() || h.rule.Point.Next == 0 || end <= h.cleaned.below {
		return end
	}
	return min(end, h.rule.Point.Next)
}
