package wal

import (
	"errors"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

// The end of a file is synced by the writer, which may have waited behind a sync that failed. The
// system then reports success, though the bytes are lost.
func TestSyncBehindAFailedOneFails(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.EnsureSpare(1))
	must(t, l.Write([]Record{newPrepares().next(1, 10)}, false))
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	if first, second := l.Sync(), l.roll(); !errors.Is(first, ErrPoisoned) || !errors.Is(second, ErrPoisoned) {
		t.Errorf("first sync: %v; second: %v; want both to fail", first, second)
	}
}
