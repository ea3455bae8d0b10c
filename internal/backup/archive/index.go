package archive

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
)

// Index is the content of a backup, apart from the batches.
type Index struct {
	Time uint64 // of the instant, in µs; 0 in the index of an unfinished attempt
	// State and Clients are the two parts of a snapshot of the metadata; see metadata.Decode.
	State, Clients []byte
	Partitions     []Partition // ascending by Group
}

// Partition is the state of a partition. It may be behind the metadata, which decides purges and truncations first.
type Partition struct {
	Group      uint64
	ID         uint32 // the number of the partition in its topic, which its batches carry
	Generation uint64 // of the last purge that it has applied
	// Its messages have the offsets from First up to, but not including, Next. The first segment may start below First.
	First, Next uint64
	Time        uint64 // of the last batch, in µs
	Offsets     []StoredOffset
	Segments    []Segment // oldest first, without gaps
	// Partial means that the state may be older than the index, and that its segments may end early or be missing.
	Partial bool
	// Current means that a partial partition has the state of the instant, and so names all its uploads. An index without
	// uploads does not keep it.
	Current bool
	// Transactional means that the partition has had transactions. Aborted has the offsets of those that were aborted, or
	// were open at the instant of the backup.
	Transactional bool
	Aborted       partition.Ranges
	// Queues is the encoded state of the queues, or empty. In a partial partition it may reach beyond the messages.
	Queues []byte
	// Thinned is that of partition.Export.
	Thinned uint64
}

// HasState reports whether the backup has read the state of the partition, even if not all its messages.
func (p *Partition) HasState() bool { return !p.Partial || p.Current }

// DecodeQueues returns the state of the queues, or an ErrCorrupt.
func (p *Partition) DecodeQueues() (queue.Table, error) {
	t, err := queue.DecodeTable(p.Queues, queue.End)
	if err != nil {
		return t, fmt.Errorf("the index: %w: group %d: %v", ErrCorrupt, p.Group, err)
	}
	return t, nil
}

// StoredOffset is the offset of the last message that a consumer has processed.
type StoredOffset struct {
	Kind   galgo.ConsumerKind
	Key    uint32
	Offset uint64
}

// Segment is a segment file of the partition.
type Segment struct {
	Base    uint64 // first offset
	Edition uint64 // not 0 if compaction has written it; its batches may then be blocks with gaps
	Sealed  bool
	Extents []Extent // in order, without gaps; at least one unless it is uploaded
	// Uploaded is nil unless the segment has an upload, which then replaces the extents. Lost means that the store lacked a
	// part of that, so that the backup has only the extents, if any.
	Uploaded *partition.SegmentInfo
	Lost     bool
}

// InUpload reports whether the batches are read from the upload.
func (s *Segment) InUpload() bool { return s.Uploaded != nil && !s.Lost }

// End returns the offset after the batches that the backup has of the segment, and the time of the last.
func (s *Segment) End() (next, time uint64) {
	if s.InUpload() {
		return s.Uploaded.Last + 1, s.Uploaded.Time
	}
	if n := len(s.Extents); n > 0 {
		return s.Extents[n-1].Next, s.Extents[n-1].Last.Time
	}
	return s.Base, 0
}

// RestoredEnd is End with the gap that a restore leaves for the messages of a lost upload.
func (s *Segment) RestoredEnd() (next, time uint64) {
	if s.Lost {
		return s.Uploaded.Last + 1, s.Uploaded.Time
	}
	return s.End()
}

// Extent is a run of blocks in a pack, which holds consecutive batches of one segment.
type Extent struct {
	Pack             Pack
	Position, Length uint64 // of the blocks in the pack
	Bytes            uint64 // of the batches
	First, Next      uint64 // the batches cover the offsets from First up to, but not including, Next
	Last             BatchID
}

// BatchID tells a batch from any other that ever had its offsets.
type BatchID struct {
	Base, Length uint64
	Time         uint64 // µs
	Checksum     uint64
}

// Pack identifies a pack. Its size shows whether the store still has all of it.
type Pack struct {
	Object
	Size uint64
}

// Partition finds the partition of a consensus group.
func (x *Index) Partition(group uint64) (*Partition, bool) {
	i, ok := slices.BinarySearchFunc(x.Partitions, group, func(p Partition, g uint64) int { return cmp.Compare(p.Group, g) })
	if !ok {
		return nil, false
	}
	return &x.Partitions[i], true
}

// Extents yields the extents of all partitions.
func (x *Index) Extents() iter.Seq[*Extent] {
	return func(yield func(*Extent) bool) {
		for i := range x.Partitions {
			for e := range x.Partitions[i].Extents() {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// Uploads yields the segments that have an upload, even a lost one.
func (x *Index) Uploads() iter.Seq2[*Partition, *Segment] {
	return func(yield func(*Partition, *Segment) bool) {
		for i := range x.Partitions {
			p := &x.Partitions[i]
			for j := range p.Segments {
				if s := &p.Segments[j]; s.Uploaded != nil && !yield(p, s) {
					return
				}
			}
		}
	}
}

// neededUploads returns one segment, and its partition, for each upload that a restore would read.
func (x *Index) neededUploads() (segments []*partition.SegmentInfo, of []*Partition) {
	seen := make(map[partition.Upload]bool)
	for p, s := range x.Uploads() {
		if u := s.Uploaded.Upload; s.InUpload() && !seen[u] {
			segments, of, seen[u] = append(segments, s.Uploaded), append(of, p), true
		}
	}
	return segments, of
}

// Packs returns the packs that the index needs, ascending.
func (x *Index) Packs() (packs []Pack) {
	for e := range x.Extents() {
		packs = append(packs, e.Pack)
	}
	slices.SortFunc(packs, comparePacks)
	return slices.Compact(packs)
}

func comparePacks(a, b Pack) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Random, b.Random), cmp.Compare(a.Size, b.Size))
}

// Extents yields the extents in the order of their offsets.
func (p *Partition) Extents() iter.Seq[*Extent] {
	return func(yield func(*Extent) bool) {
		for _, s := range p.Segments {
			for i := range s.Extents {
				if !yield(&s.Extents[i]) {
					return
				}
			}
		}
	}
}

// Prefix returns a partial partition up to its first missing message that is not in a lost upload. No stored offset is beyond that.
func (p *Partition) Prefix() *Partition {
	prefix := *p
	prefix.Next, prefix.Segments, prefix.Offsets = p.First, nil, nil
	for _, s := range p.Segments {
		next, _ := s.RestoredEnd()
		if s.Base > prefix.Next || next == s.Base {
			break
		}
		prefix.Next, prefix.Segments = max(prefix.Next, next), append(prefix.Segments, s)
	}
	if n := len(prefix.Segments); n > 0 && prefix.Next < p.Next {
		last := &prefix.Segments[n-1]
		_, prefix.Time = last.RestoredEnd()
		last.Sealed = false
	}
	for _, o := range p.Offsets {
		if prefix.Next > 0 {
			o.Offset = min(o.Offset, prefix.Next-1)
			prefix.Offsets = append(prefix.Offsets, o)
		}
	}
	return &prefix
}

// Bytes returns the size of the partition's batches.
func (p *Partition) Bytes() (n uint64) {
	for e := range p.Extents() {
		n += e.Bytes
	}
	for _, s := range p.Segments {
		if s.InUpload() {
			n += s.Uploaded.Size
		}
	}
	return n
}

// Messages counts those that the backup has of the partition. In an extent, those that compaction has removed count too.
func (p *Partition) Messages() (n uint64) {
	between := func(first, next uint64) uint64 { return next - min(max(first, p.First), next) }
	for e := range p.Extents() {
		n += between(e.First, e.Next)
	}
	for _, s := range p.Segments {
		if s.InUpload() {
			n += min(s.Uploaded.Messages(), between(s.Base, s.Uploaded.Last+1))
		}
	}
	return n
}
