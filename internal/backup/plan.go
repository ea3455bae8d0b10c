package backup

import (
	"cmp"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

const (
	// A partition that gets a few messages between backups would gain an extent each time. So when smallExtentsMax extents
	// below smallExtent bytes end a segment, they are uploaded again as one.
	smallExtent     = 256 << 10
	smallExtentsMax = 16
	// sparsePack is the factor by which a pack may be larger than the extents in it that are still needed. Beyond that
	// they are uploaded again, so that the pack can be deleted.
	sparsePack = 4
)

// plan is an index that is being built, and the ranges of segments that it still lacks.
type plan struct {
	index    *archive.Index
	segments []segmentPlan // those with anything to upload
	bytes    uint64        // to upload
	backlog  uint64        // the part of bytes that the primaries will upload as segments
}

// segmentPlan says how the extents of one segment are completed.
type segmentPlan struct {
	group   uint64
	id      uint32 // of the partition
	state   *partition.Export
	i       int              // index of the segment in state
	segment *archive.Segment // in the new index; it has the extents of the base until the upload replaces them
	ranges  []segmentRange   // in order; together they are the whole segment
}

// segmentRange is an extent that is taken over, or else the bytes from..until of the segment, which start at an offset.
type segmentRange struct {
	extent              *archive.Extent
	from, until, offset uint64
}

// base is the index from which extents are taken over.
type base struct {
	*archive.Index
	stored map[archive.Pack]bool
	// flawed are stored packs that are corrupt outside the extents. What no replica has is copied out of them.
	flawed  map[archive.Pack]bool
	uploads uploadSet
	// local means that this process has read the extents from its replicas, or has compared them with those, except in
	// partial partitions. Offsets are given out again only after a restart.
	local bool
}

// newPlan decides what must be uploaded so that the store has all batches of a snapshot.
func newPlan(s *snapshot, from base, packSize int) *plan {
	p := &plan{index: &archive.Index{Partitions: make([]archive.Partition, 0, len(s.groups))}}
	var segments []segmentPlan
	for i, group := range s.groups {
		state := s.states[i]
		earlier, known := from.Partition(group)
		described, _ := s.view.PartitionOf(group)
		if state == nil {
			p.index.Partitions = append(p.index.Partitions, from.carryOver(described))
			continue
		}
		part := partitionOf(group, described.ID, state)
		part.Queues = s.queues[group]
		if s.view.Level().Has(schema.RestoredLosses) {
			part.Thinned = state.Thinned
		}
		if s.time.IsZero() && known && earlier.Generation == state.Generation {
			part.Queues = earlier.Queues // The cut may lack the partition, and then takes it from this index.
		}
		// The metadata is of the same instant, so a transaction that it has committed has all its batches in the backup.
		part.Transactional, part.Aborted = state.Transactions.Used(), state.Transactions.Unreadable(func(begun uint64) bool {
			t, ok := s.view.Unfinished(begun)
			return ok && t.Committed
		})
		if !known || earlier.Generation != state.Generation {
			earlier = &archive.Partition{}
		}
		for j, info := range state.Segments {
			segment := &part.Segments[j]
			stored := info.Upload.Exists() && from.nameUpload(segment, segmentIn(earlier, info), info, !s.time.IsZero())
			if !segment.InUpload() {
				segment.Extents = from.extentsOf(earlier, state, j)
			}
			if !stored {
				segments = append(segments, segmentPlan{group: group, id: described.ID, state: state, i: j, segment: segment})
			}
		}
		p.index.Partitions = append(p.index.Partitions, part)
	}
	needed := make(map[archive.Pack]uint64)
	for e := range p.index.Extents() {
		needed[e.Pack] += e.Length
	}
	for _, segment := range segments {
		var n uint64
		segment.ranges, n = segment.divide(withoutSmallEnd(segment.segment.Extents, packSize), func(pack archive.Pack) bool {
			return from.stored[pack] && !from.flawed[pack] && needed[pack]*sparsePack >= pack.Size
		})
		if n > 0 {
			p.segments, p.bytes = append(p.segments, segment), p.bytes+n
			if info := &segment.state.Segments[segment.i]; info.Sealed && !info.Upload.Exists() && hasLocalRetention(s.view, segment.group) {
				p.backlog += n
			}
		}
	}
	return p
}

// partitionOf describes a state, without extents.
func partitionOf(group uint64, id uint32, state *partition.Export) archive.Partition {
	p := archive.Partition{Group: group, ID: id, Generation: state.Generation, First: state.First, Next: state.Next, Time: state.Time}
	for _, o := range state.Offsets {
		p.Offsets = append(p.Offsets, archive.StoredOffset(o))
	}
	for _, s := range state.Segments {
		p.Segments = append(p.Segments, archive.Segment{Base: s.Base, Edition: s.Edition, Sealed: s.Sealed})
	}
	return p
}

// carryOver returns what the base has of a partition whose state is not known.
func (b base) carryOver(p *metadata.Partition) archive.Partition {
	nothing := archive.Partition{Group: p.Group, ID: p.ID, Partial: true}
	earlier, known := b.Partition(p.Group)
	if !known || earlier.Generation < p.PurgeGeneration {
		return nothing
	}
	for e := range earlier.Extents() {
		if !b.stored[e.Pack] {
			return nothing
		}
	}
	carried := *earlier
	carried.Partial, carried.Segments = true, slices.Clone(earlier.Segments)
	for i := range carried.Segments {
		if s := &carried.Segments[i]; s.Uploaded != nil && len(s.Extents) == 0 {
			s.Lost = !b.uploads.has(s.Uploaded.Upload)
		}
	}
	return carried
}

// segmentIn returns the segment of an earlier state that has the base and the edition of info, or nil.
func segmentIn(earlier *archive.Partition, info partition.SegmentInfo) *archive.Segment {
	at, ok := slices.BinarySearchFunc(earlier.Segments, info.Base, func(s archive.Segment, base uint64) int { return cmp.Compare(s.Base, base) })
	if !ok || earlier.Segments[at].Edition != info.Edition {
		return nil
	}
	return &earlier.Segments[at]
}

// extentsOf returns the extents of an earlier state of a partition that are a prefix of segment i.
func (b base) extentsOf(earlier *archive.Partition, state *partition.Export, i int) []archive.Extent {
	info := state.Segments[i]
	segment := segmentIn(earlier, info)
	if segment == nil {
		return nil
	}
	extents, end := segment.Extents, uint64(0)
	for n, e := range extents {
		if end+e.Bytes > info.Size {
			extents = extents[:n]
			break
		}
		end += e.Bytes
	}
	// The file may be evicted, and these extents the last copy of a lost upload. The time of the last batch identifies them too.
	if next, time := segment.End(); info.Upload.Exists() && end == info.Size && next == info.Last+1 && time == info.Time {
		return slices.Clone(extents)
	}
	if len(extents) > 0 && (!b.local || earlier.Partial) && !hasBatch(state, i, end, extents[len(extents)-1].Last) {
		return nil
	}
	return slices.Clone(extents)
}

// hasBatch reports whether a batch ends at a position of segment i. Its checksum covers its offset and its timestamp, so
// the batches before it are then the same too.
func hasBatch(state *partition.Export, i int, end uint64, want archive.BatchID) (found bool) {
	err := state.Read(i, end-want.Length, want.Base, end, func(b batch.Batch) error {
		found = archive.IDOf(b) == want
		return nil
	})
	return err == nil && found
}

// withoutSmallEnd leaves out the small extents at the end, if there are so many that they should become one. An extent ends
// with its pack, so those that are large for a pack would come out the same, and be uploaded again for ever.
func withoutSmallEnd(extents []archive.Extent, packSize int) []archive.Extent {
	small, limit := 0, uint64(min(smallExtent, packSize/4))
	for small < len(extents) && extents[len(extents)-1-small].Bytes < limit {
		small++
	}
	if small >= smallExtentsMax {
		return extents[:len(extents)-small]
	}
	return extents
}

// divide returns the ranges of the segment, given the extents with which it begins, and the bytes to upload.
func (s *segmentPlan) divide(extents []archive.Extent, usable func(archive.Pack) bool) (ranges []segmentRange, upload uint64) {
	size := s.state.Segments[s.i].Size
	pos, offset := uint64(0), s.segment.Base
	again := func(until uint64) {
		upload += until - pos
		if n := len(ranges); n > 0 && ranges[n-1].extent == nil {
			ranges[n-1].until = until
		} else {
			ranges = append(ranges, segmentRange{from: pos, until: until, offset: offset})
		}
	}
	for i := range extents {
		e := &extents[i]
		if usable(e.Pack) {
			ranges = append(ranges, segmentRange{extent: e})
		} else {
			again(pos + e.Bytes)
		}
		pos, offset = pos+e.Bytes, e.Next
	}
	if pos < size {
		again(size)
	}
	return ranges, upload
}
