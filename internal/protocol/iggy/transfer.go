package iggy

import (
	"context"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

func (c *conn) getTransfers(ctx context.Context, r *request) {
	status, code := r.worker.QueryNode(ctx, r.session).Transfers()
	c.respondJSON(ctx, r, status, code)
}

func (c *conn) setTransferRate(ctx context.Context, r *request) {
	rate, err := wire.DecodeTransferRate(r.body)
	code := galgo.CodeInvalidCommand
	if err == nil {
		code = r.worker.QueryNode(ctx, r.session).SetTransferRate(uint64(rate))
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.getTransfers(ctx, r)
}
