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
			switch err := (&Series{store: store, id: id}).checkUse(ctx, len(series) == 0); {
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

// checkUse returns objstore.ErrNotFound for what was written while the mount was away. A write that was under way leaves a
// directory without a marker, and an attempt that was then refused leaves a marker without an owner.
func (s *Series) checkUse(ctx context.Context, needsOwner bool) error {
	if err := s.CheckMarker(ctx); err != nil || !needsOwner {
		return err
	}
	owners, err := s.List(ctx, Owners)
	if err == nil && len(owners) == 0 {
		return objstore.ErrNotFound
	}
	return err
}
