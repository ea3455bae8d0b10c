package segment

import "fmt"

// Manifest lists the segments of a store at one operation. Replicas that have applied the same operations have equal
// manifests, whatever each of them has written so far. The manifest in a durable checkpoint is the recovery point: the
// files are durable up to the sizes that it gives.
type Manifest struct {
	Generation uint64 // of the last purge
	Low        uint64 // first retained offset
	Next       uint64 // offset of the next message
	Time       uint64 // timestamp of the last batch, in µs
	Segments   []Info // oldest first
}

// Info describes a segment.
type Info struct {
	Base, Last uint64 // offsets of the first and the last message
	Size       uint64 // bytes in the .log file
	Time       uint64 // timestamp of the last batch, in µs
	Indexed    uint64 // position of the last batch that has an index entry
	Entries    uint32 // number of index entries
	Sealed     bool   // the segment takes no more batches
}

func (s *segment) info() Info {
	return Info{Base: s.base, Last: s.last, Size: s.size, Time: s.time, Indexed: s.indexed, Entries: s.entries(), Sealed: s.sealed}
}

// Manifest returns a copy of the current list of segments.
func (st *Store) Manifest() Manifest {
	m := Manifest{Generation: st.generation, Low: st.low, Next: st.next, Time: st.time, Segments: make([]Info, len(st.segments))}
	for i, s := range st.segments {
		m.Segments[i] = s.info()
	}
	return m
}

// Validate returns an error if no store can have this manifest.
func (m *Manifest) Validate() error {
	next := m.Low
	for i, s := range m.Segments {
		switch {
		case !continues(next, s.Base):
			return fmt.Errorf("segment %d starts at offset %d, want %d", i, s.Base, next)
		case s.Last < s.Base || s.Entries == 0 || s.Indexed >= s.Size:
			return fmt.Errorf("segment %d at offset %d is inconsistent: last offset %d, %d bytes, %d index entries up to byte %d", i, s.Base, s.Last, s.Size, s.Entries, s.Indexed)
		case s.Size >= SizeMax+RecordMax:
			return fmt.Errorf("segment %d at offset %d has %d bytes, which exceeds the largest segment size", i, s.Base, s.Size)
		case !s.Sealed && i < len(m.Segments)-1:
			return fmt.Errorf("segment %d at offset %d is not sealed and not the last", i, s.Base)
		case s.Time > m.Time || i > 0 && s.Time <= m.Segments[i-1].Time:
			return fmt.Errorf("segment %d at offset %d: time %d is out of order", i, s.Base, s.Time)
		}
		next = s.Last + 1
	}
	if !continues(next, m.Next) {
		return fmt.Errorf("the next offset is %d, but the segments end before %d", m.Next, next)
	}
	return nil
}
