package archive

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/partition"
)

// suspectSuffix names the empty object that marks an upload as suspect. A listing shows no changed byte, so this is how a command
// without a cluster tells the next backup to read the upload (O13).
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
	return fmt.Errorf("%w; it is now marked as suspect, so the next backup into this store has it uploaded again or is partial; galgo backup create starts one", problem)
}

// ClearSuspect removes the mark of an upload that has been read whole.
func (s *Series) ClearSuspect(ctx context.Context, u partition.Upload) error {
	owner, err := s.Sibling(ctx, SeriesID(u.Series))
	if err != nil {
		return err
	}
	return named(owner.suspectName(u), s.store.Delete(ctx, owner.suspectName(u)))
}
