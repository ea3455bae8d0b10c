package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/objstore"
)

// uploadCollector deletes the uploads that nothing can refer to again, and releases the loans that the cluster no longer needs
// (O9 to O11). An upload may be the only copy of its messages, so it is kept in any doubt.
//
// A partition comes to refer to an upload in two ways. It uploads a segment that it has, and so none that is gone. Or a restore
// adopts the upload from a backup. So once confirm has passed, the deletions may take any time.
type uploadCollector struct {
	collector
	store objstore.Store

	newest *metadata.View // in the newest backup
	// Each kept backup takes from these what it refers to.
	dead  []archive.UploadObject
	loans []archive.Loan
	// unknown has the groups of the newest backup that may refer to uploads of others which no kept backup names.
	unknown []uint64
}

// collectUploads must follow collect.
func (c collector) collectUploads(ctx context.Context, store objstore.Store) error {
	u := &uploadCollector{collector: c, store: store}
	if err := u.find(ctx); err != nil || u.isIdle() {
		return err
	}
	if len(u.unknown) > 0 {
		// Without a restore, a partition has in this series only the uploads that are named after it.
		if u.loans = nil; len(u.dead) > 0 && u.newest.Restore().Number > 0 {
			return fmt.Errorf("no cold data is deleted until a backup has %s, which a restore may have given some of it; "+
				"bring that partition back, or delete its topic", newSnapshot(u.newest).describe(u.unknown[0]))
		}
	}
	borrowed, err := u.confirm(ctx)
	if err != nil {
		return err
	}
	return cmp.Or(u.series.DeleteUploads(ctx, u.clock, u.dead), archive.Release(ctx, store, u.loans), borrowed)
}

func (u *uploadCollector) isIdle() bool { return len(u.dead)+len(u.loans) == 0 }

// find lists the loans before confirm reads the last restore, so it has none that a later restore has written.
func (u *uploadCollector) find(ctx context.Context) error {
	groups, err := u.series.UploadGroups(ctx)
	if err != nil || len(u.records.Kept) == 0 {
		return err
	}
	if u.loans, err = archive.LoansTo(ctx, u.store, u.series.ID()); err != nil || len(groups)+len(u.loans) == 0 {
		return err
	}
	newest := archive.Object(u.records.Kept[len(u.records.Kept)-1].Index)
	x, err := u.readIndex(ctx, newest)
	if err == nil {
		u.newest, err = viewIn(x)
	}
	if err != nil {
		return err
	}
	if !u.newest.Level().Has(schema.ColdTier) { // The backup is of an earlier release, and a power loss may have taken its drops back (O2).
		u.loans = nil
		return nil
	}
	issued := u.newest.GroupsIssued()
	if u.dead, err = u.series.ListUploads(ctx, u.clock, groups, func(name archive.SegmentName) bool { return isGone(name, x, issued) }); err != nil {
		return err
	}
	u.spare(x)
	for i := range x.Partitions {
		if p := &x.Partitions[i]; !p.HasState() {
			u.unknown = append(u.unknown, p.Group)
		}
	}
	for _, index := range u.indexes() {
		if index != newest && !u.isIdle() {
			if err := u.consult(ctx, index); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *uploadCollector) readIndex(ctx context.Context, index archive.Object) (*archive.Index, error) {
	x, err := u.series.ReadIndex(ctx, index)
	if archive.IsPermanent(err) {
		err = fmt.Errorf("no cold data is deleted until backup %d expires, because its index cannot be read; unpin it if it is pinned: %w", index.Number, err)
	}
	return x, err
}

func viewIn(x *archive.Index) (*metadata.View, error) {
	m, err := metadata.Decode(x.State, x.Clients)
	if err != nil {
		return nil, fmt.Errorf("read the metadata of a backup: %w", err)
	}
	return m.View(), nil
}

// isGone reports whether a backup shows that no partition will ever upload a segment again, or keep its own upload of it.
// issued is the highest group in the backup's metadata.
func isGone(name archive.SegmentName, x *archive.Index, issued uint64) bool {
	p, exists := x.Partition(name.Group)
	switch {
	case !exists:
		return name.Group <= issued
	case p.Partial: // It may have more segments than the index.
		return false
	case name.Generation != p.Generation:
		return name.Generation < p.Generation
	case name.Base >= p.Next:
		return false
	}
	after := sort.Search(len(p.Segments), func(i int) bool { return p.Segments[i].Base > name.Base })
	return after == 0 || p.Segments[after-1].Edition > name.Edition
}

// spare keeps what an index refers to.
func (u *uploadCollector) spare(x *archive.Index) {
	names, lenders := make(map[archive.SegmentName]bool), make(map[archive.SeriesID]bool)
	for _, s := range x.Uploads() {
		if id := archive.SeriesID(s.Uploaded.Upload.Series); id == u.series.ID() {
			names[archive.NameOf(s.Uploaded.Upload)] = true
		} else {
			lenders[id] = true
		}
	}
	u.dead = slices.DeleteFunc(u.dead, func(o archive.UploadObject) bool { return names[o.SegmentName] })
	u.loans = slices.DeleteFunc(u.loans, func(l archive.Loan) bool { return lenders[l.Lender] })
}

// consult spares what another index refers to. That may also account for an unknown partition, because a partition gains the
// uploads of others only during its restore.
func (u *uploadCollector) consult(ctx context.Context, index archive.Object) error {
	x, err := u.readIndex(ctx, index)
	if err != nil {
		return err
	}
	if u.spare(x); len(u.unknown) == 0 || x.Time == 0 {
		return nil
	}
	then, err := viewIn(x)
	if err != nil {
		return err
	}
	u.unknown = slices.DeleteFunc(u.unknown, func(group uint64) bool {
		if p, existed := x.Partition(group); existed {
			return p.HasState() && !then.IsRestoringGroup(group)
		}
		return noRestoreBetween(then, u.newest)
	})
	return nil
}

func noRestoreBetween(then, now *metadata.View) bool {
	r := then.Restore()
	return !r.Running() && r.Number == now.Restore().Number
}

// confirm keeps whatever a restore, of this cluster or another, may have adopted or may still adopt. Each restore announces
// itself, and then finds its manifest again. So either this sees the restore, or the restore has a backup that was spared.
// The log comes last, because this cluster may restore from a borrower that leaves meanwhile.
func (u *uploadCollector) confirm(ctx context.Context) (borrowed, _ error) {
	if err := u.confirmExpiry(ctx); err != nil {
		return nil, err
	}
	if _, err := checkOwners(ctx, u.series, u.records, u.fresh); err != nil {
		return nil, err
	}
	if err := u.series.CheckNoBorrower(ctx); err != nil && len(u.dead) > 0 {
		u.dead, borrowed = nil, fmt.Errorf("expired cold data stays in the store: %w", err)
	}
	now, err := u.fresh(ctx)
	if err != nil {
		return nil, err
	}
	if !noRestoreBetween(u.newest, now) || now.Backups().Series != u.records.Series {
		u.dead, u.loans = nil, nil
	}
	return borrowed, nil
}

// confirmExpiry returns an error unless the expired backups are gone. A deletion also succeeds in a directory without its mount.
func (u *uploadCollector) confirmExpiry(ctx context.Context) error {
	err := u.series.ConfirmAbsence(ctx, func() error {
		for _, kind := range []archive.Kind{archive.Manifests, archive.Indexes} {
			listed, err := u.listEnded(ctx, kind)
			if err != nil {
				return fmt.Errorf("list the %s: %v", kind, err)
			}
			if left := slices.DeleteFunc(listed, u.keeps(kind)); len(left) > 0 {
				return fmt.Errorf("no cold data is deleted while the store has the expired backup %d", left[0].Number)
			}
		}
		return objstore.ErrNotFound
	})
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}
