package node

import (
	"time"

	"galgo/internal/backup/restore"
	"galgo/internal/broker"
	"galgo/internal/config"
)

// restorer is the restore service as the broker uses it.
type restorer struct{ *restore.Service }

func (r restorer) Imported() (partitions, bytes uint64) {
	p := r.Progress()
	return uint64(p.Imported), p.DoneBytes
}

func backupSettings(c *config.Config) broker.BackupSettings {
	url, err := config.ParseStoreURL(c.Store.URL)
	if err != nil { // Only an empty one has passed the validation.
		return broker.BackupSettings{}
	}
	return broker.BackupSettings{
		Store: url.String(), Encrypted: c.Store.KeyFile != "",
		Interval: uint64((c.Backup.Interval + time.Second - 1) / time.Second), KeepLast: uint32(c.Backup.KeepLast), KeepDaily: uint32(c.Backup.KeepDaily),
	}
}
