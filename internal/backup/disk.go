package backup

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"galgo/internal/storage/space"
	"galgo/internal/sys/clock"
)

const (
	// diskInterval is how often the disk is checked while a cut keeps files.
	diskInterval = 100 * time.Millisecond
	// fullDiskGrace is how long a cut may keep files on a disk that was full before it. A full cluster needs backups too.
	fullDiskGrace = 30 * time.Second
)

var errDiskShort = errors.New("the disk ran short of space while the backup kept files from retention; free some space, and check the speed of the store and store.rate")

// Disk is the part of space.Manager that backups watch.
type Disk interface {
	Level() space.Level
	Headroom() uint64
}

// WatchDisk makes backups give up the files that they keep on this node before those fill its disk.
// It must be called before the holder is used.
func (h *Holder) WatchDisk(d Disk, log *slog.Logger) { h.disk, h.log = d, log }

// guardDisk calls release if the disk gets shorter of space while a cut keeps its files. The next level may be the one at
// which sends are refused, so half of the way there is enough.
func (h *Holder) guardDisk(keeps func() bool, release func()) {
	if h.disk == nil {
		return
	}
	before, room, began := h.disk.Level(), h.disk.Headroom(), h.clock.Now()
	h.clock.Go(func() {
		for clock.Sleep(context.Background(), h.clock, diskInterval) && keeps() {
			if level := h.disk.Level(); level > before || h.disk.Headroom() < room/2 || level >= space.Full && h.clock.Now().Sub(began) >= fullDiskGrace {
				release()
			}
		}
	})
}
