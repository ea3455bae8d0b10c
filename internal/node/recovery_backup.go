package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/backup/restore"
	"galgo/internal/cluster/recovery"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// backupSearchTimeout keeps a store that hangs from holding up a recovery.
const backupSearchTimeout = 30 * time.Second

// newestBackup is recovery.Request.NewestBackup. It tries every series, because the survivors may not know the newest.
func newestBackup(ctx context.Context, extras Extras, settings config.Store, cluster metadata.ClusterID) (_ *recovery.Backup, failure error) {
	ctx, cancel := context.WithTimeout(ctx, backupSearchTimeout)
	defer cancel()
	keys, err := StoreKeys(settings)
	if err != nil {
		return nil, err
	}
	store, err := extras.OpenStore(settings, settings.URL)
	if err != nil {
		return nil, err
	}
	all, unreadable, err := archive.List(ctx, clock.System{}, store)
	if err == nil && len(all) == 0 { // A directory that is not mounted looks like this.
		err = archive.NoBackups(store)
	}
	failure = cmp.Or(cmp.Or(unreadable...), err)
	for i, m := range slices.Backward(all) {
		if i+1 < len(all) && all[i+1].ID.Series == m.ID.Series {
			continue
		}
		var c *restore.Contents
		series, err := archive.Open(ctx, store, m.ID.Series, keys)
		if err == nil {
			c, err = restore.ReadContents(ctx, series, &m)
		}
		if err == nil && c.ClusterID() == cluster {
			return &recovery.Backup{ID: m.ID.String(), Time: uint64(m.Time.UnixMicro()), Metadata: c.View, End: c.End}, failure
		}
		failure = cmp.Or(failure, err)
	}
	return nil, failure
}
