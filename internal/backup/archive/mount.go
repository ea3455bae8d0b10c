package archive

import (
	"context"
	"errors"
	"slices"

	"galgo/internal/storage/objstore"
)

// mountedName is an empty object beside the series. It is in the store, so that it says nothing about another directory.
const mountedName = "MOUNTED"

// ConfirmMount records the word of the operator that this is the store, whichever series it lacks.
func ConfirmMount(ctx context.Context, store objstore.Store) error {
	return named(mountedName, store.Put(ctx, mountedName, nil))
}

// IsMounted reports whether a store has that word, or one of some series. Without any, every series with an owner will do.
// It needs no key.
func IsMounted(ctx context.Context, store objstore.Store, series []SeriesID) (bool, error) {
	top, err := store.List(ctx, "")
	if err != nil {
		return false, err
	}
	for _, e := range top {
		if e.Name == mountedName {
			return true, nil
		}
		if id, ok := ParseSeriesID(e.Name); ok && e.Dir && (len(series) == 0 || slices.Contains(series, id)) {
			s := Series{store: store, id: id}
			err := s.CheckMarker(ctx) // A write that was under way when the mount went leaves a directory without one.
			if err == nil && len(series) == 0 {
				err = s.findOwner(ctx)
			}
			switch {
			case errors.Is(err, objstore.ErrNotFound):
			case err == nil, IsPermanent(err), errors.Is(err, objstore.ErrRefused):
				return true, nil
			default:
				return false, err
			}
		}
	}
	return false, nil
}

// findOwner returns objstore.ErrNotFound for a series without one, as an attempt leaves it that was refused while the mount was away.
func (s *Series) findOwner(ctx context.Context) error {
	owners, err := s.List(ctx, Owners)
	if err == nil && len(owners) == 0 {
		return objstore.ErrNotFound
	}
	return err
}
