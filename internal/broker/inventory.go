package broker

import (
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// TopicSize is the sum of this node's statistics for the partitions of a topic that it has.
type TopicSize struct {
	Entry
	Messages, Bytes, Segments, Arrived uint64
	Uncompacted                        uint64 // has a meaning only for a compacted topic
	Unstable                           uint64 // messages that readers do not get yet, because a transaction is open
	Tier                               adminapi.TierSizes
}

// ownStats returns the statistics of this node's replica of a partition, or false if it is no member. Unlike Backend.Stats,
// it sends no request to the nodes that have the partition, so periodic jobs may call it for all partitions.
func (b *Broker) ownStats(view *metadata.View, p *metadata.Partition) (_ partition.Snapshot, ok bool) {
	if !view.Stores(b.options.Home.Replica, p.Group) {
		return partition.Snapshot{}, false
	}
	if b.options.OwnStats != nil {
		return b.options.OwnStats(p.Group)
	}
	f, _ := b.backend.Stats(p.Group)
	return f, !f.Remote
}

// serves reports whether this node has a replica of a partition that is not far behind.
func (b *Broker) serves(view *metadata.View, p *metadata.Partition) bool {
	f, ok := b.ownStats(view, p)
	return ok && !f.CatchingUp
}

// Inventory returns the counts of the metadata and the size of each topic, by path. It checks no
// permission, and does not wait for shards or other nodes.
func (b *Broker) Inventory() (metadata.Counts, []TopicSize) {
	view, l := b.backend.View(), Listing{Of: LevelTopic}
	all := make([]TopicSize, 0, view.Counts().Topics)
	l.walk(view, func(e Entry) bool {
		size, tiered := TopicSize{Entry: e}, e.Topic.Options.Configs.Tiered()
		for p := range view.Partitions(e.Topic) {
			f, ok := b.ownStats(view, p)
			if !ok {
				continue
			}
			size.Messages += f.Messages
			size.Bytes += f.SizeBytes
			size.Segments += f.Segments
			size.Arrived += f.Arrived
			size.Unstable += f.Beyond.Unstable
			size.Uncompacted += uncompacted(&f)
			addToTier(&size.Tier, &f, tiered)
		}
		all = append(all, size)
		return true
	})
	return view.Counts(), all
}
