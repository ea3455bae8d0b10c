package groups

import (
	"context"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/sys/clock"
)

// runningCommits has the auto-commits of a node that may yet be reverted. A client that gives up a poll sends the next one at
// once, which must not start after an offset that is about to be taken back.
type runningCommits struct {
	clock clock.Clock

	mu       sync.Mutex
	byOffset map[polledOffset][]*autoCommit
}

func (r *runningCommits) add(a *autoCommit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range a.partitions {
		key := offsetOf(&a.partitions[i].poll)
		r.byOffset[key] = append(r.byOffset[key], a)
	}
}

func (r *runningCommits) remove(a *autoCommit) {
	r.mu.Lock()
	for i := range a.partitions {
		key := offsetOf(&a.partitions[i].poll)
		if r.byOffset[key] = slices.DeleteFunc(r.byOffset[key], func(other *autoCommit) bool { return other == a }); len(r.byOffset[key]) == 0 {
			delete(r.byOffset, key)
		}
	}
	r.mu.Unlock()
	for _, resume := range a.waiting {
		resume()
	}
}

func (r *runningCommits) has(key polledOffset) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byOffset[key]) > 0
}

// afterRevert calls resume when the last commit of the offset has ended, if its client has left, and otherwise at once.
// Earlier ones can no longer be reverted.
func (r *runningCommits) afterRevert(key polledOffset, resume func()) {
	r.mu.Lock()
	all := r.byOffset[key]
	if last := len(all) - 1; last >= 0 && all[last].isAbandoned(r.clock.Now()) {
		all[last].waiting = append(all[last].waiting, resume)
		r.mu.Unlock()
		return
	}
	r.mu.Unlock()
	resume()
}

// awaitRevert is afterRevert for a poll. It returns false after a timeout.
func (c *Consumer) awaitRevert(ctx context.Context, kind galgo.ConsumerKind, from pollSource, strategy galgo.PollingStrategy) bool {
	key, running := polledOffset{from.partition.Group, kind, from.key}, &c.offsets.running
	return strategy.Kind != galgo.PollNext || !running.has(key) ||
		await.True(ctx, c.waiter, func(done func(bool)) { running.afterRevert(key, func() { done(true) }) })
}
