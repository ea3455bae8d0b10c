package broker

import (
	"context"
	"errors"

	"galgo/internal/broker/quota"
	"galgo/internal/metadata"
)

// Quotas returns the byte rates of the users at this node.
func (b *Broker) Quotas() *quota.Meter { return b.quotas }

// ErrOverQuota ends a connection whose send has waited for too long. A protocol that pipelines cannot refuse a send
// that it has not read, and its client sends it again.
var ErrOverQuota = errors.New("the user is far beyond its quota producer_byte_rate: send smaller batches over fewer connections, or raise the quota")

// AwaitSendQuota waits until the session may send again. A protocol calls it before it reads the messages of a request.
func (c *Conn) AwaitSendQuota(ctx context.Context, s *Session) error {
	if s == nil || c.broker.quotas.Delay(s.Actor, metadata.Produce) == 0 {
		return nil
	}
	c.link.Flush()
	c.liveness.serving.Store(true) // The client is not silent, although its heartbeats are not read.
	defer c.liveness.served()
	if c.broker.quotas.Wait(ctx, s.Actor, metadata.Produce) {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return ErrOverQuota
}
