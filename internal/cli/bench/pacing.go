package bench

import (
	"context"
	"sync/atomic"
	"time"
)

// quota is a number of messages or operations that workers share.
type quota struct{ left atomic.Int64 }

func newQuota(n uint64) *quota {
	q := &quota{}
	q.left.Store(int64(min(n, 1<<62)))
	return q
}

// take takes up to n from the quota, and returns how many it got.
func (q *quota) take(n int) int {
	left := q.left.Add(-int64(n))
	return int(max(0, int64(n)+min(left, 0)))
}

// pacer limits the combined rate of workers; nil means no limit. Its schedule is fixed from the
// start, so workers that fall behind catch up.
type pacer struct {
	start    time.Time
	interval float64 // ns from one message to the next
	messages atomic.Int64
}

func (b *Bench) newPacer() *pacer {
	if b.cfg.Rate == 0 {
		return nil
	}
	return &pacer{start: time.Now(), interval: float64(b.cfg.MessageSize) / float64(b.cfg.Rate) * 1e9}
}

// due counts n more messages, and returns the time at which the rate limit allows sending them.
// Without a limit it returns the zero time.
func (p *pacer) due(n int) time.Time {
	if p == nil {
		return time.Time{}
	}
	return p.start.Add(time.Duration(min(float64(p.messages.Add(int64(n)))*p.interval, 1<<62)))
}

// awaitTime waits until due. It sleeps in steps, because a timer would allocate for each batch.
func awaitTime(ctx context.Context, due time.Time) error {
	for !due.IsZero() && time.Now().Before(due) {
		if err := ctx.Err(); err != nil {
			return err
		}
		time.Sleep(min(time.Until(due), 50*time.Millisecond))
	}
	return nil
}
