package restore

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/partition"
)

// Source is a partition in a backup.
type Source struct {
	Series    *archive.Series
	Partition *archive.Partition
}

// Task says what to import into a new partition, which must have the number that it had in its topic. Every node must
// derive the same tasks, because a new primary continues the work of the old one.
//
// For a point in time, the partition gets all of Earlier, and then the batches of From up to Until. It ends sooner, at
// the first message that a purge, retention or compaction had removed before From was taken. So it never skips a
// message that it had at that time. A partition with transactions gets only Earlier, because a transaction could be cut
// at any later message. Without Earlier it gets what From has up to Until, and no stored offsets.
type Task struct {
	Group uint64 // of the new partition
	Name  string // of the new partition, for messages
	// From is the partition in the backup. For a point in time it is the one in the first backup after that time, and
	// Earlier the one in the last backup before it. Either is nil if its backup lacks the partition, but not both.
	From, Earlier *Source
	Until         uint64   // the point in time in µs, or 0 for all of From
	Queues        []uint32 // the ids of the queues that are restored

	adopter *adopter // nil if all uploads are imported
	// ownSeries is Options.OwnSeries if the partition needs evictions to make room.
	ownSeries func(context.Context) (archive.SeriesID, error)
}

// isTransactional reports whether the partition has had transactions in either backup.
func (t *Task) isTransactional() bool {
	return t.From != nil && t.From.Partition.Transactional || t.Earlier != nil && t.Earlier.Partition.Transactional
}

// Committed returns the partition from whose backup the offsets of consumers must be taken, or nil if there are none to
// restore. The new partition has its first offset and all its messages. So a commit that belongs to its Generation and
// is at most its Next is never ahead of the restored messages.
func (t *Task) Committed() *archive.Partition {
	switch {
	case t.Earlier != nil:
		return t.Earlier.Partition
	case t.Until == 0:
		return t.From.Partition
	}
	return nil
}

// start returns the source with which the partition begins.
func (t *Task) start() *Source { return cmp.Or(t.Earlier, t.From) }

// taskExtent is an extent that a task reads, a whole upload, a piece of one, or the gap for a lost one.
type taskExtent struct {
	*archive.Extent
	source  *Source
	segment *archive.Segment
	piece   *archive.Piece
}

func (e taskExtent) isUpload() bool { return e.segment.InUpload() && e.piece == nil }

// pieces divides an upload, and leaves out what ends before an offset.
func (e taskExtent) pieces(ctx context.Context, from uint64) (all []taskExtent, _ error) {
	pieces, err := e.source.Series.Pieces(ctx, e.segment.Uploaded)
	for i := range pieces {
		if p := &pieces[i]; p.Next > from {
			all = append(all, taskExtent{&p.Extent, e.source, e.segment, p})
		}
	}
	return all, err
}

// read returns the blocks of all but a whole upload.
func (e taskExtent) read(ctx context.Context) ([][]byte, error) {
	if e.isGap() {
		return [][]byte{e.gapBatches()}, nil
	}
	if e.piece != nil {
		return e.piece.Read(ctx, e.source.Partition)
	}
	return e.source.Series.ReadExtent(ctx, e.source.Partition, e.Extent)
}

// extentsOf describes an upload as one extent, which has no pack and no length. A gap has no bytes either, and begins no
// earlier than from, because another node or backup may have had a part of its messages.
func extentsOf(s *archive.Segment, from uint64) []archive.Extent {
	if u := s.Uploaded; s.InUpload() {
		return []archive.Extent{{Bytes: u.Size, First: u.Base, Next: u.Last + 1, Last: archive.BatchID{Time: u.Time}}}
	}
	if next, _ := s.End(); s.Lost && next <= s.Uploaded.Last {
		return append(slices.Clip(s.Extents), archive.Extent{First: max(next, from), Next: s.Uploaded.Last + 1, Last: archive.BatchID{Time: s.Uploaded.Time}})
	}
	return s.Extents
}

// extents yields the extents that the task may need from an offset on. Only their batches show where exactly it ends.
func (t *Task) extents(from uint64) iter.Seq[taskExtent] {
	return func(yield func(taskExtent) bool) {
		from := max(from, t.start().Partition.First)
		for _, source := range [...]*Source{t.Earlier, t.From} {
			if source == nil || source.Partition.Generation != t.start().Partition.Generation || source != t.start() && t.isTransactional() {
				continue
			}
			for i := range source.Partition.Segments {
				s := &source.Partition.Segments[i]
				extents := extentsOf(s, from)
				for j := range extents {
					e := taskExtent{&extents[j], source, s, nil}
					if e.Next <= from {
						continue
					}
					if e.First > from || !yield(e) || t.isLate(source, e.Last.Time) {
						return
					}
					from = e.Next
				}
			}
		}
	}
}

// isLate reports whether a batch of a source is newer than the point in time. Earlier is never cut, even if a clock has
// stamped it later than that: the offsets of its consumers would be ahead of the messages.
func (t *Task) isLate(source *Source, time uint64) bool {
	return source != t.Earlier && t.Until > 0 && time > t.Until
}

// bytes returns about how many bytes of batches the task imports.
func (t *Task) bytes() (n uint64) {
	for e := range t.extents(0) {
		n += e.Bytes
	}
	return n
}

// last returns the request that ends the import of a partition whose batches end at after, which is 0 if it has none.
func (t *Task) last(after uint64) partition.ImportRequest {
	first := t.start().Partition.First
	end := &partition.ImportEnd{First: first, Next: max(after, first)}
	end.Thinned = min(t.start().Partition.Thinned, end.Next) // An earlier backup still has what a later one lacks.
	if p := t.Committed(); p != nil {
		end.Time = p.Time
		if end.Aborted = slices.Clone(p.Aborted.Within(0, end.Next)); len(end.Aborted) > 0 { // A partial partition may end within a range.
			last := &end.Aborted[len(end.Aborted)-1]
			last.To = min(last.To, end.Next)
		}
		for _, o := range p.Offsets {
			if o.Offset < end.Next || o.Kind == galgo.ConsumerExternal {
				end.Offsets = append(end.Offsets, partition.StoreOffset{Kind: o.Kind, Key: o.Key, Offset: o.Offset})
			}
		}
		slices.SortFunc(end.Offsets, func(a, b partition.StoreOffset) int {
			return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
		})
	}
	if from := t.lostFrom(after); from < after { // Readers would wait for a message behind the gap.
		end.Aborted = end.Aborted.Union(partition.Ranges{{From: from, To: after}})
	}
	req := partition.ImportRequest{Group: t.Group, After: after, End: end}
	for e := range t.extents(max(after, 1) - 1) {
		next, _ := e.segment.RestoredEnd()
		req.Seal = e.segment.Sealed && next == after
		break
	}
	return req
}
