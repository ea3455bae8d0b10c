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
	// Transactional means that the partition has had transactions. Aborted has the offsets of those that were aborted, or
	// were open at the instant of the backup.
	Transactional bool
	Aborted       partition.Ranges
	// Queues is the encoded state of the queues, or empty. In a partial partition it may reach beyond the messages.
	Queues []byte
}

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
	Extents []Extent // in order, without gaps; at least one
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

// Prefix returns a partial partition up to its first missing message. No stored offset is beyond that.
func (p *Partition) Prefix() *Partition {
	prefix := *p
	prefix.Next, prefix.Segments, prefix.Offsets = p.First, nil, nil
	for _, s := range p.Segments {
		if s.Base > prefix.Next {
			break
		}
		prefix.Next, prefix.Segments = max(prefix.Next, s.Extents[len(s.Extents)-1].Next), append(prefix.Segments, s)
	}
	if n := len(prefix.Segments); n > 0 && prefix.Next < p.Next {
		last := &prefix.Segments[n-1]
		last.Sealed, prefix.Time = false, last.Extents[len(last.Extents)-1].Last.Time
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
	return n
}
