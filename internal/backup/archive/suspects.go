package archive

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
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

// RecheckPacks reads what an index has in marked packs, because the operator may have put them back. It returns for each nil, or
// why it cannot be read, and removes the marks of those that are sound throughout. An outage is an error, and no problem of a pack.
func (s *Series) RecheckPacks(ctx context.Context, x *Index, packs []Pack) (problems []error, _ error) {
	byPack := x.extentsByPack()
	for _, p := range packs {
		problem := s.readExtents(ctx, byPack[p], func(uint64) {})
		if problem != nil && !errors.Is(problem, ErrCorrupt) {
			if err := s.CheckMarker(ctx); err != nil {
				return nil, err
			}
			problem = s.readExtents(ctx, byPack[p], func(uint64) {})
		}
		if problem == nil && s.ReadPack(ctx, p) == nil { // Older backups may need the rest.
			_ = s.DeletePackMark(ctx, p.Object) // Otherwise the next backup reads the pack again.
		}
		problems = append(problems, problem)
	}
	return problems, context.Cause(ctx)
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
