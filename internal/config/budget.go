package config

import "fmt"

// memoryPerPartition is twice the memory of an idle partition and its topic, which leaves half for
// the rest of the node.
const memoryPerPartition = 24 << 10

// FitPartitions derives metadata.partitions_max from the memory of the process, unless it was set. A node with more
// partitions than fit into its memory cannot even start again.
func (c *Config) FitPartitions(s *Sources, memory ByteSize) {
	if c.Metadata.PartitionsMax == 0 {
		c.Metadata.PartitionsMax = int(memory / memoryPerPartition)
		s.of["metadata.partitions_max"] = Source{LayerDefault, fmt.Sprintf("default for %v of memory", memory)}
	}
}

// FitBudget fits system.memory_budget into the memory of the process. Unless it was set, it is at
// most defaultMax, but no less than other settings require. A budget above available causes a
// warning, because requests alone could then exhaust the memory.
func (c *Config) FitBudget(s *Sources, defaultMax, available, memory ByteSize) {
	const name = "system.memory_budget"
	k, budget := byName[name], &c.System.MemoryBudget
	if *budget > defaultMax && s.Of(name).Layer == LayerDefault {
		*budget = min(*budget, max(defaultMax, c.Limits.BytesPerConnection, ByteSize(k.bound(k.min))))
		s.of[name] = Source{LayerDefault, fmt.Sprintf("default for %v of memory", memory)}
	}
	if *budget > available {
		s.Warnings = append(s.Warnings, fmt.Sprintf("%s = %v does not fit: the process may use %v of memory, which leaves %v for it; "+
			"lower it, or give the process more memory", name, *budget, memory, available))
	}
}

// ColdReadMemory returns the most that reads of the cold tier take of system.memory_budget.
func (c *Config) ColdReadMemory() ByteSize { return max(c.System.MemoryBudget/8, 16<<20) }
