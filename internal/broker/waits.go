package broker

import (
	"context"
	"time"

	"galgo/internal/clock"
)

// Wait has a poll wait for messages. It is woken by commits: a partition in which nothing happens costs nothing.
type Wait struct {
	For   time.Duration // at most; 0: not at all
	Bytes int           // of batch records that are enough; 0: any message is
}

// deadline is when a poll that begins now serves what there is; zero if it does not wait.
func (w Wait) deadline(c clock.Clock) time.Time {
	if w.For <= 0 {
		return time.Time{}
	}
	return c.Now().Add(w.For)
}

// enough reports whether a poll for so many messages need not wait for more. It has no room for more if it does not end
// with the last message there is.
func (w Wait) enough(m *Messages, count uint32) bool {
	return m.Count >= count || m.Count > 0 && (m.Bytes >= w.Bytes || m.Last < m.plan.Current)
}

// missing is how many bytes have to arrive before it is worth while to look again.
func (w Wait) missing(m *Messages) uint64 { return uint64(max(w.Bytes-m.Bytes, 1)) }

// arrival is when so many bytes have arrived in a consensus group, see partition.Snapshot.
type arrival struct{ group, arrived uint64 }

// awaitMore waits for an arrival, and reports whether it came before the deadline.
func (c *Conn) awaitMore(ctx context.Context, more arrival, deadline time.Time) bool {
	woken := make(chan struct{}, 1)
	stop := c.broker.backend.Watch(more.group, more.arrived, func() { woken <- struct{}{} })
	defer stop()
	defer c.Begin() // what follows has its own time
	c.link.Flush()
	return c.broker.clock.Wait(ctx, woken, deadline)
}
