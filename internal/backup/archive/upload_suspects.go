package archive

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
)

// suspectSuffix names the empty object that marks an upload as suspect. A listing shows no changed byte, so this is how a command
// without a cluster tells evictions, backups and copies not to trust the upload (O4, O13).
const suspectSuffix = "suspect"

func (s *Series) suspectName(u partition.Upload) string {
	return s.uploadDir(u.Group) + "/" + s.uploadStem(u) + "." + suspectSuffix
}

// markIfCorrupt takes the result of reading an upload, and adds to it what the operator has to do.
func (s *Series) markIfCorrupt(ctx context.Context, u partition.Upload, problem error) error {
	if !errors.Is(problem, ErrCorrupt) {
		return problem
	}
	owner, err := s.Sibling(ctx, SeriesID(u.Series))
	if err == nil {
		err = owner.put(ctx, owner.suspectName(u), nil)
	}
	if err != nil {
		return fmt.Errorf("%w; it cannot be marked as suspect (%v), so later backups count as complete until you move it out of the store and run galgo backup create", problem, err)
	}
	return fmt.Errorf("%w; it is now marked as suspect, so the next backup into this store has it uploaded again or is partial; galgo backup create starts one. "+
		"If this store is a copy, galgo backup copy replaces it", problem)
}

// IsSuspect reports whether an upload of this series is marked.
func (s *Series) IsSuspect(ctx context.Context, u partition.Upload) (bool, error) {
	switch _, err := s.store.Get(ctx, s.suspectName(u), 0); {
	case errors.Is(err, objstore.ErrNotFound):
		return false, nil
	case err == nil, errors.Is(err, objstore.ErrTooLarge), errors.Is(err, objstore.ErrArchived):
		return true, nil
	default:
		return false, named(s.suspectName(u), err)
	}
}

// ClearSuspect removes the mark of an upload that has been read whole.
func (s *Series) ClearSuspect(ctx context.Context, u partition.Upload) error {
	owner, err := s.Sibling(ctx, SeriesID(u.Series))
	if err != nil {
		return err
	}
	return owner.deleteMark(ctx, u)
}

func (s *Series) deleteMark(ctx context.Context, u partition.Upload) error {
	return named(s.suspectName(u), s.store.Delete(ctx, s.suspectName(u)))
}
