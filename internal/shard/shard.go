package shard

import (
	"errors"

	"galgo/internal/partition"
	"galgo/internal/replica"
)

// ErrCheckpointsFailing means that checkpoints have failed for so long that the node stops instead
// of letting its WAL grow.
var ErrCheckpointsFailing = errors.New("checkpoints keep failing")

// Audit is a group of a stopped node, opened for inspection.
type Audit struct {
	*replica.Audit
	// Machine is the state of a partition, and Checkpoint is the checkpoint from which it was recovered. Both are nil
	// for the metadata group, and Checkpoint is nil if the partition has none.
	Machine    *partition.Machine
	Checkpoint *partition.Checkpoint
}
