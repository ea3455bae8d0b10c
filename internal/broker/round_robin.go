package broker

import (
	"sync"

	"galgo/internal/metadata"
)

// roundRobinMax bounds the topics whose turn is remembered. Beyond it all start anew,
// which costs nothing but evenness.
const roundRobinMax = 1 << 16

// roundRobin spreads balanced batches over the partitions of a topic: one after the
// other, by a counter of this node.
type roundRobin struct {
	mu   sync.Mutex
	next map[topicKey]uint32
}

// topicKey tells a topic from another one that had its ids before.
type topicKey struct {
	stream, topic uint32
	createdAt     uint64
}

func newRoundRobin() *roundRobin { return &roundRobin{next: make(map[topicKey]uint32)} }

// take returns the partition whose turn it is in a topic that has at least one.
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
