package archive

import (
	"context"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// HasColdData reports whether a series has uploads, or borrows any. It needs no key.
func HasColdData(ctx context.Context, store objstore.Store, id SeriesID) (bool, error) {
	groups, err := (&Series{store: store, id: id}).UploadGroups(ctx)
	if err != nil || len(groups) > 0 {
		return len(groups) > 0, err
	}
	loans, err := LoansTo(ctx, store, id)
	return len(loans) > 0, err
}

// DeleteSeries removes a series that has no borrower, and needs no key. The manifests go first, so that no listed backup lacks an
// object, and running it again continues it.
func DeleteSeries(ctx context.Context, c clock.Clock, store objstore.Store, id SeriesID) error {
	s := &Series{store: store, id: id}
	if err := CheckNoBorrower(ctx, store, id); err != nil {
		return err
	}
	if err := s.deleteAll(ctx, c, Manifests); err != nil {
		return err
	}
	if err := s.deleteColdData(ctx, c); err != nil {
		return err
	}
	for _, kind := range []Kind{Pins, Indexes, Packs, Owners, Places, keysDir} {
		if err := s.deleteAll(ctx, c, kind); err != nil {
			return err
		}
	}
	return named(s.path(markerName), store.Delete(ctx, s.path(markerName)))
}

// deleteColdData looks for borrowers again, because a restore may have found its manifest just before that was deleted.
func (s *Series) deleteColdData(ctx context.Context, c clock.Clock) error {
	groups, err := s.UploadGroups(ctx)
	if err != nil {
		return err
	}
	objects, err := s.ListUploads(ctx, c, groups, func(SegmentName) bool { return true })
	if err == nil && len(objects) > 0 {
		err = CheckNoBorrower(ctx, s.store, s.id)
	}
	if err != nil {
		return err
	}
	if err := s.DeleteUploads(ctx, c, objects); err != nil {
		return err
	}
	loans, err := LoansTo(ctx, s.store, s.id)
	if err != nil {
		return err
	}
	return Release(ctx, s.store, loans)
}

func (s *Series) deleteAll(ctx context.Context, c clock.Clock, kind Kind) error {
	dir := s.path(string(kind))
	entries, err := s.store.List(ctx, dir)
	if err != nil {
		return named(dir, err)
	}
	group, ctx := clock.NewGroup(ctx, c, readers)
	for _, e := range entries {
		if _, ours := parseObject(kind, e.Name); !e.Dir && (ours || kind == keysDir) {
			name := dir + "/" + e.Name
			group.Go(func() error { return named(name, s.store.Delete(ctx, name)) })
		}
	}
	return group.Wait()
}
