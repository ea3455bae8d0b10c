package broker

import (
	"context"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
)

// Await is await.Call for the request that the connection is serving.
func Await[T any](ctx context.Context, c *Conn, start func(done func(T)), late func(T)) (result T, ok bool) {
	return await.Call(ctx, &c.waiter, start, late)
}

// Retry is await.Waiter.Retry for the request that the connection is serving.
func (c *Conn) Retry(ctx context.Context, run func() galgo.Code) galgo.Code {
	return c.waiter.Retry(ctx, run)
}

// MeasureWaits returns a stopwatch that runs while the connection waits for memory, a disk or other nodes.
func MeasureWaits(c *Conn) *await.Stopwatch { return c.waiter.MeasureWaits() }

// Refresh waits until the metadata of this node includes everything that any node acknowledged before the call.
func (c *Conn) Refresh(ctx context.Context) bool {
	return await.True(ctx, &c.waiter, c.broker.backend.Fresh)
}

// Reach waits until this node has applied a metadata op that a client has seen, possibly at another node.
func (c *Conn) Reach(ctx context.Context, op uint64) bool {
	return c.broker.AppliedOp() >= op || c.Refresh(ctx) && c.broker.AppliedOp() >= op
}

// propose runs an operation of the metadata group. It returns false after a timeout; see await.Call for late.
func (c *Conn) propose(ctx context.Context, request metadata.Request, late func(metadata.Response)) (metadata.Response, bool) {
	if c.View().HasHostACLs() && request.Operation.InSession() {
		request.Host = c.fetcher.Host
	}
	if c.View().DependsOnOrigin() {
		c.View().ReportTolerated(&request)
	}
	return Await(ctx, c, func(done func(metadata.Response)) { c.broker.backend.Metadata(request, done) }, late)
}
