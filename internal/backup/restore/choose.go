package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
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

// shortlist is what a request may mean.
type shortlist struct {
	// choices has the best first. There are several only if the request asks for a stream or topic and leaves the backup
	// open, because the newest backups lack what has been deleted.
	choices []choice
	// others describes the other series of the store, unless the request has named its series.
	others string
	// skipped is the newest backup in this cluster's series that it has no record of, or nil.
	skipped *archive.Manifest
}

// othersHint returns the end of a refusal, which points to the other series.
func (l shortlist) othersHint() string {
	if l.others == "" {
		return ""
	}
	return ". The store also has other series, which --backup selects: " + l.others
}

// choose finds the backups for a request. records are those of this cluster.
func choose(ctx context.Context, c clock.Clock, store objstore.Store, r *adminapi.RestoreRequest, records metadata.Backups) (shortlist, error) {
	// A store with thousands of manifests takes longer to list than a request may last. The list explains any error.
	if id, err := archive.ParseID(r.Backup); err == nil && id.Series != 0 && r.At.IsZero() {
		if m, err := archive.ReadManifest(ctx, store, id); err == nil {
			return shortlist{choices: []choice{{from: &m}}}, nil
		}
	}
	return chooseFromList(ctx, c, store, r, records)
}

func chooseFromList(ctx context.Context, c clock.Clock, store objstore.Store, r *adminapi.RestoreRequest, records metadata.Backups) (l shortlist, _ error) {
	all, unreadable, err := archive.List(ctx, c, store)
	switch {
	case err != nil:
		return l, err
	case len(unreadable) > 0 && (r.Backup == "" || !r.At.IsZero()):
		return l, invalidf("%v has a manifest that cannot be read, and may be the right one: %v; choose a backup with --backup alone", store, unreadable[0])
	case len(all) == 0 && len(unreadable) == 0:
		return l, notFoundf("%v. A directory must be mounted on the servers", archive.NoBackups(store))
	}
	own := archive.SeriesID(records.Series)
	if r.Backup == "" {
		if all, l.skipped = withoutForeign(all, records); len(all) == 0 {
			return l, refuseForeign(l.skipped)
		}
	}
	matching, err := candidates(all, r)
	if err != nil {
		return l, err
	}
	if len(matching) == 0 {
		return l, notFoundf("%v has no readable backup %s; galgo backup list shows those that it has", store, r.Backup)
	}
	// A whole restore goes into an empty cluster, whose own backups are hardly what is wanted.
	if isOwn := func(m archive.Manifest) bool { return m.ID.Series == own }; r.Stream != "" && slices.ContainsFunc(matching, isOwn) {
		matching = inSeries(matching, own)
	}
	series := matching[0].ID.Series
	if matching[len(matching)-1].ID.Series != series {
		return l, invalidf("%v has the backups of several clusters; choose one with --backup: %s", store, archive.DescribeSeries(matching, 0))
	}
	// A cluster that has left a series may have left it to a copy. One that has never had a series can only mean another's.
	if series != own && records.Last > 0 && r.Backup == "" && r.URL == "" && r.Stream != "" {
		return l, refuseForeign(&matching[len(matching)-1])
	}
	if id, _ := archive.ParseID(r.Backup); id.Series == 0 {
		l.others = archive.DescribeSeries(all, series)
	}
	if r.At.IsZero() && (r.Backup != "" || r.Stream == "") {
		l.choices = []choice{{from: &matching[len(matching)-1]}}
		return l, nil
	}
	if all, err = withoutAbandoned(ctx, store, inSeries(all, series)); err != nil {
		return l, err
	}
	switch newest := &all[len(all)-1]; {
	case r.At.IsZero():
		for i := range slices.Backward(all) {
			l.choices = append(l.choices, choice{from: &all[i]})
		}
	case r.At.After(newest.Time):
		return l, invalidf("%s%s", explainTooLate(newest, r.At, own), l.othersHint())
	default:
		l.choices = []choice{around(all, r.At)}
	}
	return l, nil
}

// withoutForeign leaves out the backups that a copy of this cluster may have added to its series, and returns the newest of them.
// A cluster makes no backup after that of a copy, so those before its newest are its own.
func withoutForeign(all []archive.Manifest, records metadata.Backups) (rest []archive.Manifest, skipped *archive.Manifest) {
	for _, m := range all {
		switch i, kept := records.Find(m.ID.Number); {
		case uint64(m.ID.Series) != records.Series, !kept && i < len(records.Kept), kept && records.Kept[i].Index.Random == m.Index:
			rest = append(rest, m)
		default:
			skipped = &m
		}
	}
	return rest, skipped
}

func refuseForeign(m *archive.Manifest) error {
	return invalidf("this cluster has no record of backup %s, so a copy of it or another cluster may have made that; to restore it all the same, add --backup %v", m.Describe(), m.ID)
}

// explainTooLate refuses a point in time after the newest backup of a series, which lacks the messages in between.
func explainTooLate(newest *archive.Manifest, at time.Time, own archive.SeriesID) string {
	text := fmt.Sprintf("no backup reaches %s: the newest of its series is of %s, %v earlier. ", formatTime(at), formatTime(newest.Time), max(at.Sub(newest.Time).Round(time.Second), time.Second))
	if newest.ID.Series == own {
		text += "If that time has passed, run galgo backup create, and try again. "
	}
	return text + fmt.Sprintf("With --backup %v and without --at you get that backup as it is", newest.ID)
}

// withoutAbandoned leaves out the manifests of a series that arrived after their attempts had been given up and their
// objects deleted. That takes a later backup, so the newest stays, and a restore names what it lacks.
func withoutAbandoned(ctx context.Context, store objstore.Store, series []archive.Manifest) ([]archive.Manifest, error) {
	newest := series[len(series)-1].ID
	indexes, err := archive.ListObjects(ctx, store, newest.Series, archive.Indexes)
	if err == nil && len(indexes) == 0 {
		err = notFoundf("%v has no index of series %v; %s", store, newest.Series, archive.MountAdvice)
	}
	stored := make(map[archive.Object]bool)
	for _, index := range indexes {
		stored[index.Object] = true
	}
	return slices.DeleteFunc(series, func(m archive.Manifest) bool { return m.ID != newest && !stored[m.IndexObject()] }), err
}

// candidates returns the backups from whose series a request may be served, in the order of all.
func candidates(all []archive.Manifest, r *adminapi.RestoreRequest) ([]archive.Manifest, error) {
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

// around returns the backups of a series on either side of a point in time. The last must not be before it.
func around(series []archive.Manifest, at time.Time) choice {
	later := len(series)
	for later > 0 && series[later-1].Time.After(at) {
		later--
	}
	switch {
	case later == 0:
		return choice{from: &series[0], until: at}
	case series[later-1].Time.Equal(at):
		return choice{from: &series[later-1]}
	}
	return choice{from: &series[later], earlier: &series[later-1], until: at}
}
