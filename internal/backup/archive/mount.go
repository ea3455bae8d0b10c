package archive

import (
	"context"
	"errors"

	"galgo/internal/storage/objstore"
)

// mountedName is an empty object beside the series. It is in the store, so that it says nothing about another directory.
const mountedName = "MOUNTED"

// ConfirmMount records the word of the operator that this is the store, whichever series it lacks.
func ConfirmMount(ctx context.Context, store objstore.Store) error {
	return named(mountedName, store.Put(ctx, mountedName, nil))
}

// IsMounted reports whether a store has that word, or a series that proves it. It needs no key.
func IsMounted(ctx context.Context, store objstore.Store, proves func(SeriesID) bool) (bool, error) {
	top, err := store.List(ctx, "")
	if err != nil {
		return false, err
	}
	for _, e := range top {
		if e.Name == mountedName {
			return true, nil
		}
		if id, ok := ParseSeriesID(e.Name); ok && e.Dir && proves(id) {
			// A write that was under way when the mount went has left a directory, but no marker.
			switch err := (&Series{store: store, id: id}).CheckMarker(ctx); {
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
