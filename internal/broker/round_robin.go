package broker

import (
	"sync"

	"galgo/internal/metadata"
)

// roundRobinMax bounds the topics that have a counter. Beyond it all counters are reset, which only
// makes the distribution less even.
const roundRobinMax = 1 << 16

// roundRobin distributes balanced batches over the partitions of a topic, with a counter that is
// local to this node.
type roundRobin struct {
	mu   sync.Mutex
	next map[topicKey]uint32
}

// topicKey includes the creation time, because the ids of deleted topics are reused.
type topicKey struct {
	stream, topic uint32
	createdAt     uint64
}

func newRoundRobin() *roundRobin { return &roundRobin{next: make(map[topicKey]uint32)} }

// take returns the next partition of a topic that has at least one partition.
func (t *roundRobin) take(topic *metadata.Topic) uint32 {
	key := topicKey{topic.Stream, topic.ID, topic.CreatedAt}
	t.mu.Lock()
	defer t.mu.Unlock()
	n, known := t.next[key]
	if !known && len(t.next) >= roundRobinMax {
		clear(t.next)
	}
	t.next[key] = n + 1
	return n % topic.Partitions
}
