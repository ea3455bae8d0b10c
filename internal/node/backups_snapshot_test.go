package node

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"galgo/internal/storage/disk/memdisk"
)

func TestSnapshotExpiresNoBackupOfARunningOriginal(t *testing.T) {
	startIndexCodec(t)
	store := t.TempDir()
	watch(t, 1, func(w *watched) {
		cfg := &w.options.Config
		cfg.System.Encryption.Enabled, cfg.System.Encryption.Key, cfg.Store.URL = false, "", store
		cfg.Backup.Interval, cfg.Backup.KeepLast, cfg.Backup.KeepDaily = 0, 1, 0
		startAndBackUp := func(i int, d *memdisk.Disk) *running {
			p := w.start(i, d)
			p.serves(w.T)
			c := w.dialOnly(i)
			defer c.Close()
			number, err := c.Admin().RequestBackup(w.Context())
			w.must(nil, err)
			w.until(func() error {
				if b, _ := p.node.engine.View().Backups().Newest(); b.Number() != number {
					return fmt.Errorf("backup %d is not made", number)
				}
				return nil
			})
			return p
		}
		wantStored := func(want string) {
			w.Helper()
			names, _ := filepath.Glob(filepath.Join(store, "*", "manifests", "0*"))
			got := ""
			for _, name := range names {
				got += name[len(name)-1:]
			}
			if got != want {
				w.Fatalf("the store has the backups %s, want %s", got, want)
			}
		}
		const afterHold = 3*seriesWatchInterval + time.Second

		d := w.halt(startAndBackUp(0, w.halt(startAndBackUp(0, empty()))))
		time.Sleep(afterHold)
		original := startAndBackUp(0, d)
		wantStored("23") // The process that has expired the first did not live to delete it.
		time.Sleep(afterHold)
		wantStored("3")

		original = w.start(0, w.halt(original)) // It must watch without having made a backup.
		original.serves(w.T)
		startAndBackUp(1, original.disk.Clone())
		time.Sleep(afterHold)
		wantStored("34")
		if original.node.backups.scheduler.Left() == nil {
			w.Error("the original does not report its copy")
		}
	})
}
