package client

import (
	"context"
	"encoding/json"

	"galgo/internal/protocol/iggy/wire"
)

// ClusterLevel is the level of a cluster as one node sees it. The level decides which operations and
// formats the cluster uses. It is raised to the highest that all nodes allow, and never lowered.
type ClusterLevel struct {
	Level     int    `json:"level"`
	Known     int    `json:"highest_known"`        // by the release that the node runs
	Allowed   int    `json:"highest_allowed"`      // below Known if cluster.level_max of the node says so
	ClusterID string `json:"cluster_id,omitempty"` // random; empty below level 3
}

// Level asks the node that the client is connected to. Releases below level 3 answer CodeInvalidCommand.
func (c *Client) Level(ctx context.Context) (ClusterLevel, error) {
	return query(ctx, c, "level of the cluster", wire.CommandGetLevel, nil, func(body []byte) (l ClusterLevel, err error) {
		err = json.Unmarshal(body, &l)
		return l, err
	})
}
