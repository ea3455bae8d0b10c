package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// listers is the number of concurrent requests that list or delete uploads.
const listers = 8

// UploadAdvice tells an operator what to do about an upload that is missing or corrupt.
const UploadAdvice = "The cluster and all its backups share that object: put it back from a copy or from the store's older versions. " +
	"Otherwise backups are complete again once galgo partition skip-lost or retention has removed that segment, " +
	"and galgo restore --allow-partial brings back the other segments; move a corrupt object out of the store first"

// SegmentName identifies the segment after which the objects of an upload are named.
type SegmentName struct{ Group, Generation, Base, Edition uint64 }

// NameOf returns the segment after which an upload is named.
func NameOf(u partition.Upload) SegmentName {
	return SegmentName{u.Group, u.Generation, u.Base, u.Edition}
}

// UploadObject is a map, a piece or a mark in a listing.
type UploadObject struct {
	SegmentName
	Size uint64
	file string
}

// uploadFile matches only the names that galgo gives, so that the files of others are never taken for garbage.
var uploadFile = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(0|[1-9]\d*)-(\d{20})-(0|[1-9]\d*)-[0-9a-f]{32}\.(?:map|suspect|0|[1-9]\d*)$`)
})

func parseUploadFile(group uint64, file string) (name SegmentName, ok bool) {
	parts := uploadFile().FindStringSubmatch(file)
	if parts == nil {
		return name, false
	}
	name.Group = group
	for i, field := range []*uint64{&name.Generation, &name.Base, &name.Edition} {
		var err error
		if *field, err = strconv.ParseUint(parts[i+1], 10, 64); err != nil {
			return name, false
		}
	}
	return name, true
}

// UploadGroups returns the groups that have a directory of uploads.
func (s *Series) UploadGroups(ctx context.Context) (groups []uint64, _ error) {
	entries, err := s.store.List(ctx, s.path(uploadsDir))
	for _, e := range entries {
		if group, _ := strconv.ParseUint(e.Name, 10, 64); e.Dir && strconv.FormatUint(group, 10) == e.Name {
			groups = append(groups, group)
		}
	}
	return groups, named(s.path(uploadsDir), err)
}

// ListUploads returns the objects of some groups whose segments match, also those of unfinished uploads. It calls matches
// concurrently.
func (s *Series) ListUploads(ctx context.Context, c clock.Clock, groups []uint64, matches func(SegmentName) bool) ([]UploadObject, error) {
	found := make([][]UploadObject, len(groups))
	lists, ctx := clock.NewGroup(ctx, c, listers)
	for i, group := range groups {
		lists.Go(func() error {
			entries, err := s.store.List(ctx, s.uploadDir(group))
			for _, e := range entries {
				if name, ok := parseUploadFile(group, e.Name); ok && !e.Dir && matches(name) {
					found[i] = append(found[i], UploadObject{name, uint64(e.Size), e.Name})
				}
			}
			return named(s.uploadDir(group), err)
		})
	}
	err := lists.Wait()
	return slices.Concat(found...), err
}

// DeleteUploads removes objects that ListUploads has returned.
func (s *Series) DeleteUploads(ctx context.Context, c clock.Clock, objects []UploadObject) error {
	deletions, ctx := clock.NewGroup(ctx, c, listers)
	for _, o := range objects {
		name := s.uploadDir(o.Group) + "/" + o.file
		deletions.Go(func() error { return named(name, s.store.Delete(ctx, name)) })
	}
	return deletions.Wait()
}

// Sibling returns the series of the same store that has an id, which may be s. Its absence is an objstore.ErrNotFound,
// which the marker of s can confirm.
func (s *Series) Sibling(ctx context.Context, id SeriesID) (*Series, error) {
	if id == s.id {
		return s, nil
	}
	sibling, err := s.siblings.Series(ctx, id)
	if errors.Is(err, ErrNoSeries) {
		err = fmt.Errorf("%v/%s: %w, and series %v has cold data in that series", id, markerName, objstore.ErrNotFound, s.id)
	}
	return sibling, err
}

// in returns the series as its copy in another store.
func (s *Series) in(store objstore.Store) *Series {
	return &Series{store: store, id: s.id, key: s.key, secret: s.secret}
}

// FindUploads returns for each segment nil, or why the listing of its upload shows that it cannot be read. The uploads may
// be in any series of the store.
func (s *Series) FindUploads(ctx context.Context, c clock.Clock, segments []*partition.SegmentInfo) (problems []error, _ error) {
	problems, _, err := s.FindSuspects(ctx, c, segments)
	return problems, err
}

// FindSuspects is FindUploads, and also returns for each segment the name of the mark that makes its upload suspect, or "".
func (s *Series) FindSuspects(ctx context.Context, c clock.Clock, segments []*partition.SegmentInfo) (problems []error, marks []string, err error) {
	return s.findUploadsIn(ctx, c, s.store, segments)
}

func (s *Series) findUploadsIn(ctx context.Context, c clock.Clock, store objstore.Store, segments []*partition.SegmentInfo) (problems []error, marks []string, _ error) {
	problems, marks = make([]error, len(segments)), make([]string, len(segments))
	byDir := make(map[[2]uint64][]int)
	for i, segment := range segments {
		dir := [2]uint64{segment.Upload.Series, segment.Upload.Group}
		byDir[dir] = append(byDir[dir], i)
	}
	lists, ctx := clock.NewGroup(ctx, c, listers)
	for _, dir := range slices.SortedFunc(maps.Keys(byDir), func(a, b [2]uint64) int { return slices.Compare(a[:], b[:]) }) {
		lists.Go(func() error {
			series, err := s.Sibling(ctx, SeriesID(dir[0]))
			var entries []objstore.Entry
			if err == nil {
				entries, err = store.List(ctx, series.uploadDir(dir[1]))
				err = named(series.uploadDir(dir[1]), err)
			}
			if series != s && (IsPermanent(err) || errors.Is(err, objstore.ErrRefused)) { // Permissions may differ by series.
				for _, i := range byDir[dir] {
					problems[i] = err
				}
				return nil
			} else if err != nil {
				return err
			}
			listed := make(map[string]objstore.Entry, len(entries))
			for _, e := range entries {
				listed[e.Name] = e
			}
			for _, i := range byDir[dir] {
				stem := series.uploadStem(segments[i].Upload)
				problems[i] = series.checkListed(segments[i], stem, listed)
				if mark, ok := listed[stem+suspectSuffix]; ok {
					marks[i] = series.uploadDir(dir[1]) + "/" + mark.Name
				}
			}
			return nil
		})
	}
	return problems, marks, lists.Wait()
}

// checkListed needs no map, because its size gives the number of blocks, and so the size of all pieces.
func (s *Series) checkListed(segment *partition.SegmentInfo, stem string, listed map[string]objstore.Entry) error {
	u := segment.Upload
	stem += "."
	sizeOf := func(suffix string) (uint64, error) {
		e, ok := listed[stem+suffix]
		switch {
		case !ok || e.Dir:
			return 0, named(s.uploadDir(u.Group)+"/"+stem+suffix, objstore.ErrNotFound)
		case e.Tier == objstore.Archived:
			return 0, named(s.uploadDir(u.Group)+"/"+stem+suffix, objstore.ErrArchived)
		}
		return uint64(e.Size), nil
	}
	mapSize, err := sizeOf("map")
	var total, size uint64
	for n := uint32(0); err == nil && n < u.Pieces; n++ {
		size, err = sizeOf(strconv.FormatUint(uint64(n), 10))
		total += size
	}
	overhead := s.blockOverhead()
	entries := mapSize - overhead - mapHeaderSize
	if err == nil && (entries > mapSize || entries%mapEntrySize != 0 || total != segment.Size+entries/mapEntrySize*overhead) {
		return fmt.Errorf("%s/%s*: %w: the sizes of the map and the pieces do not fit a segment of %d bytes", s.uploadDir(u.Group), stem, ErrCorrupt, segment.Size)
	}
	return err
}

// CheckUploads returns the first problem of FindUploads.
func (s *Series) CheckUploads(ctx context.Context, c clock.Clock, segments []*partition.SegmentInfo) error {
	return s.checkUploadsIn(ctx, c, s.store, segments)
}

func (s *Series) checkUploadsIn(ctx context.Context, c clock.Clock, store objstore.Store, segments []*partition.SegmentInfo) error {
	problems, _, err := s.findUploadsIn(ctx, c, store, segments)
	return firstProblem(problems, err)
}

// ConfirmUploads is CheckUploads for work that is too costly to fail by an incomplete listing. It reads the uploads that are not
// listed, up to the first that is missing.
func (s *Series) ConfirmUploads(ctx context.Context, c clock.Clock, segments []*partition.SegmentInfo) error {
	problems, err := s.FindUploads(ctx, c, segments)
	for i := 0; i < len(problems) && err == nil; i++ {
		if errors.Is(problems[i], objstore.ErrNotFound) {
			problems[i] = s.ReadUpload(ctx, segments[i])
		}
		if problems[i] != nil {
			break
		}
	}
	return firstProblem(problems, err)
}

func firstProblem(problems []error, err error) error {
	switch problems = withoutNil(problems); {
	case err != nil || len(problems) == 0:
		return err
	case len(problems) > 1:
		return fmt.Errorf("%w, and %d more segments", problems[0], len(problems)-1)
	}
	return problems[0]
}

func withoutNil(problems []error) []error {
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil })
}
