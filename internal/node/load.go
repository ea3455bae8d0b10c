package node

import (
	"context"

	"galgo/internal/backend"
	"galgo/internal/cluster/router"
)

// reportLoad responds to another node's request for the load of this one.
func (c *cluster) reportLoad(respond func([]byte)) {
	b := c.broker.Load()
	if b == nil {
		respond(nil)
		return
	}
	go func() { respond(router.AppendLoad(nil, b.Load())) }() // A slow disk must not block the connection.
}

// peerLoad implements broker.Options.PeerLoad.
func (c *cluster) peerLoad(ctx context.Context, replica uint8) (backend.Load, bool) {
	if c == nil {
		return backend.Load{}, false
	}
	return router.RequestLoad(ctx, c.links, replica)
}
