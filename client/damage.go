package client

import (
	"context"
	"encoding/json"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// NodeDamage is the corruption that a node has found in its files and its replicated state since it
// started.
type NodeDamage struct {
	Scrubbed time.Time `json:"scrubbed_at,omitzero"` // when the last scrub completed; zero if none has
	Mended   uint64    `json:"mended"`
	Lately   []Finding `json:"mended_lately"` // the most recent repairs
	Waiting  []Finding `json:"waiting"`       // not repaired yet
}

// Finding is one instance of corruption.
type Finding struct {
	Kind   string `json:"kind"`  // segment, index, log, checkpoint, superblock or state
	Group  uint64 `json:"group"` // 0: the metadata, or a file that groups share
	File   string `json:"file"`  // in the data directory
	Detail string `json:"detail"`
}

// Damage returns the corruption report of the connected node. Earlier releases return
// CodeInvalidCommand.
func (c *Client) Damage(ctx context.Context) (NodeDamage, error) {
	return query(ctx, c, "damage of the node", wire.CommandGetDamage, nil, func(body []byte) (d NodeDamage, err error) {
		err = json.Unmarshal(body, &d)
		return d, err
	})
}
