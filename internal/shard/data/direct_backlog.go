package data

import "galgo/internal/replica"

// backlogMin is how many bytes memory topics may always have placed and not synced.
const backlogMin = 64 << 20

// paceTicks is about how far back the pace of the disk is remembered.
const paceTicks = 4 * replica.SyncAfterTicks

// backlog is what the memory topics of a shard have placed and not synced. They promise a sync
// within a second, so producers may be ahead of the disk by what it takes in that time. Without
// a bound the system would hold gigabytes for a slow disk.
type backlog struct {
	bytes int64
	syncs int // under way

	// The pace of the disk: it has synced so many bytes in so many ticks with a sync under way.
	syncedBytes, busyTicks int64
}

func (b *backlog) tick() {
	if b.syncs == 0 {
		return
	}
	if b.busyTicks++; b.busyTicks > paceTicks {
		b.syncedBytes, b.busyTicks = b.syncedBytes/2, b.busyTicks/2
	}
}

// synced notes the end of a sync.
func (b *backlog) synced(bytes int64) {
	b.syncs--
	b.bytes -= bytes
	b.syncedBytes += bytes
}

// pressing reports whether syncs should begin before their time, so that the backlog does not
// become full while the disk is idle.
func (b *backlog) pressing() bool { return b.bytes > backlogMin/4 }

func (b *backlog) full() bool {
	return b.bytes > backlogMin && b.bytes > b.syncedBytes*replica.SyncAfterTicks/(b.busyTicks+1)
}
