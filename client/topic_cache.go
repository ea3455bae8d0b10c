package client

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/message/record"
)

const (
	// topicCacheTTL is how long the client caches the partition count of a topic. New partitions
	// get no messages until it expires.
	topicCacheTTL = 30 * time.Second
	// topicsCachedMax is the capacity of a topicCache.
	topicsCachedMax = 4096
)

type topicKey struct{ stream, topic galgo.Identifier }

// topicCache caches the partition count of each topic, and its round-robin position for balanced
// sends.
type topicCache struct {
	mu     sync.Mutex
	topics map[topicKey]*cachedTopic
}

type cachedTopic struct {
	partitions uint32
	keyHash    galgo.KeyHash
	storesKeys bool
	readAt     time.Time
	next       uint32 // counts balanced sends; modulo partitions it is the next partition
}

func newTopicCache() topicCache { return topicCache{topics: make(map[topicKey]*cachedTopic)} }

// invalidate makes the next balanced or keyed send fetch the topic from the server.
func (t *topicCache) invalidate(key topicKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.topics[key]; e != nil {
		e.partitions = 0
	}
}

func (t *topicCache) put(key topicKey, ref TopicRef) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.topics[key]
	if e == nil {
		if len(t.topics) >= topicsCachedMax {
			clear(t.topics)
		}
		e = &cachedTopic{}
		t.topics[key] = e
	}
	e.partitions, e.keyHash, e.storesKeys, e.readAt = ref.Partitions, ref.KeyHash, ref.StoresKeys, time.Now()
}

// pick picks the partition of a balanced or keyed send. ok is false if the topic has to be fetched
// first.
func (t *topicCache) pick(key topicKey, p galgo.Partitioning) (partition uint32, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.topics[key]
	if e == nil || e.partitions == 0 || time.Since(e.readAt) > topicCacheTTL {
		return 0, false
	}
	if p.Kind == galgo.PartitioningKey {
		return e.keyHash.Partition(p.Key, e.partitions), true
	}
	partition = e.next % e.partitions
	e.next++
	return partition, true
}

// withKey returns the messages of a send as they are stored, after its topic has been resolved.
func (t *topicCache) withKey(key topicKey, p galgo.Partitioning, messages []galgo.Message) (_ []galgo.Message, hidesKey bool, _ error) {
	if p.Kind != galgo.PartitioningKey {
		return messages, false, nil
	}
	var known cachedTopic
	t.mu.Lock()
	if e := t.topics[key]; e != nil {
		known = *e
	}
	t.mu.Unlock()
	if err := known.keyHash.CheckPlaces(known.partitions); err != nil {
		return nil, false, &Error{Call: describe("send to", key.stream, "/", key.topic), Err: err}
	}
	if known.storesKeys {
		return record.WithKey(messages, p.Key), false, nil
	}
	return messages, true, nil
}

// resolve picks the partition for a batch. The server could pick it too, but then a retry might go
// to another partition, which could not deduplicate it.
func (c *Client) resolve(ctx context.Context, key topicKey, p galgo.Partitioning) (uint32, error) {
	if p.Kind == galgo.PartitioningPartition {
		return p.PartitionID, nil
	}
	if partition, ok := c.topics.pick(key, p); ok {
		return partition, nil
	}
	topic, err := c.FindTopicIn(ctx, key.stream, key.topic)
	if err != nil {
		return 0, err
	}
	if topic.Partitions == 0 {
		return 0, &Error{Call: describe("send to", key.stream, "/", key.topic),
			Err: galgo.Errorf(galgo.CodeNoPartitions, "the topic has no partitions: create some")}
	}
	c.topics.put(key, topic)
	partition, _ := c.topics.pick(key, p)
	return partition, nil
}
