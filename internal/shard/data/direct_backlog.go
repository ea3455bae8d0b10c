package data

import "galgo/internal/replica"

// backlogMin is the number of unsynced bytes that memory-durability topics may always have in direct writes.
const backlogMin = 64 << 20

// paceTicks is roughly the period over which the throughput of the disk is averaged.
const paceTicks = 4 * replica.SyncAfterTicks

// backlog counts the unsynced direct writes of a shard's memory-durability topics. These topics
// promise a sync within a second, so producers may be ahead of the disk by what it can write in
// that time. Without a limit, the page cache would hold gigabytes for a slow disk.
type backlog struct {
	bytes int64
	syncs int // running syncs

	// The throughput of the disk is syncedBytes per busyTicks, which counts the ticks with a
	// running sync.
	syncedBytes, busyTicks int64
}

func (b *backlog) tick() {
	if b.syncs == 0 {
		return
	}
	b.busyTicks++
	if b.busyTicks > paceTicks {
		b.syncedBytes, b.busyTicks = b.syncedBytes/2, b.busyTicks/2
	}
}

// synced records the end of a sync.
func (b *backlog) synced(bytes int64) {
	b.syncs--
	b.bytes -= bytes
	b.syncedBytes += bytes
}

// pressing reports whether syncs should start early, so that the backlog does not fill up while the
// disk is idle.
func (b *backlog) pressing() bool { return b.bytes > backlogMin/4 }

func (b *backlog) full() bool {
	return b.bytes > backlogMin && b.bytes > b.syncedBytes*replica.SyncAfterTicks/(b.busyTicks+1)
}
