package broker

import (
	"time"

	"galgo/internal/metadata"
	"galgo/internal/partition"
)

const partitionCompactionSize = 150 // bytes in a response

// CompactionProgress says how far a partition or a topic is compacted.
type CompactionProgress struct {
	CompactedAt time.Time `json:"compacted_at,omitzero"` // the end of the last pass
	Uncompacted uint64    `json:"uncompacted_messages"`
}

// PartitionCompaction is the progress of compaction in a partition.
type PartitionCompaction struct {
	Partition uint32 `json:"partition"`
	First     uint64 `json:"first_offset"` // lets a client tell the gaps of compaction from those of retention
	CompactionProgress
}

// TopicCompaction is the progress of compaction in a topic.
type TopicCompaction struct {
	Disabled string `json:"disabled_reason,omitempty"`
	CompactionProgress
	Partitions []PartitionCompaction `json:"partitions"`

	unknown bool // of some partition on other nodes
}

// Compaction returns the progress of a topic that the query has found, or nil unless the topic is compacted.
func (q *Query) Compaction(t *metadata.Topic) *TopicCompaction {
	if !t.Options.Configs.Compacted() {
		return nil
	}
	c := &TopicCompaction{Partitions: make([]PartitionCompaction, 0, t.Partitions)}
	switch {
	case q.conn.broker.options.CleanerDisabled:
		c.Disabled = "this node has data_maintenance.messages.cleaner_enabled=false"
	case q.view.IsRetentionPaused(t):
		c.Disabled = "it is paused by a restore, until galgo restore resume-retention"
	}
	for p := range q.view.Partitions(t) {
		f := q.StatsOf(p)
		c.unknown = c.unknown || f.Unknown
		one := CompactionProgress{Uncompacted: uncompacted(&f)}
		if f.CleanedAt > 0 {
			one.CompactedAt = time.UnixMicro(int64(f.CleanedAt)).UTC()
		}
		if c.Uncompacted += one.Uncompacted; one.CompactedAt.After(c.CompactedAt) {
			c.CompactedAt = one.CompactedAt
		}
		c.Partitions = append(c.Partitions, PartitionCompaction{p.ID, f.AfterRemains(), one})
	}
	return c
}

// uncompacted returns the number of messages that no complete pass has covered. It may be too high while a pass runs.
func uncompacted(f *partition.Snapshot) uint64 {
	return min(f.EndOffset-min(max(f.CleanedBelow, f.FirstOffset), f.EndOffset), f.Messages)
}
