package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// ErrColdData means that a series has uploads, or borrows any.
var ErrColdData = errors.New("has or borrows cold data")

// CheckDeletion returns ErrBorrowed if a series has a borrower, and ErrColdData unless withCold allows that. It needs no key.
func CheckDeletion(ctx context.Context, store objstore.Store, id SeriesID, withCold bool) error {
	if err := CheckNoBorrower(ctx, store, id); err != nil || withCold {
		return err
	}
	s := &Series{store: store, id: id}
	refusal := fmt.Errorf("series %v %w, of which a cluster may have no other copy; if no cluster needs it, add --with-cold-data", id, ErrColdData)
	return s.confirmNone(ctx, refusal, func() (int, error) {
		groups, err := s.UploadGroups(ctx)
		if err != nil {
			return 0, err
		}
		loans, err := LoansTo(ctx, store, id)
		return len(groups) + len(loans), err
	})
}

// confirmNone returns refusal unless count finds nothing in a store that is mounted.
func (s *Series) confirmNone(ctx context.Context, refusal error, count func() (int, error)) error {
	return unlessNotFound(confirmAbsenceIn(ctx, s.store, func() error {
		switch n, err := count(); {
		case err != nil:
			return fmt.Errorf("list series %v: %v", s.id, err)
		case n > 0:
			return refusal
		}
		return objstore.ErrNotFound
	}))
}

// DeleteSeries removes a series that passes CheckDeletion. The manifests go first, so that no listed backup lacks an object, and
// running it again continues it.
func DeleteSeries(ctx context.Context, c clock.Clock, store objstore.Store, id SeriesID, withCold bool) error {
	s := &Series{store: store, id: id}
	err := CheckDeletion(ctx, store, id, withCold)
	if err == nil {
		err = s.deleteBackups(ctx, c)
	}
	if err == nil { // A restore may have found its backup just before that was deleted.
		err = CheckDeletion(ctx, store, id, withCold)
	}
	if err == nil && withCold {
		err = s.deleteColdData(ctx, c)
	}
	if err != nil {
		return err
	}
	for _, kind := range []Kind{Pins, Packs, Owners, Places, keysDir} {
		if err := s.deleteAll(ctx, c, kind); err != nil {
			return err
		}
	}
	return named(s.path(markerName), store.Delete(ctx, s.path(markerName)))
}

// deleteBackups returns nil once no restore can find a backup. A deletion also succeeds in a directory without its mount.
func (s *Series) deleteBackups(ctx context.Context, c clock.Clock) error {
	for _, kind := range []Kind{Manifests, Indexes} {
		if err := s.deleteAll(ctx, c, kind); err != nil {
			return err
		}
		err := s.confirmNone(ctx, fmt.Errorf("the store still lists %s after their deletion", kind), func() (int, error) {
			left, err := s.List(ctx, kind)
			return len(left), err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Series) deleteColdData(ctx context.Context, c clock.Clock) error {
	groups, err := s.UploadGroups(ctx)
	if err != nil {
		return err
	}
	objects, err := s.ListUploads(ctx, c, groups, func(SegmentName) bool { return true })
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
		if _, ours := parseObject(kind, strings.TrimSuffix(e.Name, suspectSuffix)); !e.Dir && (ours || kind == keysDir) {
			name := dir + "/" + e.Name
			group.Go(func() error { return named(name, s.store.Delete(ctx, name)) })
		}
	}
	return group.Wait()
}
