package clock

import (
	"context"
	"sync"
	"time"
)

// Limiter spaces out work so that it keeps to a number of bytes per second. It is safe for concurrent use.
type Limiter struct {
	clock Clock
	rate  uint64

	mu   sync.Mutex
	free time.Time // when the bytes that were admitted so far are paid for
}

// NewLimiter returns a limiter of rate bytes per second. 0 means no limit.
func NewLimiter(c Clock, rate uint64) *Limiter { return &Limiter{clock: c, rate: rate} }

// Wait returns when n more bytes may be moved, or with the cause of ctx's end.
func (l *Limiter) Wait(ctx context.Context, n int) error {
	if l.rate == 0 {
		return context.Cause(ctx)
	}
	now := l.clock.Now()
	l.mu.Lock()
	start := l.free
	if start.Before(now) {
		start = now
	}
	l.free = start.Add(time.Duration(float64(n) / float64(l.rate) * float64(time.Second)))
	l.mu.Unlock()
	if start.After(now) {
		l.clock.Wait(ctx, nil, start)
	}
	return context.Cause(ctx)
}
