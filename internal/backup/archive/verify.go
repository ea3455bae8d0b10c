package archive

import (
	"context"
	"errors"
	"slices"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// readers is the number of concurrent requests of Verify and Copy.
const readers = 4

// Progress is told that n more of total bytes are done. Several goroutines may call it at once. It may be nil.
type Progress func(n, total uint64)

func (p Progress) report(n, total uint64) {
	if p != nil {
		p(n, total)
	}
}

// Verify checks that the index of a backup is sound and that the store has all its packs and uploads. With read, it also verifies
// every batch. problems has an error for each object that is missing, archived or corrupt, and for a partial backup. err means that
// the check did not finish. Like Copy, it marks a corrupt pack or upload as suspect, and it reads a marked one even without read.
func (s *Series) Verify(ctx context.Context, c clock.Clock, m *Manifest, read bool, progress Progress) (problems []error, err error) {
	x, err := s.ReadIndex(ctx, m.IndexObject())
	if IsPermanent(err) {
		return []error{err}, nil
	} else if err != nil {
		return nil, err
	}
	packs, err := s.ListPacks(ctx)
	if err == nil {
		problems = packs.problems(x)
	}
	if slices.ContainsFunc(x.Partitions, func(p Partition) bool { return p.Partial }) {
		problems = append(problems, errors.New("it is partial; galgo backup show lists the topics that lack messages"))
	}
	for i := range x.Partitions {
		if _, err := x.Partitions[i].DecodeQueues(); err != nil {
			problems = append(problems, err)
		}
	}
	if err != nil {
		return problems, err
	}
	if !read {
		progress = nil
	}
	report := func(n uint64) { progress.report(n, m.Bytes) }
	lost, err := s.verifyUploads(ctx, c, x, read, report)
	if problems = append(problems, lost...); err != nil {
		return problems, err
	}
	toRead := slices.DeleteFunc(x.Packs(), func(p Pack) bool { return packs.problem(p) != nil || !read && !packs.isMarked(p) })
	corrupt, err := s.readPacks(ctx, c, x, toRead, report)
	return append(problems, corrupt...), err
}

// verifyUploads returns the first problem of each upload, and one for each lender without a loan.
func (s *Series) verifyUploads(ctx context.Context, c clock.Clock, x *Index, read bool, progress func(uint64)) ([]error, error) {
	segments, of := x.neededUploads()
	problems, marks, err := s.FindSuspects(ctx, c, segments)
	if err != nil {
		return nil, err
	}
	for _, lender := range Lenders(segments, s.id) {
		err := Loan{Lender: lender, Borrower: s.id}.find(ctx, s.store)
		if err != nil && !IsPermanent(err) && !errors.Is(err, objstore.ErrRefused) {
			return nil, err
		}
		problems = append(problems, err)
	}
	group, ctx := clock.NewGroup(ctx, c, readers)
	for i, segment := range segments {
		if !read && marks[i] == "" || problems[i] != nil {
			continue
		}
		group.Go(func() error {
			pieces, err := s.Pieces(ctx, segment)
			for n := 0; err == nil && n < len(pieces); n++ {
				_, err = pieces[n].Read(ctx, of[i])
				progress(pieces[n].Bytes)
			}
			if IsPermanent(err) {
				problems[i], err = s.markUploadIfCorrupt(ctx, segment.Upload, err), nil
			}
			return err
		})
	}
	err = group.Wait()
	return slices.CompactFunc(withoutNil(problems), func(a, b error) bool { return a.Error() == b.Error() }), err
}

// readPacks reads the extents of an index in some packs, and returns the first problem of each pack.
func (s *Series) readPacks(ctx context.Context, c clock.Clock, x *Index, packs []Pack, progress func(uint64)) ([]error, error) {
	byPack, problems := x.extentsByPack(), make([]error, len(packs))
	group, ctx := clock.NewGroup(ctx, c, readers)
	for i, p := range packs {
		group.Go(func() error {
			err := s.readExtents(ctx, byPack[p], progress)
			if IsPermanent(err) {
				problems[i], err = s.markPackIfCorrupt(ctx, p.Object, err), nil
			}
			return err
		})
	}
	err := group.Wait()
	return withoutNil(problems), err
}

type locatedExtent struct {
	*Partition
	*Extent
}

func (x *Index) extentsByPack() map[Pack][]locatedExtent {
	byPack := make(map[Pack][]locatedExtent)
	for i := range x.Partitions {
		for e := range x.Partitions[i].Extents() {
			byPack[e.Pack] = append(byPack[e.Pack], locatedExtent{&x.Partitions[i], e})
		}
	}
	return byPack
}

func (s *Series) readExtents(ctx context.Context, extents []locatedExtent, progress func(uint64)) error {
	for _, e := range extents {
		if _, err := s.ReadExtent(ctx, e.Partition, e.Extent); err != nil {
			return err
		}
		progress(e.Extent.Bytes)
	}
	return nil
}
