package shard

import (
	"sync"
	"sync/atomic"
)

// CleanerQueues bounds the CPU and memory of compaction on a node, however many shards it has. One short and one long
// pass run at a time, so that a small partition does not grow while a large one takes hours.
type CleanerQueues struct{ Short, Long CleanerQueue }

// ShortPassDivisor divides the memory of a long pass to give that of a short one.
const ShortPassDivisor = 4

// Memory returns the bytes that the running passes may take, given those of a long one. It does not block.
func (q *CleanerQueues) Memory(long int64) (bytes int64) {
	if q.Long.Busy() {
		bytes += long
	}
	if q.Short.Busy() {
		bytes += long / ShortPassDivisor
	}
	return bytes
}

// CleanerQueue lets shards take turns. The zero value is ready for use, and safe for concurrent use.
type CleanerQueue struct {
	mu      sync.Mutex
	waiting []func() // the first has the turn
	busy    atomic.Bool
}

// Enter calls start when it is the caller's turn. start must not block, and Leave must follow it.
func (q *CleanerQueue) Enter(start func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting = append(q.waiting, start); len(q.waiting) == 1 {
		q.busy.Store(true)
		start()
	}
}

// Busy reports whether any shard has the turn.
func (q *CleanerQueue) Busy() bool { return q.busy.Load() }

// Leave ends a turn.
func (q *CleanerQueue) Leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = q.waiting[1:]
	q.busy.Store(len(q.waiting) > 0)
	if len(q.waiting) > 0 {
		q.waiting[0]()
	}
}
