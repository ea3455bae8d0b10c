package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// Level returns the feature level as the connected node sees it.
func (c *Client) Level(ctx context.Context) (ClusterLevel, error) {
	return query(ctx, c, "level of the cluster", wire.CommandGetLevel, nil, decodeJSON[ClusterLevel])
}
