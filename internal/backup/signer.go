package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

const (
	// creationTimeout limits the wait for the attempt that creates a series.
	creationTimeout = 10 * time.Second
	// refusalTime is how long OwnSeries repeats an error without a new look.
	refusalTime = time.Second
)

var errSeriesChanged = errors.New("the cluster is starting a new series of backups; galgo backup status shows it")

// OwnSeries returns the series on which this node may make data depend (O12): one that would take its backups, and has an owner
// from after the start of this process. It requests the first backup if there is no series. It is safe for concurrent use,
// and relies on a look at the store for Options.WatchInterval.
func (s *Scheduler) OwnSeries(ctx context.Context) (archive.SeriesID, error) {
	if s.o.ReadOnly {
		return 0, objstore.ErrReadOnly
	}
	return s.signer.ownSeries(ctx)
}

// Announce calls OwnSeries now and then while the node has uploads, until ctx ends. So a copy of the cluster shows itself, and
// becomes a borrower, even if it never uploads or evicts.
func (s *Scheduler) Announce(ctx context.Context, hasUploads func() bool) {
	var pause clock.Backoff
	for clock.Sleep(ctx, s.o.Clock, pause.Next(pollInterval, retryInterval)) {
		if hasUploads() {
			_, _ = s.OwnSeries(ctx) // The backups report a store that fails.
		}
	}
}

// signer shows this process to any copy of the cluster, without an attempt of its own.
type signer struct {
	*Options
	turn *clock.Semaphore // guards the rest

	signedIn  archive.SeriesID
	signature metadata.BackupAttempt

	looked   archive.SeriesID
	lookedAt time.Time
	refusal  error

	requestedAt time.Time
	reported    archive.SeriesID // A backup was requested because this series is shared.
}

func (g *signer) ownSeries(ctx context.Context) (archive.SeriesID, error) {
	if err := g.turn.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer g.turn.Release(1)
	records, err := g.awaitSeries(ctx)
	if err != nil {
		return 0, err
	}
	id, valid := archive.SeriesID(records.Series), g.WatchInterval
	if g.refusal != nil {
		valid = min(valid, refusalTime)
	}
	if at := g.Clock.Now(); id != g.looked || at.Sub(g.lookedAt).Abs() >= valid {
		err := g.confirm(ctx, id)
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		} else if err != nil { // The callers that have waited for a store that is away share the error.
			at = g.Clock.Now()
		}
		g.looked, g.lookedAt, g.refusal = id, at, err
	}
	// That attempt leaves the series, or shows that only the directory of this node has moved.
	if errors.Is(g.refusal, errShared) && g.reported != id && g.propose(ctx, metadata.BackupOp{Step: metadata.BackupRequest}) == nil {
		g.reported = id
	}
	if g.refusal != nil {
		return 0, g.refusal
	}
	return id, nil
}

// awaitSeries returns records in which the series has been created.
func (g *signer) awaitSeries(ctx context.Context) (metadata.Backups, error) {
	records := g.Metadata.View().Backups()
	if !records.Created && g.Clock.Now().Sub(g.requestedAt).Abs() >= retryInterval {
		if !records.Requested && !records.Running {
			if err := g.propose(ctx, metadata.BackupOp{Step: metadata.BackupRequest}); err != nil {
				return records, err
			}
		}
		g.requestedAt = g.Clock.Now()
		for left, failures := creationTimeout, records.Failures; left > 0 && !records.Created && records.Failures == failures && clock.Sleep(ctx, g.Clock, proposePause); left -= proposePause {
			records = g.Metadata.View().Backups()
		}
	}
	switch {
	case records.Created:
		g.requestedAt = time.Time{}
		return records, nil
	case records.Failure.Reason != "":
		return records, fmt.Errorf("the store has no series of this cluster, because its first backup has failed: %s", records.Failure.Reason)
	}
	return records, errSeriesChanged
}

// confirm looks again after it has signed. So of two copies that sign at once, at least one sees the other.
func (g *signer) confirm(ctx context.Context, id archive.SeriesID) error {
	series, signed, err := g.look(ctx, id)
	if err != nil || signed {
		return err
	}
	if err := g.sign(ctx, series); err != nil {
		return fmt.Errorf("record this node as an owner of series %v in %v: %w", id, g.Store, err)
	}
	if _, signed, err = g.look(ctx, id); err == nil && !signed {
		return fmt.Errorf("%v does not list what was written to it; %s", g.Store, archive.MountAdvice)
	}
	return err
}

// look checks B7, and reports whether the series has the signature of this process, or a later owner.
func (g *signer) look(ctx context.Context, id archive.SeriesID) (_ *archive.Series, signed bool, _ error) {
	series, err := g.openSeries(ctx, id)
	if err == nil {
		_, err = g.Fingerprint.findIn(ctx, series)
	}
	if err != nil {
		return nil, false, err
	}
	records := g.Metadata.View().Backups()
	owners, err := checkOwners(ctx, series, records, g.freshView)
	if archive.SeriesID(records.Series) != id || errors.Is(err, errReplaced) {
		err = errSeriesChanged
	}
	return series, g.signedIn == id && len(owners) > 0 && attemptOf(owners[len(owners)-1]).Compare(g.signature) >= 0, err
}

// sign commits a signature once, so that a store which refuses it does not make the log forget the owners that it has.
func (g *signer) sign(ctx context.Context, series *archive.Series) error {
	if id := series.ID(); g.signedIn != id {
		token := g.Random()
		if err := g.propose(ctx, metadata.BackupOp{Step: metadata.BackupSign, Series: uint64(id), Token: token}); err != nil {
			return err
		}
		view, err := g.freshView(ctx)
		if err != nil {
			return err
		}
		signature, ok := view.Backups().Signature(token)
		if !ok {
			return errors.New("the metadata on this node is behind, or has changed meanwhile")
		}
		g.signedIn, g.signature = id, signature
	}
	return series.WriteOwner(ctx, archive.Object{Number: g.signature.Number, Random: g.signature.Token})
}

func (g *signer) propose(ctx context.Context, op metadata.BackupOp) error {
	return Propose(ctx, g.Clock, g.Forwarder, schema.OperationBackup, op.Encode())
}
