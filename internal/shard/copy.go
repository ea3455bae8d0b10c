package shard

import "galgo/internal/replica"

// Copy is a replica.Copy with what the state of a partition has at its End. That is zero for the metadata.
type Copy struct {
	replica.Copy
	NextOffset      uint64
	PurgeGeneration uint64
	// NextConsumerGroup is above the id of every consumer group that the partition knows.
	NextConsumerGroup uint64
	Importing         bool // It has only a part of a restore. A mirror's copy is valid wherever it ends.
	Uploads           bool // It refers to objects of the cold tier.
}
