package clock

import (
	"context"
	"sync"
	"time"
)

// Limiter spaces out work so that it keeps to a number of bytes per second. It is safe for concurrent use.
type Limiter struct {
	clock Clock

	mu     sync.Mutex
	bucket Bucket
}

// NewLimiter returns a limiter of rate bytes per second. 0 means no limit.
func NewLimiter(c Clock, rate uint64) *Limiter {
	return &Limiter{clock: c, bucket: Bucket{Rate: float64(rate)}}
}

// Wait returns when n more bytes may be moved, or with the cause of ctx's end.
func (l *Limiter) Wait(ctx context.Context, n int) error {
	if l.bucket.Rate == 0 {
		return context.Cause(ctx)
	}
	now := l.clock.Now()
	l.mu.Lock()
	ahead := l.bucket.Add(float64(n), now)
	l.mu.Unlock()
	if wait := time.Duration(ahead / l.bucket.Rate * float64(time.Second)); wait > 0 {
		l.clock.Wait(ctx, nil, now.Add(wait))
	}
	return context.Cause(ctx)
}
