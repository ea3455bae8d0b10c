package node

import (
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/observe/logging"
	"galgo/internal/vsr"
)

// withTopic adds the topic and the partition to the attributes of a log record about a consensus group. The shards know
// only its id.
func withTopic(view *metadata.View, args []any) []any {
	for _, arg := range args {
		id, isGroup := arg.(vsr.GroupID)
		if !isGroup {
			continue
		}
		if p, ok := view.PartitionOf(uint64(id)); ok {
			stream, _ := view.Stream(galgo.NumericID(p.Stream))
			topic, _ := view.TopicOf(p)
			return append(slices.Clip(args), "topic", logging.Private(topicname.Join(stream.Name, topic.Name)), "partition", p.ID)
		}
	}
	return args
}
