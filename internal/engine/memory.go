package engine

import (
	"cmp"

	"galgo/internal/partition"
	"galgo/internal/shard"
)

// Memory tells the rest of the node what the shards may take. It is safe for concurrent use.
type Memory struct {
	// ShardQueueBytes is data.Config.QueueBytes.
	ShardQueueBytes uint64

	cleaners   *shard.CleanerQueues
	compaction int64 // bytes of a long pass
}

func newMemory(o *Options, cleaners *shard.CleanerQueues) Memory {
	c := &o.Config
	queues := min(uint64(c.QueuesMemory())/uint64(c.System.Shards), partition.ShardQueueBytesMax)
	return Memory{cmp.Or(o.QueueBytes, queues), cleaners, int64(c.DataMaintenance.Compaction.Memory)}
}

// OfCompaction returns the bytes that the running passes may take. It does not block.
func (m *Memory) OfCompaction() int64 { return m.cleaners.Memory(m.compaction) }
