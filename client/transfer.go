package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// NodeTransfers is the progress of a node that catches up by copying segments from other nodes.
type NodeTransfers struct {
	Partitions   int    `json:"partitions"`               // that are catching up; 0 if the node has caught up
	WithoutSpace int    `json:"partitions_without_space"` // of them, those that wait for free disk space
	BytesDone    uint64 `json:"bytes_done"`
	BytesLeft    uint64 `json:"bytes_left"`
	Rate         uint64 `json:"bytes_per_second"`
	RateLimit    uint64 `json:"rate_limit"`             // bytes per second; 0 means none
	SecondsLeft  uint64 `json:"seconds_left,omitempty"` // 0 if nothing is left, or there is no rate
}

// Transfers watches and steers how the connected node catches up.
type Transfers struct{ c *Client }

// Transfers returns the transfers of the connected node. It sends no request.
func (c *Client) Transfers() Transfers { return Transfers{c} }

// Status returns their progress.
func (t Transfers) Status(ctx context.Context) (NodeTransfers, error) {
	return query(ctx, t.c, "transfers of the node", wire.CommandGetTransfers, nil, decodeJSON[NodeTransfers])
}

// SetRate limits the bytes per second at which the node copies old messages, until it restarts. 0
// means no limit. It returns the progress.
func (t Transfers) SetRate(ctx context.Context, bytes uint64) (NodeTransfers, error) {
	return query(ctx, t.c, "set the transfer rate", wire.CommandSetTransferRate, wire.TransferRate(bytes), decodeJSON[NodeTransfers])
}
