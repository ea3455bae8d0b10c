package broker

import "galgo/internal/metadata"

// TopicSize is what this node holds of a topic: sums of partition.Snapshot.
type TopicSize struct {
	Entry
	Messages, Bytes, Segments, Arrived uint64
}

// Inventory returns what this node holds, with the topics by path. It checks no right, and asks no shard and no other node.
func (b *Broker) Inventory() (metadata.Counts, []TopicSize) {
	view, l := b.backend.View(), Listing{Of: LevelTopic}
	all := make([]TopicSize, 0, view.Counts().Topics)
	l.walk(view, func(e Entry) bool {
		size := TopicSize{Entry: e}
		for p := range view.Partitions(e.Topic) {
			f, _ := b.backend.Stats(p.Group)
			size.Messages += f.Messages
			size.Bytes += f.SizeBytes
			size.Segments += f.Segments
			size.Arrived += f.Arrived
		}
		all = append(all, size)
		return true
	})
	return view.Counts(), all
}
