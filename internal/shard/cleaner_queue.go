package shard

import "sync"

// CleanerQueues bounds the CPU and memory of compaction on a node, however many shards it has. One short and one long
// pass run at a time, so that a small partition does not grow while a large one takes hours.
type CleanerQueues struct{ Short, Long CleanerQueue }

// CleanerQueue lets shards take turns. The zero value is ready for use, and safe for concurrent use.
type CleanerQueue struct {
	mu      sync.Mutex
	waiting []func() // the first has the turn
}

// Enter calls start when it is the caller's turn. start must not block, and Leave must follow it.
func (q *CleanerQueue) Enter(start func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting = append(q.waiting, start); len(q.waiting) == 1 {
		start()
	}
}

// Leave ends a turn.
func (q *CleanerQueue) Leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting = q.waiting[1:]; len(q.waiting) > 0 {
		q.waiting[0]()
	}
}
