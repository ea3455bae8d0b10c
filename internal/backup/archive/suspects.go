package archive

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/buffer"
)

// suspectSuffix names the empty object that marks a pack or an upload as suspect. A listing shows no changed byte, so this is how a
// command without a cluster tells evictions, backups and copies not to trust it (O4, O13).
const suspectSuffix = ".suspect"

func (s *Series) packMarkName(pack Object) string { return s.id.path(Packs, pack) + suspectSuffix }

func (s *Series) uploadMarkName(u partition.Upload) string {
	return s.uploadDir(u.Group) + "/" + s.uploadStem(u) + suspectSuffix
}

// markPackIfCorrupt takes the result of reading a pack, and adds to it what the operator has to do.
func (s *Series) markPackIfCorrupt(ctx context.Context, pack Object, problem error) error {
	if !errors.Is(problem, ErrCorrupt) {
		return problem
	}
	return adviseOnMark(problem, s.mark(ctx, s.packMarkName(pack)))
}

// markUploadIfCorrupt is markPackIfCorrupt for an upload.
func (s *Series) markUploadIfCorrupt(ctx context.Context, u partition.Upload, problem error) error {
	if !errors.Is(problem, ErrCorrupt) {
		return problem
	}
	owner, err := s.Sibling(ctx, SeriesID(u.Series))
	if err == nil {
		err = owner.mark(ctx, owner.uploadMarkName(u))
	}
	return adviseOnMark(problem, err)
}

func adviseOnMark(problem, markFailure error) error {
	if markFailure != nil {
		return fmt.Errorf("%w; it cannot be marked as suspect (%v), so later backups count as complete until you move it out of the store and run galgo backup create", problem, markFailure)
	}
	return fmt.Errorf("%w; it is now marked as suspect, so the next backup into this store has it uploaded again or is partial; galgo backup create starts one. "+
		"If this store is a copy, galgo backup copy replaces it", problem)
}

// mark also succeeds for one who may only read the store, if another has made the mark.
func (s *Series) mark(ctx context.Context, name string) error {
	if marked, _ := s.hasMark(ctx, name); marked {
		return nil
	}
	return s.put(ctx, name, nil)
}

// IsSuspect reports whether an upload of this series is marked.
func (s *Series) IsSuspect(ctx context.Context, u partition.Upload) (bool, error) {
	return s.hasMark(ctx, s.uploadMarkName(u))
}

func (s *Series) hasMark(ctx context.Context, name string) (bool, error) {
	switch _, err := s.store.Get(ctx, name, 0); {
	case errors.Is(err, objstore.ErrNotFound):
		return false, nil
	case err == nil, errors.Is(err, objstore.ErrTooLarge), errors.Is(err, objstore.ErrArchived):
		return true, nil
	default:
		return false, named(name, err)
	}
}

// BadPack is a marked pack that still cannot be read whole.
type BadPack struct {
	Pack    Pack
	Problem error
	// HasExtents means that what the index has in it is sound. It must be replaced all the same, because a copy takes whole packs.
	HasExtents bool
}

// RecheckPacks reads marked packs of an index, because the operator may have put them back. It removes the marks of the sound ones,
// and returns the others. An outage is an error, and no problem of a pack.
func (s *Series) RecheckPacks(ctx context.Context, x *Index, packs []Pack) (bad []BadPack, _ error) {
	byPack := x.extentsByPack()
	for _, p := range packs {
		problem, outage := s.confirmProblem(ctx, func() error { return s.readExtents(ctx, byPack[p], func(uint64) {}) })
		hasExtents := problem == nil && outage == nil
		if hasExtents {
			problem, outage = s.confirmProblem(ctx, func() error { return s.ReadPack(ctx, p) })
		}
		switch {
		case outage != nil:
			return nil, outage
		case problem != nil:
			bad = append(bad, BadPack{p, problem, hasExtents})
		default:
			_ = s.DeletePackMark(ctx, p.Object) // Otherwise the next backup reads the pack again.
		}
	}
	return bad, context.Cause(ctx)
}

// confirmProblem returns the error of read if it is corruption, or if it comes twice, with the store's marker there after each.
func (s *Series) confirmProblem(ctx context.Context, read func() error) (problem, outage error) {
	for range 2 {
		if problem = read(); problem == nil || errors.Is(problem, ErrCorrupt) {
			break
		}
		if errors.Is(problem, buffer.ErrNoMemory) {
			return nil, problem
		}
		if err := s.CheckMarker(ctx); err != nil {
			return nil, err
		}
	}
	return problem, nil
}

// ClearSuspect removes the mark of an upload that has been read whole.
func (s *Series) ClearSuspect(ctx context.Context, u partition.Upload) error {
	owner, err := s.Sibling(ctx, SeriesID(u.Series))
	if err != nil {
		return err
	}
	return owner.deleteMark(ctx, owner.uploadMarkName(u))
}

// DeletePackMark is for a pack that is sound, or that no backup needs.
func (s *Series) DeletePackMark(ctx context.Context, pack Object) error {
	return s.deleteMark(ctx, s.packMarkName(pack))
}

func (s *Series) deleteMark(ctx context.Context, name string) error {
	return named(name, s.store.Delete(ctx, name))
}
