package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/space"
	"galgo/internal/sys/clock"
)

// backlogPause is the time in which the primaries must shrink their backlog, or else the backup packs it.
const backlogPause = 10 * time.Second

// uploadSet says for each upload that an attempt has looked for why the store lacks it, or nil.
type uploadSet map[partition.Upload]error

func (s uploadSet) has(u partition.Upload) bool {
	problem, looked := s[u]
	return looked && problem == nil
}

// planFor looks for the uploads of a snapshot, and plans the rest (O13).
func (a *attempt) planFor(ctx context.Context, s *snapshot) (*plan, error) {
	wanted := slices.DeleteFunc(a.base.uploadsIn(s), func(info *partition.SegmentInfo) bool { return a.base.uploads.has(info.Upload) })
	if len(wanted) > 0 {
		a.borrow(ctx, wanted)
		if err := a.findUploads(ctx, slices.Clone(wanted)); err != nil {
			return nil, err
		}
		if err := a.shareLosses(ctx, wanted, !s.time.IsZero()); err != nil {
			return nil, err
		}
	}
	return newPlan(s, a.base, a.PackSize), nil
}

// uploadsIn returns the uploaded segments of a snapshot, with those that are carried over.
func (b base) uploadsIn(s *snapshot) (all []*partition.SegmentInfo) {
	for i, state := range s.states {
		if state != nil {
			for j := range state.Segments {
				if info := &state.Segments[j]; info.Upload.Exists() {
					all = append(all, info)
				}
			}
		} else if earlier, known := b.Partition(s.groups[i]); known {
			for _, segment := range earlier.Segments {
				if segment.Uploaded != nil {
					all = append(all, segment.Uploaded)
				}
			}
		}
	}
	return all
}

// borrow records the series in those whose uploads it refers to (O11). To fail the backup would protect nothing.
func (a *attempt) borrow(ctx context.Context, segments []*partition.SegmentInfo) {
	for _, lender := range archive.Lenders(segments, a.series.ID()) {
		err := archive.Loan{Lender: lender, Borrower: a.series.ID(), Random: a.Random()}.Ensure(ctx, a.Store)
		if err != nil && !errors.Is(err, objstore.ErrNotFound) && ctx.Err() == nil { // The backup reports a series that is missing.
			a.loanFailure = fmt.Sprintf("series %v may delete cold data that this cluster needs: %v. %s", lender, err, archive.LoanAdvice)
			a.Log.Error("cannot protect cold data in another series; the next backup tries again", "err", a.loanFailure)
		}
	}
}

func (a *attempt) findUploads(ctx context.Context, wanted []*partition.SegmentInfo) error {
	if a.base.uploads == nil {
		a.base.uploads, a.marked = make(uploadSet, len(wanted)), map[partition.Upload]bool{}
	}
	err := a.series.ConfirmAbsence(ctx, func() error {
		problems, marks, err := a.series.FindSuspects(ctx, a.Clock, wanted)
		if err != nil {
			return err
		}
		for i, info := range wanted {
			if a.base.uploads[info.Upload] = problems[i]; marks[i] != "" {
				a.marked[info.Upload] = true
			}
		}
		wanted = slices.DeleteFunc(wanted, func(info *partition.SegmentInfo) bool { return a.base.uploads.has(info.Upload) })
		if len(wanted) > 0 {
			return objstore.ErrNotFound
		}
		return nil
	})
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}

// nameUpload enters the upload of a segment into the index, and reports whether the backup needs nothing else of it. earlier
// is the segment in the base, or nil.
//
// A state from before the cut may be that of a replica which is far behind, and have an upload that is being deleted. A partial
// backup could carry that over, so such an index has only what its base has (B6).
func (b base) nameUpload(segment, earlier *archive.Segment, info partition.SegmentInfo, isCut bool) bool {
	stored := b.uploads.has(info.Upload)
	switch {
	case isCut:
		segment.Uploaded, segment.Lost = &info, !stored
	case stored && earlier != nil:
		segment.Uploaded = earlier.Uploaded
	}
	return stored
}

// planCurrent plans for the current states. It waits while the primaries shrink a large backlog, which the store would
// otherwise get twice.
func (a *attempt) planCurrent(ctx context.Context) (*snapshot, *plan, error) {
	for before := uint64(math.MaxUint64); ; {
		s, err := a.cutter.current(ctx, a.Metadata.View())
		if err != nil {
			return nil, nil, err
		}
		p, err := a.planFor(ctx, s)
		if err != nil || p.backlog <= packsAfterCut*uint64(a.PackSize) || p.backlog >= before {
			return s, p, err
		}
		if before = p.backlog; !clock.Sleep(ctx, a.Clock, backlogPause) {
			return nil, nil, context.Cause(ctx)
		}
	}
}

func hasLocalRetention(view *metadata.View, group uint64) bool {
	p, _ := view.PartitionOf(group)
	t, _ := view.TopicOf(p)
	return t.Options.Configs.Tiered()
}

// mayEvict reports whether the disk can be expected to make room by itself. Its free space then rises and falls all the time.
func (a *attempt) mayEvict() bool {
	return a.Holder.disk.Level() < space.Full && usesTier(a.Metadata.View())
}

func usesTier(view *metadata.View) bool {
	for p := range view.AllPartitions() {
		if hasLocalRetention(view, p.Group) {
			return true
		}
	}
	return false
}

// turnover returns the bytes of the uploads that only one of two indexes names. before may be nil.
func turnover(before, after *archive.Index) (bytes uint64) {
	sizes := make(map[partition.Upload]uint64)
	for _, x := range []*archive.Index{cmp.Or(before, &archive.Index{}), after} {
		for _, s := range x.Uploads() {
			sizes[s.Uploaded.Upload] ^= s.Uploaded.Size
		}
	}
	for _, size := range sizes { // order-free: it is a sum
		bytes += size
	}
	return bytes
}
