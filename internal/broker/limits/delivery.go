package limits

import (
	"log/slog"
	"sync"
	"time"

	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

const (
	// bufferedTime is how long the buffers of a connection may take data although its client reads nothing.
	bufferedTime = time.Second
	// contestMemory is how long a reader that has lost its turn may need to come back for the next.
	contestMemory = time.Minute
	// contestTimeoutMax bounds what a client that reads ever more slowly can cost other readers.
	contestTimeoutMax = 16 * buffer.HoldTimeout
)

// Delivery is a response with an oversize batch on its way to a client. It keeps the turn of that batch (see buffer.Turn), at
// a speed that the client chooses. So it is aborted once it has taken buffer.HoldTimeout and somebody waits for memory.
//
// The methods of a nil Delivery do nothing.
type Delivery struct {
	pool, quota *MemoryPool
	address     string
	bytes       int
	abort       func()
	began       time.Time

	mu          sync.Mutex
	timer       clock.Timer
	movedAt     time.Time // zero if the transport does not tell
	lost, ended bool
}

// contest keeps a slow reader from losing the turn to other readers for ever. Each time that one loses it, the next may keep
// it twice as long, until a response that has needed such time is complete. Replication takes no part in that, and never waits longer.
type contest struct {
	mu      sync.Mutex
	timeout time.Duration
	until   time.Time
}

func (c *contest) timeoutAt(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Before(c.until) {
		return c.timeout
	}
	return buffer.HoldTimeout
}

func (c *contest) set(now time.Time, timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timeout, c.until = timeout, now.Add(timeout+contestMemory)
}

// Deliver begins the delivery of a response of so many bytes, or returns nil if that is not oversize. abort must make the write
// fail, and must not call the delivery. It may be called several times, but not after End has returned. quota is the other pool to
// which the response is charged, or else p.
func (p *MemoryPool) Deliver(quota *MemoryPool, address string, bytes int, abort func()) *Delivery {
	if !buffer.IsOversize(bytes) {
		return nil
	}
	d := &Delivery{pool: p, quota: quota, address: address, bytes: bytes, abort: abort, began: p.limits.clock.Now()}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer = p.limits.clock.AfterFunc(buffer.HoldTimeout, d.yieldIfAwaited)
	return d
}

func (d *Delivery) yieldIfAwaited() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended {
		return
	}
	d.timer.Reset(pressureInterval)
	l := d.pool.limits
	now := l.clock.Now()
	byReplication, byOthers := buffer.Awaited()
	byOthers = byOthers || d.pool.budget.waiters.Load()+d.quota.budget.waiters.Load() > 0 // It may fill a pool, so that no reader gets as far as a turn.
	timeout := l.contest.timeoutAt(now)
	if !d.lost && (byReplication || byOthers && now.Sub(d.began) >= timeout) {
		d.lost = true
		reads := d.movedAt.IsZero() || d.movedAt.Sub(d.began) > bufferedTime
		if reads && !byReplication {
			l.contest.set(now, min(2*timeout, contestTimeoutMax))
		}
		l.Refused(d.pool.name, slog.String("address", d.address), slog.Int("bytes", d.bytes),
			slog.String("reason", "a slow client was disconnected, because others wait for the memory of its large batch; give the node more memory"))
	}
	if d.lost {
		d.abort()
	}
}

// Moved notes that the client has taken a part of the response.
func (d *Delivery) Moved() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.movedAt = d.pool.limits.clock.Now()
}

// End ends the delivery, and reports whether it was aborted. Further calls only report that.
func (d *Delivery) End() (aborted bool) {
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.ended && !d.lost && d.pool.limits.clock.Now().Sub(d.began) >= buffer.HoldTimeout {
		d.pool.limits.contest.set(d.began, buffer.HoldTimeout)
	}
	d.ended = true
	d.timer.Stop()
	return d.lost
}
