package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/internal/backend"
	"galgo/internal/backup/archive"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
)

// choice is a backup, or the two around a point in time. See metadata.RestoreSource.
type choice struct {
	from, earlier *archive.Manifest
	until         time.Time
}

// apply completes a source.
func (c choice) apply(s metadata.RestoreSource) metadata.RestoreSource {
	s.Series, s.Backup, s.Time = uint64(c.from.ID.Series), c.from.ID.Number, uint64(c.from.Time.UnixMicro())
	if !c.until.IsZero() {
		s.Until, s.Time = uint64(c.until.UnixMicro()), uint64(c.until.UnixMicro())
	}
	if c.earlier != nil {
		s.Earlier = c.earlier.ID.Number
	}
	return s
}

// read returns the contents of the backups. until is that of the source.
func (c choice) read(ctx context.Context, series *archive.Series, until uint64) (t timeline, err error) {
	t.until = until
	if t.from, err = ReadContents(ctx, series, c.from); err == nil && c.earlier != nil {
		t.earlier, err = ReadContents(ctx, series, c.earlier)
	}
	return t, err
}

// choose returns what a request may mean, best first. There are several only if it asks for a stream or topic and
// leaves the backup open, because the newest backups lack what has been deleted. own is the series of this cluster.
func choose(ctx context.Context, c clock.Clock, store objstore.Store, r *backend.RestoreRequest, own archive.SeriesID) ([]choice, error) {
	// A store with thousands of manifests takes longer to list than a request may last. The list explains any error.
	if id, err := archive.ParseID(r.Backup); err == nil && id.Series != 0 && r.At.IsZero() {
		if m, err := archive.ReadManifest(ctx, store, id); err == nil {
			return []choice{{from: &m}}, nil
		}
	}
	return chooseFromList(ctx, c, store, r, own)
}

func chooseFromList(ctx context.Context, c clock.Clock, store objstore.Store, r *backend.RestoreRequest, own archive.SeriesID) (choices []choice, _ error) {
	all, unreadable, err := archive.List(ctx, c, store)
	switch {
	case err != nil:
		return nil, err
	case len(unreadable) > 0 && (r.Backup == "" || !r.At.IsZero()):
		return nil, invalidf("%v has a manifest that cannot be read, and may be the right one: %v; choose a backup with --backup alone", store, unreadable[0])
	case len(all) == 0 && len(unreadable) == 0:
		return nil, notFoundf("%v has no backups; give the URL that was the cluster's store.url. A directory must be mounted on the servers", store)
	}
	matching, err := candidates(all, r)
	if err != nil {
		return nil, err
	}
	if len(matching) == 0 {
		return nil, notFoundf("%v has no readable backup %s; galgo backup list shows those that it has", store, r.Backup)
	}
	// A whole restore goes into an empty cluster, whose own backups are hardly what is wanted.
	if isOwn := func(m archive.Manifest) bool { return m.ID.Series == own }; r.Stream != "" && slices.ContainsFunc(matching, isOwn) {
		matching = inSeries(matching, own)
	}
	series := matching[0].ID.Series
	switch {
	case matching[len(matching)-1].ID.Series != series:
		return nil, invalidf("%v has the backups of several clusters; choose one with --backup: %s", store, describeSeries(matching))
	case r.At.IsZero() && (r.Backup != "" || r.Stream == ""):
		return []choice{{from: &matching[len(matching)-1]}}, nil
	}
	if all, err = withoutAbandoned(ctx, store, inSeries(all, series)); err != nil {
		return nil, err
	}
	if !r.At.IsZero() {
		return []choice{around(all, r.At)}, nil
	}
	for i := range slices.Backward(all) {
		choices = append(choices, choice{from: &all[i]})
	}
	return choices, nil
}

// withoutAbandoned leaves out the manifests of a series that arrived after their attempts had been given up and their
// objects deleted. That takes a later backup, so the newest stays, and a restore names what it lacks.
func withoutAbandoned(ctx context.Context, store objstore.Store, series []archive.Manifest) ([]archive.Manifest, error) {
	newest := series[len(series)-1].ID
	indexes, err := archive.ListObjects(ctx, store, newest.Series, archive.Indexes)
	stored := make(map[archive.Object]bool)
	for _, index := range indexes {
		stored[index.Object] = true
	}
	return slices.DeleteFunc(series, func(m archive.Manifest) bool { return m.ID != newest && !stored[m.IndexObject()] }), err
}

// candidates returns the backups from whose series a request may be served, in the order of all.
func candidates(all []archive.Manifest, r *backend.RestoreRequest) ([]archive.Manifest, error) {
	if r.Backup != "" {
		id, err := archive.ParseID(r.Backup)
		if err != nil {
			return nil, invalidf("%v", err)
		}
		return archive.Matching(all, id), nil
	}
	before := slices.DeleteFunc(slices.Clone(all), func(m archive.Manifest) bool { return m.Time.After(r.At) })
	if len(before) > 0 {
		return before, nil
	}
	return all, nil
}

func inSeries(all []archive.Manifest, series archive.SeriesID) []archive.Manifest {
	return slices.DeleteFunc(slices.Clone(all), func(m archive.Manifest) bool { return m.ID.Series != series })
}

// describeSeries names the newest backup of each of the latest series.
func describeSeries(all []archive.Manifest) string {
	const shownMax = 5
	var newest []string
	for i, m := range slices.Backward(all) {
		if len(newest) < shownMax && (i == len(all)-1 || m.ID.Series != all[i+1].ID.Series) {
			newest = append(newest, fmt.Sprintf("%v (cluster %q, %s, %d messages)", m.ID, m.Cluster, formatTime(m.Time), m.Messages))
		}
	}
	return strings.Join(newest, ", ")
}

// around returns the backups of a series on either side of a point in time. If none is later, it takes the last as it is.
func around(series []archive.Manifest, at time.Time) choice {
	later := len(series)
	for later > 0 && series[later-1].Time.After(at) {
		later--
	}
	switch {
	case later == 0:
		return choice{from: &series[0], until: at}
	case later == len(series) || series[later-1].Time.Equal(at):
		return choice{from: &series[later-1]}
	}
	return choice{from: &series[later], earlier: &series[later-1], until: at}
}
