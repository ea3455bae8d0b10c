package broker

import (
	"context"

	"galgo"
	"galgo/internal/partition"
)

// Producers lists the sequenced producers of this node's replica of a partition. The caller checks the permission.
func Producers(ctx context.Context, c *Conn, group uint64) ([]partition.ProducerState, galgo.Code) {
	type response struct {
		producers []partition.ProducerState
		ok        bool
	}
	var r response
	code := c.Retry(ctx, func() galgo.Code {
		r, _ = Await(ctx, c, func(done func(response)) {
			c.broker.backend.Producers(group, func(all []partition.ProducerState, ok bool) { done(response{all, ok}) })
		}, nil)
		if !r.ok {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	})
	return r.producers, code
}
