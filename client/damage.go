package client

import (
	"context"
	"encoding/json"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// NodeDamage is what a node has found wrong in its files and its state since its start.
type NodeDamage struct {
	Scrubbed time.Time `json:"scrubbed_at,omitzero"` // when the scrub last came round; zero if it has not
	Mended   uint64    `json:"mended"`
	Lately   []Finding `json:"mended_lately"` // the last that were mended
	Waiting  []Finding `json:"waiting"`       // not mended yet
}

// Finding is one damaged thing.
type Finding struct {
	Kind   string `json:"kind"`  // segment, index, log, checkpoint, superblock or state
	Group  uint64 `json:"group"` // 0: the metadata, or a file that groups share
	File   string `json:"file"`  // in the data directory
	Detail string `json:"detail"`
}

// Damage asks the node that the client is connected to. Earlier releases answer CodeInvalidCommand.
func (c *Client) Damage(ctx context.Context) (NodeDamage, error) {
	return query(ctx, c, "damage of the node", wire.CommandGetDamage, nil, func(body []byte) (d NodeDamage, err error) {
		err = json.Unmarshal(body, &d)
		return d, err
	})
}
