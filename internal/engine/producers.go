package engine

import (
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Producers implements backend.Backend.
func (e *Engine) Producers(group uint64, done func(producers []partition.ProducerState, ok bool)) {
	e.read(group, func(d *data.Shard) { done(data.Producers(d, vsr.GroupID(group))) }, func() { done(nil, false) })
}
