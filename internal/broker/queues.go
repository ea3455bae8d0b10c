package broker

import (
	"context"

	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/schema"
)

// Dispatch returns the service that delivers the messages of queues. The node must run it.
func (b *Broker) Dispatch() *dispatch.Service { return b.dispatch }

// Dispatch returns that service for one request of a user.
func (c *Conn) Dispatch(ctx context.Context, who schema.Actor) dispatch.Caller {
	return c.broker.dispatch.For(ctx, &c.waiter, &c.fetcher, who)
}
