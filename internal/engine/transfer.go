package engine

import (
	"galgo/internal/backend"
	"galgo/internal/shard"
)

// transferControl observes and limits the transfers of all shards.
type transferControl struct{ transfers *shard.TransferMeter }

// Transfers implements backend.Backend.
func (t *transferControl) Transfers() backend.TransferStatus { return t.transfers.Status() }

// SetTransferRate implements backend.Backend.
func (t *transferControl) SetTransferRate(bytes uint64) { t.transfers.SetLimit(bytes) }
