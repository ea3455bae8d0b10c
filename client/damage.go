package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// Damage returns the corruption report of the connected node.
func (c *Client) Damage(ctx context.Context) (NodeDamage, error) {
	return query(ctx, c, "damage of the node", wire.CommandGetDamage, nil, decodeJSON[NodeDamage])
}
