package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"galgo/internal/broker/limits"
)

// ConcurrencyLimit limits the requests that a route serves at a time. A stalled client loses its
// slot when others wait.
type ConcurrencyLimit struct {
	Limit string // the name in metrics and in the log
	Max   int64

	once sync.Once
	pool *limits.MemoryPool // each request takes one unit
}

// Acquire waits for a slot, and reports false if ctx ends first. Otherwise the route must call
// Release.
func (t *ConcurrencyLimit) Acquire(ctx context.Context, r *Request) bool {
	limits := r.Server.Broker.Limits()
	t.once.Do(func() { t.pool = limits.NewMemoryPool(t.Limit, t.Max+1) }) // A pool keeps one unit free.
	err := t.pool.Acquire(ctx, 1)
	if err != nil && r.Context().Err() == nil {
		limits.Refused(t.Limit, slog.String("address", r.RemoteAddr))
	}
	return err == nil
}

// Release frees a slot.
func (t *ConcurrencyLimit) Release() { t.pool.Release(1) }

// AwaitClient starts stall detection for a request that holds a slot. Call it before reading a
// short body or writing a short response, and call end afterwards.
func (t *ConcurrencyLimit) AwaitClient(r *Request) (end func()) {
	transfer := t.pool.NewTransfer(r.Conn.Address, func() {
		_ = http.NewResponseController(r.w).SetReadDeadline(time.Now()) // fails only if there is no connection
		r.writeUntil(time.Now())
	})
	transfer.Begin(1, 0)
	return func() { transfer.End(1) }
}
