package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// ErrLeftOut means that a copy has all objects of a backup but the damaged ones and the manifest.
var ErrLeftOut = errors.New("the rest is copied, but is no backup yet")

// Copied is the result of a copy that is complete.
type Copied struct {
	Bytes uint64 // of the packs and uploads
	// Marks names those of replaced uploads that the target did not let it delete. Each copy replaces these uploads again.
	Marks []string
}

// Copy copies the objects of a backup that another store lacks or has marked as suspect. It verifies what it reads. The manifest
// goes last, so an interrupted copy is no backup, and running it again continues it. It goes on past objects that are missing or
// corrupt, and then returns an ErrLeftOut.
func (s *Series) Copy(ctx context.Context, c clock.Clock, m *Manifest, to objstore.Store, progress Progress) (Copied, error) {
	var copied uint64
	x, err := s.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return Copied{}, err
	}
	target := s.in(to)
	missing, _, err := target.missingPacks(ctx, x)
	if err != nil {
		return Copied{}, err
	}
	for _, p := range missing {
		copied += p.Size
	}
	segments, _ := x.neededUploads()
	lacking, err := s.prepareUploads(ctx, c, m, segments, to)
	if err != nil {
		return Copied{}, err
	}
	for _, segment := range lacking {
		copied += segment.Size
	}
	group, groupCtx := clock.NewGroup(ctx, c, readers)
	damaged := make([]error, len(lacking)+len(missing))
	passDamage := func(i int, err error) error {
		if IsPermanent(err) {
			damaged[i], err = err, nil
		}
		return err
	}
	for i, segment := range lacking {
		group.Go(func() error {
			defer progress.report(segment.Size, copied)
			return passDamage(i, s.markIfCorrupt(groupCtx, segment.Upload, s.copyUpload(groupCtx, &lacking[i], to)))
		})
	}
	for i, p := range missing {
		group.Go(func() error {
			defer progress.report(p.Size, copied)
			return passDamage(len(lacking)+i, s.copyObject(groupCtx, s.blocks(Packs, p.Object), int64(p.Size), target))
		})
	}
	if err := group.Wait(); err != nil {
		return Copied{}, err
	}
	if err := s.copyObject(ctx, s.blocks(Indexes, m.IndexObject()), indexMax, target); err != nil {
		return Copied{}, err
	}
	if err := s.copyMarker(ctx, target); err != nil {
		return Copied{}, err
	}
	if damaged = withoutNil(damaged); len(damaged) > 1 {
		return Copied{}, fmt.Errorf("%w, and %d more, which galgo backup verify --read names; %w", damaged[0], len(damaged)-1, ErrLeftOut)
	} else if len(damaged) == 1 {
		return Copied{}, fmt.Errorf("%w; %w", damaged[0], ErrLeftOut)
	}
	if err := cmp.Or(target.CheckPacks(ctx, x), s.checkUploadsIn(ctx, c, to, segments)); err != nil {
		return Copied{}, fmt.Errorf("the copy in %v is incomplete: %w", to, err)
	}
	return Copied{copied, keptMarks(lacking)}, target.WriteManifest(ctx, m)
}

// lackingUpload is a segment whose upload the target of a copy needs.
type lackingUpload struct {
	*partition.SegmentInfo
	marked   bool   // as suspect, in the target
	keptMark string // the name of that mark, if the target refuses to delete it
}

func keptMarks(uploads []lackingUpload) (names []string) {
	for _, u := range uploads {
		if u.keptMark != "" {
			names = append(names, u.keptMark)
		}
	}
	return names
}

// prepareUploads gives another store the series from which a backup borrows, and returns the uploads that it lacks.
func (s *Series) prepareUploads(ctx context.Context, c clock.Clock, m *Manifest, segments []*partition.SegmentInfo, to objstore.Store) (lacking []lackingUpload, _ error) {
	for _, id := range Lenders(segments, s.id) {
		lender, err := s.Sibling(ctx, id)
		if err == nil {
			err = lender.copyMarker(ctx, lender.in(to))
		}
		if err == nil {
			err = Loan{id, s.id, m.Index}.Ensure(ctx, to)
		}
		if err != nil {
			return nil, err
		}
	}
	problems, marked, err := s.findUploadsIn(ctx, c, to, segments)
	for i, problem := range problems {
		if problem != nil || marked[i] {
			lacking = append(lacking, lackingUpload{SegmentInfo: segments[i], marked: marked[i]})
		}
	}
	return lacking, err
}

func (s *Series) copyUpload(ctx context.Context, segment *lackingUpload, to objstore.Store) error {
	pieces, err := s.Pieces(ctx, segment.SegmentInfo)
	if err != nil {
		return err
	}
	u, from, m := segment.Upload, pieces[0].series, pieces[0].m
	for n := range m.Pieces() {
		first, end := m.Piece(n)
		blocks, err := from.ReadBlocks(ctx, u, m, first, end, nil)
		if err == nil {
			err = from.in(to).WritePiece(ctx, u, m, n, nil, func(i int) ([]byte, error) { return blocks[i-first], nil })
		}
		if err != nil {
			return err
		}
	}
	if err := from.in(to).WriteMap(ctx, u, m); err != nil || !segment.marked {
		return err
	}
	// The credentials of a second copy may rightly allow no deletion.
	if err := from.in(to).deleteMark(ctx, u); !errors.Is(err, objstore.ErrRefused) {
		return err
	}
	segment.keptMark = from.suspectName(u)
	return nil
}

func (s *Series) copyObject(ctx context.Context, codec blockCodec, limit int64, target *Series) error {
	object, _, err := s.readObject(ctx, codec, limit)
	if err != nil {
		return err
	}
	return target.put(ctx, codec.name, object)
}

// copyMarker copies the marker, and the data key under the key that has opened the series.
func (s *Series) copyMarker(ctx context.Context, target *Series) error {
	if s.Encrypted() {
		if err := target.put(ctx, s.keyPath(s.opened), s.encryptedSecret); err != nil {
			return err
		}
	}
	return target.put(ctx, s.path(markerName), encodeDocument(marker{s.id.String(), s.Encrypted()}))
}
