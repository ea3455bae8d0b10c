package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// ErrLeftOut means that a copy has all objects of a backup but the damaged ones and the manifest.
var ErrLeftOut = errors.New("the rest is copied, but is no backup yet")

// Copied is the result of a copy that is complete.
type Copied struct {
	Bytes uint64 // of the packs and uploads
	// Marks names those of replaced objects that the target did not let it delete. Each copy replaces these objects again.
	Marks []string
}

// copyTask writes a pack or an upload that the target of a copy needs.
type copyTask struct {
	size uint64
	mark string // its name, if the target has marked the object as suspect
	run  func(context.Context) error
}

// Copy copies the objects of a backup that another store lacks or has marked as suspect. It verifies what it reads. The manifest
// goes last, so an interrupted copy is no backup, and running it again continues it. It goes on past objects that are missing or
// corrupt, and then returns an ErrLeftOut.
func (s *Series) Copy(ctx context.Context, c clock.Clock, m *Manifest, to objstore.Store, progress Progress) (Copied, error) {
	x, err := s.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return Copied{}, err
	}
	target := s.in(to)
	packs, err := s.preparePacks(ctx, x, target)
	if err != nil {
		return Copied{}, err
	}
	segments, _ := x.neededUploads()
	uploads, err := s.prepareUploads(ctx, c, m, segments, to)
	if err != nil {
		return Copied{}, err
	}
	copied, damaged, err := target.runCopies(ctx, c, append(uploads, packs...), progress)
	if err != nil {
		return Copied{}, err
	}
	if err := s.copyObject(ctx, s.blocks(Indexes, m.IndexObject()), indexMax, target); err != nil {
		return Copied{}, err
	}
	if err := s.copyMarker(ctx, target); err != nil {
		return Copied{}, err
	}
	if len(damaged) > 1 {
		return Copied{}, fmt.Errorf("%w, and %d more, which galgo backup verify --read names; %w", damaged[0], len(damaged)-1, ErrLeftOut)
	} else if len(damaged) == 1 {
		return Copied{}, fmt.Errorf("%w; %w", damaged[0], ErrLeftOut)
	}
	if err := cmp.Or(target.CheckPacks(ctx, x), s.checkUploadsIn(ctx, c, to, segments)); err != nil {
		return Copied{}, fmt.Errorf("the copy in %v is incomplete: %w", to, err)
	}
	return copied, target.WriteManifest(ctx, m)
}

// runCopies is called on the target. damaged has an error for each object that is missing or corrupt in the source.
func (s *Series) runCopies(ctx context.Context, c clock.Clock, tasks []copyTask, progress Progress) (copied Copied, damaged []error, _ error) {
	for _, task := range tasks {
		copied.Bytes += task.size
	}
	damaged, kept := make([]error, len(tasks)), make([]string, len(tasks))
	group, ctx := clock.NewGroup(ctx, c, readers)
	for i, task := range tasks {
		group.Go(func() error {
			defer progress.report(task.size, copied.Bytes)
			if err := task.run(ctx); IsPermanent(err) {
				damaged[i] = err
				return nil
			} else if err != nil || task.mark == "" {
				return err
			}
			// The credentials of a second copy may rightly allow no deletion.
			if err := s.deleteMark(ctx, task.mark); !errors.Is(err, objstore.ErrRefused) {
				return err
			}
			kept[i] = task.mark
			return nil
		})
	}
	err := group.Wait()
	copied.Marks = slices.DeleteFunc(kept, func(mark string) bool { return mark == "" })
	return copied, withoutNil(damaged), err
}

func (s *Series) preparePacks(ctx context.Context, x *Index, target *Series) (tasks []copyTask, _ error) {
	listed, err := target.ListPacks(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range x.Packs() {
		task := copyTask{size: p.Size, run: func(ctx context.Context) error {
			return s.markPackIfCorrupt(ctx, p.Object, s.copyObject(ctx, s.blocks(Packs, p.Object), int64(p.Size), target))
		}}
		if listed.isMarked(p) {
			task.mark = s.packMarkName(p.Object)
		}
		if listed.problem(p) != nil || task.mark != "" {
			tasks = append(tasks, task)
		}
	}
	return tasks, nil
}

// prepareUploads gives another store the series from which a backup borrows, and returns a task for each upload that it needs.
func (s *Series) prepareUploads(ctx context.Context, c clock.Clock, m *Manifest, segments []*partition.SegmentInfo, to objstore.Store) (tasks []copyTask, _ error) {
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
	problems, marks, err := s.findUploadsIn(ctx, c, to, segments)
	for i, segment := range segments {
		if problems[i] != nil || marks[i] != "" {
			tasks = append(tasks, copyTask{segment.Size, marks[i], func(ctx context.Context) error {
				return s.markUploadIfCorrupt(ctx, segment.Upload, s.copyUpload(ctx, segment, to))
			}})
		}
	}
	return tasks, err
}

func (s *Series) copyUpload(ctx context.Context, segment *partition.SegmentInfo, to objstore.Store) error {
	pieces, err := s.Pieces(ctx, segment)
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
	return from.in(to).WriteMap(ctx, u, m)
}

func (s *Series) copyObject(ctx context.Context, codec blockCodec, limit int64, target *Series) error {
	object, err := s.getObject(ctx, codec.name, limit, func(object []byte) error {
		if s.Encrypted() {
			object = bytes.Clone(object)
		}
		_, err := codec.split(object, 0)
		return err
	})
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

// CopyUploads copies the objects of the uploads whose segments match to a store that has the series, unless it has them, and
// returns their size. It needs no index, so it verifies only their blocks. It calls matches concurrently.
func (s *Series) CopyUploads(ctx context.Context, c clock.Clock, to objstore.Store, matches func(SegmentName) bool, progress Progress) (bytes uint64, _ error) {
	groups, err := s.UploadGroups(ctx)
	if err != nil {
		return 0, err
	}
	objects, err := s.ListUploads(ctx, c, groups, matches)
	if err != nil || len(objects) == 0 {
		return 0, cmp.Or(err, s.CheckMarker(ctx)) // A directory without its mount lists nothing.
	}
	target := s.in(to)
	listed, err := target.ListUploads(ctx, c, groups, matches)
	if err != nil {
		return 0, err
	}
	present := make(map[UploadObject]bool, len(listed))
	for _, o := range listed {
		present[o] = true
	}
	var tasks []copyTask
	for _, o := range objects {
		if !present[o] && !strings.HasSuffix(o.file, suspectSuffix) {
			tasks = append(tasks, copyTask{size: o.Size, run: func(ctx context.Context) error {
				return s.copyObject(ctx, blockCodec{s.key, s.uploadDir(o.Group) + "/" + o.file}, int64(o.Size), target)
			}})
		}
	}
	copied, damaged, err := target.runCopies(ctx, c, tasks, progress)
	// The cluster may have deleted an upload meanwhile.
	damaged = slices.DeleteFunc(damaged, func(err error) bool { return errors.Is(err, objstore.ErrNotFound) })
	return copied.Bytes, cmp.Or(firstProblem(damaged, err), s.CheckMarker(ctx), target.CheckMarker(ctx))
}
