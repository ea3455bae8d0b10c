package archive

import (
	"context"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// DeleteSeries removes a series, and needs no key. The manifests go first, so that no listed backup lacks an object, and
// running it again continues it.
func DeleteSeries(ctx context.Context, c clock.Clock, store objstore.Store, id SeriesID) error {
	s := &Series{store: store, id: id}
	for _, kind := range []Kind{Manifests, Pins, Indexes, Packs, Owners, Places, keysDir} {
		dir := s.path(string(kind))
		entries, err := store.List(ctx, dir)
		if err != nil {
			return named(dir, err)
		}
		group, ctx := clock.NewGroup(ctx, c, readers)
		for _, e := range entries {
			if _, ours := parseObject(kind, e.Name); !e.Dir && (ours || kind == keysDir) {
				name := dir + "/" + e.Name
				group.Go(func() error { return named(name, store.Delete(ctx, name)) })
			}
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
	return named(s.path(markerName), store.Delete(ctx, s.path(markerName)))
}
