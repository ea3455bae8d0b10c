package restore

import (
	"context"
	"slices"
	"sync"
	"time"

	"galgo/internal/sys/clock"
)

// budget is a weighted semaphore that waits through a clock. It serves waiters in order, and takes a request above its
// size for all of it.
type budget struct {
	clock clock.Clock
	size  uint64

	mu      sync.Mutex
	used    uint64
	waiting []*budgetWaiter
}

type budgetWaiter struct {
	n       uint64
	granted chan struct{}
}

func newBudget(c clock.Clock, size uint64) *budget { return &budget{clock: c, size: size} }

// tryAcquire takes n if that needs no waiting.
func (b *budget) tryAcquire(n uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting) == 0 && b.take(n)
}

func (b *budget) take(n uint64) bool {
	fits := b.used+min(n, b.size) <= b.size
	if fits {
		b.used += min(n, b.size)
	}
	return fits
}

// acquire takes n, or returns the cause of ctx's end.
func (b *budget) acquire(ctx context.Context, n uint64) error {
	if b.tryAcquire(n) {
		return nil
	}
	w := &budgetWaiter{n, make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, w)
	b.mu.Unlock()
	b.release(0) // Others may have released enough since the first try.
	if b.clock.Wait(ctx, w.granted, time.Time{}) {
		return nil
	}
	b.mu.Lock()
	if i := slices.Index(b.waiting, w); i >= 0 {
		b.waiting, n = slices.Delete(b.waiting, i, i+1), 0
	}
	b.mu.Unlock()
	b.release(n)
	return context.Cause(ctx)
}

// release gives n back. It never waits.
func (b *budget) release(n uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.used -= min(n, b.size); len(b.waiting) > 0 && b.take(b.waiting[0].n); b.waiting = slices.Delete(b.waiting, 0, 1) {
		close(b.waiting[0].granted)
	}
}
