package clock

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Semaphore is a weighted semaphore that waits through a clock. It serves waiters in order, and takes a request above its
// size for all of it.
type Semaphore struct {
	clock Clock
	size  uint64

	mu      sync.Mutex
	used    uint64
	waiting []*semaphoreWaiter
}

type semaphoreWaiter struct {
	n       uint64
	granted chan struct{}
}

// NewSemaphore returns one of which nothing is taken.
func NewSemaphore(c Clock, size uint64) *Semaphore { return &Semaphore{clock: c, size: size} }

// TryAcquire takes n if that needs no waiting.
func (s *Semaphore) TryAcquire(n uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.waiting) == 0 && s.take(n)
}

func (s *Semaphore) take(n uint64) bool {
	fits := s.used+min(n, s.size) <= s.size
	if fits {
		s.used += min(n, s.size)
	}
	return fits
}

// Acquire takes n, or returns the cause of ctx's end.
func (s *Semaphore) Acquire(ctx context.Context, n uint64) error {
	if s.TryAcquire(n) {
		return nil
	}
	w := &semaphoreWaiter{n, make(chan struct{})}
	s.mu.Lock()
	s.waiting = append(s.waiting, w)
	s.mu.Unlock()
	s.Release(0) // Others may have released enough since the first try.
	if s.clock.Wait(ctx, w.granted, time.Time{}) {
		return nil
	}
	s.mu.Lock()
	if i := slices.Index(s.waiting, w); i >= 0 {
		s.waiting, n = slices.Delete(s.waiting, i, i+1), 0
	}
	s.mu.Unlock()
	s.Release(n)
	return context.Cause(ctx)
}

// Release gives n back. It never waits.
func (s *Semaphore) Release(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.used -= min(n, s.size); len(s.waiting) > 0 && s.take(s.waiting[0].n); s.waiting = slices.Delete(s.waiting, 0, 1) {
		close(s.waiting[0].granted)
	}
}
