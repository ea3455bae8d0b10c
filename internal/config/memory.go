package config

import (
	"fmt"
	"math"
)

// The large parts of a node have shares that follow the memory of the process, up to a size beyond which they gain nothing.
const (
	// unknownMemory stands for a machine that does not tell its memory. Every share has its full size there.
	unknownMemory = 1 << 40
	// fixedMemory is what a node takes whatever it does, mostly for the hashes of passwords.
	fixedMemory = 64 << 20

	tailsFraction, tailsMax = 8, 256 << 20
	// Queues may grow to twice their limit, and take up to three times that while they are saved or loaded.
	queuesFraction = 16
	// Jobs seldom run all at once.
	jobFraction = 8
	// A batch is in memory several times at once: on its way in, for other nodes, and as text for a reader.
	batchFraction = 16
	// A request of a Kafka producer is there only once, because its batches take turns.
	produceRequestFraction = 4
	// memoryPerPartition is twice the memory of an idle partition and its topic, which leaves half for the rest of the node.
	memoryPerPartition = 24 << 10
	// memoryPerConnection is about three times the stacks and buffers of a busy connection, which no budget counts.
	memoryPerConnection = 128 << 10
)

func (c *Config) memory() ByteSize {
	if c.Memory == 0 {
		return unknownMemory
	}
	return c.Memory
}

// HeapMemory returns the part of the memory that the Go runtime may use. The rest is for what it does not count: the executable,
// and the kernel's buffers of sockets and files.
func (c *Config) HeapMemory() ByteSize { return c.memory() - c.memory()/8 }

// TailsMemory limits the newest batches that all partitions keep in memory.
func (c *Config) TailsMemory() ByteSize { return min(c.memory()/tailsFraction, tailsMax) }

// RecoveredMemory limits the batches that wait in memory for their commit after a start. It is 0 if the memory is unknown.
func (c *Config) RecoveredMemory() ByteSize { return c.Memory / tailsFraction }

// QueuesMemory is the size of the queues of all shards from which each queue has only a share.
func (c *Config) QueuesMemory() ByteSize { return c.memory() / queuesFraction }

// JobMemory limits the buffers of each of a backup, a restore, a mirror, and the tasks of the cold tier.
func (c *Config) JobMemory() uint64 { return uint64(c.memory() / jobFraction) }

// BatchLimit returns the limit on a batch from a producer or a mirror. Reads and replication are not bound by it, because a larger
// node may have stored more.
func (c *Config) BatchLimit() SizeLimit { return c.orFrame(c.BatchMemory()) }

// BatchMemory is BatchLimit without message_bus.max_message_size.
func (c *Config) BatchMemory() SizeLimit { return c.share(batchFraction) }

// OversizeAbove returns the size above which a batch can only be from a node with more memory, or 0 if there is no such size.
func (c *Config) OversizeAbove() int {
	const least, most, headers = 16 << 20, 64 << 20, 1 << 20 // Smaller ones harm no node, and no node takes larger ones.
	own := c.BatchMemory().Bytes
	if own >= most {
		return 0
	}
	return max(own, least) + headers
}

// ProduceRequestLimit returns the limit on a request of a Kafka producer, which may have batches for many partitions.
func (c *Config) ProduceRequestLimit() SizeLimit { return c.orFrame(c.share(produceRequestFraction)) }

// SizeLimit is message_bus.max_message_size, or what the memory allows if that is less.
type SizeLimit struct {
	Bytes  int
	memory ByteSize // of the node, or 0 if the setting is the limit
}

func (c *Config) share(fraction ByteSize) SizeLimit {
	return SizeLimit{int(min(c.memory()/fraction, math.MaxInt32)), c.memory()}
}

func (c *Config) orFrame(l SizeLimit) SizeLimit {
	if l.Bytes < int(c.MessageBus.MaxMessageSize) {
		return l
	}
	return SizeLimit{Bytes: int(c.MessageBus.MaxMessageSize)}
}

// Advice names the limit and the remedies, for the end of a refusal.
func (l SizeLimit) Advice() string {
	if l.memory == 0 {
		return "send less at a time, or raise message_bus.max_message_size if it is below 64 MiB"
	}
	return fmt.Sprintf("send less at a time, or give the node more memory: its %v allow %v", l.memory, ByteSize(l.Bytes))
}

// ColdReadMemory returns the most that reads of the cold tier take of system.memory_budget.
func (c *Config) ColdReadMemory() ByteSize { return max(c.System.MemoryBudget/8, 16<<20) }

// FitMemory records the memory that the process may use, and derives the settings that follow it, unless they were set.
func (c *Config) FitMemory(s *Sources, memory ByteSize) {
	c.Memory = memory
	derived := Source{LayerDefault, fmt.Sprintf("default for %v of memory", memory)}
	if c.Metadata.PartitionsMax == 0 { // A node with more partitions than fit cannot even start again.
		c.Metadata.PartitionsMax, s.of["metadata.partitions_max"] = int(memory/memoryPerPartition), derived
	}
	fitting := int(memory / memoryPerConnection)
	if c.Limits.Connections > fitting && s.Of("limits.connections").Layer == LayerDefault {
		c.Limits.Connections, s.of["limits.connections"] = fitting, derived
	}

	const name = "system.memory_budget"
	k, budget := byName[name], &c.System.MemoryBudget
	left := c.HeapMemory() - min(c.HeapMemory(), fixedMemory+c.TailsMemory()+2*c.QueuesMemory())
	// Requests get half of what is left, because those that are done stay as garbage for a while.
	half := max(left/2, ByteSize(k.bound(k.min)))
	if *budget > half && s.Of(name).Layer == LayerDefault {
		*budget, s.of[name] = half, derived
	}
	const compaction = "data_maintenance.compaction.memory"
	keys := &c.DataMaintenance.Compaction.Memory
	if *keys > *budget/4 && s.Of(compaction).Layer == LayerDefault {
		*keys, s.of[compaction] = *budget/4, derived
	}
	if *budget > left {
		s.Warnings = append(s.Warnings, fmt.Sprintf("%s = %v does not fit: the process may use %v of memory, which leaves %v for it; "+
			"give the process more memory, or lower a budget that you have set", name, *budget, memory, left))
	}
}
