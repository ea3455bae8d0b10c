package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo/internal/storage/segment"
)

// Sizes in the section that version 4 adds to a checkpoint.
const (
	editionSize      = 16
	cleanerStateSize = segmentStateSize + editionSize + 5*8
	markSize         = 16
)

// compacted reports whether compaction has left a trace in the state.
func (c *Checkpoint) compacted() bool {
	return c.cleaned.time > 0 || c.Replacement.Edition > 0 || slices.ContainsFunc(c.Segments, func(s segment.Info) bool { return s.Edition > 0 })
}

func (c *Checkpoint) compactedSize() int {
	return len(c.Segments)*editionSize + cleanerStateSize + len(c.cleaned.marks)*markSize
}

func (c *Checkpoint) appendCompacted(b []byte) []byte {
	add := func(values ...uint64) {
		for _, v := range values {
			b = binary.LittleEndian.AppendUint64(b, v)
		}
	}
	for _, s := range c.Segments {
		add(s.Edition, s.Removed)
	}
	b = appendSegment(b, &c.Replacement)
	s := &c.cleaned
	add(c.Replacement.Edition, c.Replacement.Removed, c.ReplacedLast, s.below, s.tombstonesBelow, s.time, uint64(len(s.marks)))
	for _, k := range s.marks {
		add(k.below, k.time)
	}
	return b
}

// compacted decodes the section that appendCompacted has written.
func (d *decoder) compacted(c *Checkpoint) {
	for i := range c.Segments {
		c.Segments[i].Edition, c.Segments[i].Removed = d.Uint64("edition"), d.Uint64("removed")
	}
	for _, s := range d.segments(1) {
		c.Replacement = s
	}
	c.Replacement.Edition, c.Replacement.Removed, c.ReplacedLast = d.Uint64("edition"), d.Uint64("removed"), d.Uint64("replaced")
	c.cleaned = cleanerState{below: d.Uint64("cleaned"), tombstonesBelow: d.Uint64("tombstones"), time: d.Uint64("time")}
	marks := d.Uint64("marks")
	d.FailIf("marks", marks > marksMax)
	for i := uint64(0); i < marks && d.Err() == nil; i++ {
		c.cleaned.marks = append(c.cleaned.marks, tombstoneMark{below: d.Uint64("mark"), time: d.Uint64("time")})
	}
}

func (c *Checkpoint) validateCompacted() error {
	s, below := &c.cleaned, c.cleaned.tombstonesBelow
	for _, k := range s.marks {
		if k.below <= below {
			return fmt.Errorf("the mark of the tombstones below offset %d is out of order", k.below)
		}
		below = k.below
	}
	if below > s.below || s.below > c.Next || s.below > 0 && s.time == 0 {
		return fmt.Errorf("compaction has reached offset %d and its tombstones %d, the partition ends at %d", s.below, below, c.Next)
	}
	if i := slices.IndexFunc(c.Segments, func(s segment.Info) bool { return s.Edition > c.Op }); i >= 0 || c.Replacement.Edition > c.Op {
		return fmt.Errorf("a segment has an edition above op %d", c.Op)
	}
	return nil
}
