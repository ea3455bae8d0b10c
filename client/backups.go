package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Backups returns the status of the backups. It needs the permission read_servers; the other calls for backups need
// manage_servers.
func (a Admin) Backups(ctx context.Context) (BackupStatus, error) {
	return ask[BackupStatus](ctx, a.c, "get backups", adminapi.GetBackups, adminapi.None{})
}

// RequestBackup asks for a backup, and does not wait for it. The first backup with at least the returned number has
// everything that was acknowledged before the call. [Admin.Backups] shows it, or the failure of its attempt.
func (a Admin) RequestBackup(ctx context.Context) (number uint64, _ error) {
	r, err := ask[adminapi.RequestedBackup](ctx, a.c, "request a backup", adminapi.RequestBackup, adminapi.None{})
	return r.Number, err
}

// InitStore is RequestBackup for the first backup of a new series. The cluster forgets the backups of the old series,
// which stay in their store and no longer expire. It is refused if the cluster may have cold data.
func (a Admin) InitStore(ctx context.Context) (number uint64, _ error) {
	return a.initStore(ctx, adminapi.StoreInit{})
}

// InitStoreWithColdData is InitStore for a cluster with cold data. The cluster copies that from the old series. It is
// refused unless the nodes find that series in the store.
func (a Admin) InitStoreWithColdData(ctx context.Context) (number uint64, _ error) {
	return a.initStore(ctx, adminapi.StoreInit{WithColdData: true})
}

// InitStoreAfterLoss is InitStoreWithColdData for a store that has lost the old series, whose cold data stays unreadable. The
// cluster moves further messages into that store, so a directory must be mounted.
func (a Admin) InitStoreAfterLoss(ctx context.Context) (number uint64, _ error) {
	return a.initStore(ctx, adminapi.StoreInit{ColdDataLost: true})
}

func (a Admin) initStore(ctx context.Context, req adminapi.StoreInit) (number uint64, _ error) {
	r, err := ask[adminapi.RequestedBackup](ctx, a.c, "start a new series of backups", adminapi.InitStore, req)
	return r.Number, err
}

// PinBackup exempts a backup from expiry. id is its id or its number.
func (a Admin) PinBackup(ctx context.Context, id string) error {
	return a.pin(ctx, "pin backup", id, true)
}

// UnpinBackup lets a backup expire again.
func (a Admin) UnpinBackup(ctx context.Context, id string) error {
	return a.pin(ctx, "unpin backup", id, false)
}

func (a Admin) pin(ctx context.Context, verb, id string, pinned bool) error {
	return tell(ctx, a.c, describe(verb, id), adminapi.PinBackup, adminapi.BackupPin{Backup: id, Pinned: pinned})
}
