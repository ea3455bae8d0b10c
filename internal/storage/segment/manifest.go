package segment

import (
	"fmt"
	"slices"
)

// Manifest lists the segments of a store at one operation. Replicas that have applied the same operations have equal
// manifests, whatever each of them has written so far. The manifest in a durable checkpoint is the recovery point: the
// files are durable up to the sizes that it gives.
type Manifest struct {
	Generation uint64 // of the last purge
	Low        uint64 // first retained offset
	Next       uint64 // offset of the next message
	Time       uint64 // timestamp of the last batch, in µs
	Segments   []Info // oldest first

	// Replacement is the segment that a Rewriter is building, and ReplacedLast the last offset of its inputs. Both are
	// zero if there is none.
	Replacement  Info
	ReplacedLast uint64
}

// Info describes a segment.
type Info struct {
	Base, Last uint64 // the first and the last offset that it covers
	Size       uint64 // bytes in the .log file
	Time       uint64 // timestamp of the last batch, in µs
	Indexed    uint64 // position of the last batch that has an index entry
	Entries    uint32 // number of index entries
	Sealed     bool   // the segment takes no more batches

	// Edition is the op that began the rewrite which has produced the segment, or 0 if it holds the batches as they were
	// sent or imported. Removed counts the offsets from Base to Last that no longer have a message.
	Edition, Removed uint64

	Shrinkage uint64 // the sum of compression.Shrinkage over its batches

	Upload Upload // zero unless the object store has the segment
}

// Messages returns the number of messages in the segment.
func (s Info) Messages() uint64 { return s.Last + 1 - s.Base - s.Removed }

// hasBatchesOf reports whether both describe the same bytes.
func (s Info) hasBatchesOf(o Info) bool {
	s.Sealed, s.Upload = o.Sealed, o.Upload
	return s == o
}

// Start returns the position of the first batch of a segment of a generation.
func (s Info) Start(generation uint64) Position {
	return Position{Generation: generation, Base: s.Base, Offset: s.Base, Edition: s.Edition}
}

func (s *segment) info() Info {
	return Info{Base: s.base, Last: s.last, Size: s.size, Time: s.time, Indexed: s.indexed, Entries: s.entries(), Sealed: s.sealed, Edition: s.edition, Removed: s.removed, Shrinkage: s.shrinkage, Upload: s.upload}
}

// Manifest returns a copy of the current list of segments.
func (st *Store) Manifest() Manifest {
	m := Manifest{Generation: st.generation, Low: st.low, Next: st.next, Time: st.time, Segments: make([]Info, len(st.segments))}
	for i, s := range st.segments {
		m.Segments[i] = s.info()
	}
	if w := &st.rewriter; w.seg != nil {
		m.Replacement, m.ReplacedLast = w.seg.info(), w.last
	}
	return m
}

// Stored returns the segments that have files: all of Segments, and then the replacement unless it is empty.
func (m *Manifest) Stored() []Info {
	if m.Replacement.Size == 0 {
		return m.Segments
	}
	return append(slices.Clip(m.Segments), m.Replacement)
}

// HasUploads reports whether any segment is uploaded.
func (m *Manifest) HasUploads() bool {
	return slices.ContainsFunc(m.Segments, func(s Info) bool { return s.Upload.Exists() })
}

// HasShrinkage reports whether a node has compressed any of the batches.
func (m *Manifest) HasShrinkage() bool {
	return m.Replacement.Shrinkage > 0 || slices.ContainsFunc(m.Segments, func(s Info) bool { return s.Shrinkage > 0 })
}

// Validate returns an error if no store can have this manifest.
func (m *Manifest) Validate() error {
	next := m.Low
	for i, s := range m.Segments {
		switch {
		case s.Base != next:
			return fmt.Errorf("segment %d starts at offset %d, want %d", i, s.Base, next)
		case !s.consistent() || s.Edition > 0 && !s.Sealed:
			return fmt.Errorf("segment %d at offset %d is inconsistent: last offset %d, %d bytes, %d index entries up to byte %d", i, s.Base, s.Last, s.Size, s.Entries, s.Indexed)
		case s.Upload.Exists() && (!s.Sealed || s.Upload.Base != s.Base):
			return fmt.Errorf("segment %d at offset %d is uploaded, but is not sealed or has the upload of offset %d", i, s.Base, s.Upload.Base)
		case s.Size >= SizeMax+RecordMax && s.Edition == 0 && !s.Upload.Exists(): // a rewrite may compress less well than the producers did
			return fmt.Errorf("segment %d at offset %d has %d bytes, which exceeds the largest segment size", i, s.Base, s.Size)
		case !s.Sealed && i < len(m.Segments)-1:
			return fmt.Errorf("segment %d at offset %d is not sealed and not the last", i, s.Base)
		case s.Time > m.Time || i > 0 && s.Time <= m.Segments[i-1].Time:
			return fmt.Errorf("segment %d at offset %d: time %d is out of order", i, s.Base, s.Time)
		}
		next = s.Last + 1
	}
	if m.Next != next {
		return fmt.Errorf("the next offset is %d, but the segments end before %d", m.Next, next)
	}
	return m.validateReplacement()
}

func (s Info) consistent() bool {
	return s.Last >= s.Base && s.Entries > 0 && s.Indexed < s.Size && s.Size <= rewrittenMax && s.Shrinkage <= rewrittenMax && s.Removed <= s.Last+1-s.Base
}

// rewrittenMax is far above the size that any rewrite reaches. It keeps sums of sizes from overflowing.
const rewrittenMax = 1 << 42

func (m *Manifest) validateReplacement() error {
	r := m.Replacement
	if r == (Info{}) && m.ReplacedLast == 0 {
		return nil
	}
	_, begins := m.search(r.Base)
	ends := slices.ContainsFunc(m.Segments, func(s Info) bool { return s.Sealed && s.Last == m.ReplacedLast && s.Base >= r.Base })
	empty := r == Info{Base: r.Base, Edition: r.Edition}
	if !begins || !ends || r.Edition == 0 || r.Sealed || !empty && (!r.consistent() || r.Last >= m.ReplacedLast) {
		return fmt.Errorf("the replacement %+v does not fit the sealed segments up to offset %d", r, m.ReplacedLast)
	}
	return nil
}
