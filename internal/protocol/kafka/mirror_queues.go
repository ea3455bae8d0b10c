package kafka

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/gaps"
)

// A mirror asks with gaps.Tag in DescribeShareGroupOffsets for what Kafka's share groups lack. Under that tag each topic then has
// a queues.Definition with the effective settings, and each partition a queue.Snapshot, which takes the place of its start offset and lag.
// The tag of the request may have the size that a snapshot can take, as a big-endian u32.

// snapshotLimitIn returns 0 unless a request is that of a mirror.
func snapshotLimitIn(tags *kmsg.Tags) int {
	field, isOfMirror := gaps.In(tags)
	switch {
	case len(field) == 4:
		return min(max(int(binary.BigEndian.Uint32(field)), queue.SnapshotUsual), queue.SnapshotMax)
	case isOfMirror:
		return queue.SnapshotUsual
	}
	return 0
}

func (g *shareGroup) addDefinition(t *metadata.Topic, to *kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	q, exists := g.view.Queues().Get(t.Stream, t.ID, g.name)
	if !exists {
		return
	}
	d, settings := q.Definition(), g.view.QueueSettings(q)
	_, refused := g.view.ExportTarget(q)
	if refused != nil { // The copy would export with the rights of the mirror's creator.
		settings.DeadLetterTopic = ""
	}
	d.Patch = settings.AsPatch()
	to.UnknownTags.Set(gaps.Tag, d.Append(nil))
}

func addSnapshot(r *request, source dispatch.Source, limit int, to *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) galgo.Code {
	s, code := dispatchOf(r).Snapshot(source, limit)
	if code == galgo.CodeOK {
		to.UnknownTags.Set(gaps.Tag, s.Append(nil))
	}
	return code
}
