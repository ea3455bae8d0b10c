package partition

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Cleaned is the body of OpCleaned, which records that a pass of compaction is complete. OpRaise must precede it.
//
//	off  size  field
//	  0     8  generation
//	  8     8  below             the segments below this offset are compacted; 0 if the pass had no dirty segment
//	 16     8  tombstones below  the pass has removed the tombstones below this offset
//	 24     1  flags             1: tombstones or spared messages wait for a later pass; 2: a review, from level 5
type Cleaned struct {
	Generation, Below, TombstonesBelow uint64
	Tombstones                         bool
	// Review restarts the retention of all tombstones. Both offsets are 0.
	Review bool
}

const cleanedSize = 25

// Append encodes the operation as the body of a log entry, and appends it to b.
func (c Cleaned) Append(b []byte) []byte {
	for _, v := range [...]uint64{c.Generation, c.Below, c.TombstonesBelow} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return append(b, boolByte(c.Tombstones)|boolByte(c.Review)<<1)
}

// DecodeCleaned reads the body of OpCleaned.
func DecodeCleaned(b []byte) (Cleaned, error) {
	if len(b) != cleanedSize || b[24] > 3 {
		return Cleaned{}, fmt.Errorf("partition: cleaned body has %d bytes, want %d, of which the last is 0 to 3", len(b), cleanedSize)
	}
	le := binary.LittleEndian
	return Cleaned{le.Uint64(b), le.Uint64(b[8:]), le.Uint64(b[16:]), b[24]&1 != 0, b[24]&2 != 0}, nil
}

// cleanerState is the replicated progress of compaction.
type cleanerState struct {
	below           uint64          // see Cleaned
	tombstonesBelow uint64          // see Cleaned; at most below
	time            uint64          // of the last pass, in µs
	marks           []tombstoneMark // ascending, above tombstonesBelow

	reviewing bool // local to the replica; see KeepReviewDue
}

// tombstoneMark says when the older messages of the tombstones below an offset had been removed.
type tombstoneMark struct {
	below, time uint64

	// These fields are local to the replica; see age.
	inherited bool
	observed  bool
	uptime    uint64 // at which it was first observed
}

// marksMax bounds the marks. Their tombstones may stay for about an eighth of their retention longer than they must.
const marksMax = 16

func (m *Machine) applyCleaned(e *Entry) Result {
	c, s := decoded(m, e, DecodeCleaned), &m.cleaned
	if !m.raised() || c.Generation != m.Generation() || c.Below > m.NextOffset() || c.TombstonesBelow > s.below {
		return Result{Code: CodeOutdated}
	}
	if c.Review { // It counts as the first pass over the compacted segments.
		c.Below, c.TombstonesBelow, *s = s.below, 0, cleanerState{}
	}
	s.tombstonesBelow, s.time = max(s.tombstonesBelow, c.TombstonesBelow), e.Timestamp
	s.marks = slices.DeleteFunc(s.marks, func(k tombstoneMark) bool { return k.below <= s.tombstonesBelow })
	if c.Tombstones && c.Below > s.below {
		s.addMark(tombstoneMark{below: c.Below, time: e.Timestamp})
	}
	s.below = max(s.below, c.Below)
	return Result{}
}

// addMark makes room by dropping the mark with the closest neighbours, whose tombstones then wait for the next mark. The
// oldest mark stays, so that it expires however many passes follow.
func (s *cleanerState) addMark(k tombstoneMark) {
	if s.marks = append(s.marks, k); len(s.marks) <= marksMax {
		return
	}
	span, closest := func(i int) uint64 { return s.marks[i+1].time - s.marks[i-1].time }, 1
	for i := 2; i < len(s.marks)-1; i++ {
		if span(i) < span(closest) {
			closest = i
		}
	}
	s.marks = slices.Delete(s.marks, closest, closest+1)
}

func (s *cleanerState) observe(uptime uint64) {
	for i := range s.marks {
		if k := &s.marks[i]; !k.observed {
			k.observed, k.uptime = true, uptime
		}
	}
}

// expiredBelow returns the offset below which tombstones may be removed. Like the expiry of segments, it trusts the wall
// clock only for the time before this process.
func (s *cleanerState) expiredBelow(r Retention) uint64 {
	below := s.tombstonesBelow
	r.Expiry = r.Compaction.TombstoneRetention
	for _, k := range s.marks {
		if !(k.observed && r.passed(k.uptime, r.Uptime) || k.inherited && r.passed(k.time, r.Now)) {
			break
		}
		below = k.below
	}
	return below
}

// export returns a copy of the replicated part.
func (s cleanerState) export() cleanerState {
	marks := s.marks
	s.marks, s.reviewing = nil, false
	for _, k := range marks {
		s.marks = append(s.marks, tombstoneMark{below: k.below, time: k.time})
	}
	return s
}
