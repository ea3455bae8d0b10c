package engine

import (
	"galgo/internal/partition"
	"galgo/internal/shard"
)

// Trim implements backend.Backend.
func (e *Engine) Trim(req partition.OffsetRequest, done func(partition.OffsetReply)) {
	e.writeOffset(req, (*shard.Data).Trim, done)
}

// Confirm implements backend.Backend.
func (e *Engine) Confirm(req partition.OffsetRequest, done func(partition.OffsetReply)) {
	e.writeOffset(req, (*shard.Data).Confirm, done)
}
