package backup

import (
	"context"
	"errors"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// A whole restore that adopts uploads needs a series, and so an attempt. That must write no manifest; see IsScheduled.

var (
	errRestoreBegan  = errors.New("a whole restore has begun, so the backup would be empty; galgo restore status shows it")
	errRestoreUndone = errors.New("the restore was cancelled or has failed, and an empty backup would be the newest in the store; restore again, or create a topic")
)

func isRestoringAll(view *metadata.View) bool {
	r := view.Restore()
	return r.Running() && r.Whole()
}

// isUndone reports whether an aborted whole restore has left the cluster without partitions and backups. Nothing then refers to an upload.
func isUndone(view *metadata.View) bool {
	r := view.Restore()
	aborted := r.Phase == metadata.RestoreFailed || r.Phase == metadata.RestoreCancelled
	return aborted && r.Whole() && view.Counts().Partitions == 0 && len(view.Backups().Kept) == 0
}

// awaitRestore waits for the end of a whole restore. The attempt stays on record, so another primary would make the backup too.
func (a *attempt) awaitRestore(ctx context.Context) error {
	for isRestoringAll(a.Metadata.View()) {
		if !clock.Sleep(ctx, a.Clock, pollInterval) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// refuseEmpty goes by the state of the cut alone, because the restore that has requested the attempt may have ended before it began.
func refuseEmpty(cut *metadata.View) error {
	switch {
	case isRestoringAll(cut):
		return errRestoreBegan
	case isUndone(cut):
		return errRestoreUndone
	}
	return nil
}

// releaseUndone releases the loans of an aborted restore, which no collector does without a backup. It repeats that, because
// the write of a loan may arrive late.
func (s *Scheduler) releaseUndone(ctx context.Context) {
	view, now := s.o.Metadata.View(), s.o.Clock.Now()
	if !isUndone(view) || !view.Backups().Created || !s.leads() || now.Sub(s.released).Abs() < retryInterval {
		return
	}
	s.released = now
	if err := s.releaseLoans(ctx, view.Backups()); err != nil && ctx.Err() == nil {
		s.o.Log.Warn("cannot release the cold data that an aborted restore has borrowed; trying again in a minute", "err", err)
	}
}

// releaseLoans lists them before it reads the log, so it has none of a later restore (O11).
func (s *Scheduler) releaseLoans(ctx context.Context, records metadata.Backups) error {
	id := archive.SeriesID(records.Series)
	loans, err := archive.LoansTo(ctx, s.o.Store, id)
	if err != nil || len(loans) == 0 {
		return err
	}
	series, err := s.o.openSeries(ctx, id)
	if err != nil {
		return err
	}
	if _, err := checkOwners(ctx, series, records, s.o.freshView); err != nil {
		return err
	}
	view, err := s.o.freshView(ctx)
	if err != nil || !isUndone(view) || view.Backups().Running || view.Backups().Series != records.Series {
		return err
	}
	return archive.Release(ctx, s.o.Store, loans)
}
