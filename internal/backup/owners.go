package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
)

var errShared = errors.New("a copy of the cluster uses the same store, or older disks were put back")

// freshView returns a view with every op that was committed before the call.
type freshView func(context.Context) (*metadata.View, error)

// openSeries opens the series of the cluster, if the settings of this node allow writing to it.
func (o *Options) openSeries(ctx context.Context, id archive.SeriesID) (*archive.Series, error) {
	series, err := archive.Open(ctx, o.Store, id, o.Keys)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, fmt.Errorf("%w: the backups of this cluster are not in %v. Check that it is mounted, and the same on every node; "+
			"if it was moved or emptied on purpose, run galgo store init", err, o.Store)
	case errors.Is(err, objstore.ErrArchived):
		return nil, fmt.Errorf("%w; for new backups, run galgo store init", err)
	case err == nil && o.Keys != nil && !series.Encrypted():
		return nil, fmt.Errorf("store.key_file is set, but series %v is not encrypted; run galgo store init to start one that is", id)
	}
	return series, err
}

// checkOwners returns errShared if a copy of the cluster writes to the series. Each would delete what the other needs. It
// also returns the owners, oldest first. Any node may have added one since the records, so only a fresh view shows a copy.
func checkOwners(ctx context.Context, series *archive.Series, records metadata.Backups, fresh freshView) (owners []archive.Object, err error) {
	listed, err := series.List(ctx, archive.Owners)
	if err != nil {
		return nil, err
	}
	for _, o := range listed {
		owners = append(owners, o.Object)
	}
	slices.SortFunc(owners, func(a, b archive.Object) int { return attemptOf(a).Compare(attemptOf(b)) })
	if slices.Contains(owners, closingOwner) {
		return nil, fmt.Errorf("series %v was closed by another writer: %w", series.ID(), errShared)
	}
	isForeign := func(o archive.Object) bool {
		return !records.HasForgotten(attemptOf(o)) && !slices.Contains(records.Attempts, attemptOf(o))
	}
	if !slices.ContainsFunc(owners, isForeign) {
		return owners, nil
	}
	view, err := fresh(ctx)
	if err != nil {
		return nil, err
	}
	if records = view.Backups(); archive.SeriesID(records.Series) != series.ID() {
		return nil, errReplaced
	}
	if i := slices.IndexFunc(owners, isForeign); i >= 0 {
		return nil, fmt.Errorf("series %v has attempt %d, which this cluster did not make: %w", series.ID(), owners[i].Number, errShared)
	}
	return owners, nil
}

func attemptOf(owner archive.Object) metadata.BackupAttempt {
	return metadata.BackupAttempt{Number: owner.Number, Token: owner.Random}
}
