package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"galgo/internal/broker"
)

// Turns bounds the requests that a route serves at a time. Clients that stall lose their turn when others wait.
type Turns struct {
	Limit string // the name in metrics and in the log
	Max   int64

	once sync.Once
	pool *broker.MemoryPool // each request takes one unit
}

// Take waits for a turn, and reports false if ctx ends first. Otherwise the route calls Release.
func (t *Turns) Take(ctx context.Context, r *Request) bool {
	limits := r.Server.Broker.Limits()
	t.once.Do(func() { t.pool = limits.NewMemoryPool(t.Limit, t.Max+1) }) // A pool keeps one unit free.
	err := t.pool.Acquire(ctx, 1)
	if err != nil && r.Context().Err() == nil {
		limits.Refused(t.Limit, slog.String("address", r.RemoteAddr))
	}
	return err == nil
}

// Release gives a turn back.
func (t *Turns) Release() { t.pool.Release(1) }

// AwaitClient is called before a request that has a turn reads a short body or writes a short response, and end afterwards.
func (t *Turns) AwaitClient(r *Request) (end func()) {
	transfer := t.pool.NewTransfer(r.Conn.Address, func() {
		_ = http.NewResponseController(r.w).SetReadDeadline(time.Now()) // fails only where there is no connection
		r.writeUntil(time.Now())
	})
	transfer.Begin(1, 0)
	return func() { transfer.End(1) }
}
