package archive

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// manifestReaders is the number of concurrent requests of List. Manifests are small, so only the latency counts.
const manifestReaders = 16

// Reach makes one request to a store that does not retry, so that a wrong address is reported at once.
func Reach(ctx context.Context, store objstore.Store) error {
	if _, err := store.List(ctx, ""); err != nil {
		return fmt.Errorf("%v: %w; galgo store check tells what is wrong with a store", store, err)
	}
	return nil
}

// NoBackups returns the error for a store in which List finds nothing.
func NoBackups(store objstore.Store) error {
	parent, last := path.Split(strings.TrimSuffix(store.String(), "/"))
	if _, ok := ParseSeriesID(last); ok {
		return fmt.Errorf("%v has no backups, and is named like the directory of one series; give the URL above it, %s", store, strings.TrimSuffix(parent, "/"))
	}
	return fmt.Errorf("%v has no backups; give the URL that is the store.url of the cluster that made them", store)
}

// List returns the backups of all series in a store, oldest first. unreadable has an error for each manifest that is
// corrupt or of a later format. It needs no key.
func List(ctx context.Context, c clock.Clock, store objstore.Store) (all []Manifest, unreadable []error, err error) {
	ids, err := listIDs(ctx, store)
	if err != nil {
		return nil, nil, err
	}
	manifests, errs := make([]Manifest, len(ids)), make([]error, len(ids))
	group, ctx := clock.NewGroup(ctx, c, manifestReaders)
	for i, id := range ids {
		group.Go(func() error {
			errs[i] = confirmAbsenceIn(ctx, store, func() (err error) {
				manifests[i], err = ReadManifest(ctx, store, id)
				return err
			})
			if IsPermanent(errs[i]) {
				return nil
			}
			return errs[i]
		})
	}
	if err := group.Wait(); err != nil {
		return nil, nil, err
	}
	for i, err := range errs {
		if err == nil {
			all = append(all, manifests[i])
		} else if !errors.Is(err, objstore.ErrNotFound) { // That one has just expired.
			unreadable = append(unreadable, err)
		}
	}
	sortBackups(all)
	return all, unreadable, nil
}

// DescribeSeries names the newest backup of each of the latest series but one, which may be 0. all is in the order of List.
func DescribeSeries(all []Manifest, except SeriesID) string {
	const shownMax = 5
	var newest []string
	for i, m := range slices.Backward(all) {
		if len(newest) < shownMax && m.ID.Series != except && (i == len(all)-1 || m.ID.Series != all[i+1].ID.Series) {
			newest = append(newest, m.Describe())
		}
	}
	return strings.Join(newest, ", ")
}

func listIDs(ctx context.Context, store objstore.Store) (ids []ID, _ error) {
	top, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, entry := range top {
		series, ok := ParseSeriesID(entry.Name)
		if !ok || !entry.Dir {
			continue
		}
		err := confirmAbsenceIn(ctx, store, func() error {
			manifests, err := ListObjects(ctx, store, series, Manifests)
			if err == nil && len(manifests) == 0 {
				return objstore.ErrNotFound
			}
			for _, o := range manifests {
				ids = append(ids, ID{series, o.Number})
			}
			return err
		})
		if err != nil && !errors.Is(err, objstore.ErrNotFound) {
			return nil, err
		}
	}
	return ids, nil
}

// confirmAbsenceIn is like Series.ConfirmAbsence, but needs no marker, which a series lacks while it is copied or deleted.
func confirmAbsenceIn(ctx context.Context, store objstore.Store, read func() error) error {
	return confirmAbsence(read, func() error {
		top, err := store.List(ctx, "")
		if err == nil && len(top) == 0 {
			return fmt.Errorf("%v has become empty; %s", store, MountAdvice)
		}
		return err
	})
}
