package client

import (
	"context"
	"encoding/json"

	"galgo/internal/protocol/iggy/wire"
)

// ClusterLevel is the feature level of a cluster as one node sees it. The level determines which
// operations and formats the cluster uses. It is raised to the highest that all nodes allow, and
// never lowered.
type ClusterLevel struct {
	Level     int    `json:"level"`
	Known     int    `json:"highest_known"`        // highest level that the node's release supports
	Allowed   int    `json:"highest_allowed"`      // below Known if the node's cluster.level_max limits it
	ClusterID string `json:"cluster_id,omitempty"` // random; empty below level 3
}

// Level returns the feature level as the connected node sees it. Releases that do not support
// feature level 3 return CodeInvalidCommand.
func (c *Client) Level(ctx context.Context) (ClusterLevel, error) {
	return query(ctx, c, "level of the cluster", wire.CommandGetLevel, nil, func(body []byte) (l ClusterLevel, err error) {
		err = json.Unmarshal(body, &l)
		return l, err
	})
}
