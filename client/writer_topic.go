package client

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// writerTopicTTL is how long a Writer uses the number of a topic's partitions.
	writerTopicTTL = 5 * time.Second
	// refreshTimeout limits the refresh of a known topic, so that Send goes on filling the buffer during an outage.
	refreshTimeout = 500 * time.Millisecond
)

// writerTopic is what a Writer knows of a topic. The writer's mutex guards it.
type writerTopic struct {
	name       string
	key        topicKey // by name, because another topic may get the same ids
	overhead   int      // bytes of a request without its messages
	count      uint32   // of partitions
	keyHash    galgo.KeyHash
	expires    time.Time
	partitions []*writerPartition // nil for those that got no record; never shrinks
	turn       uint32             // modulo count, the partition of records without a key

	strays        writerStrays    // has its own mutex
	hasTombstones bool            // some have followed their keys
	beforeMove    []chan struct{} // the ends of the batches that were under way when count or keyHash last changed
}

// topic returns the topic of a record. The caller holds the mutex, which is released while the server is asked.
func (w *Writer) topic(ctx context.Context, r *galgo.Record, now time.Time) (*writerTopic, error) {
	name := cmp.Or(r.Topic, w.cfg.Topic)
	t := w.topics[name]
	usable := t != nil && t.count > 0 && (!w.cfg.ManualPartitions || r.Partition < t.count)
	switch {
	case usable && now.Before(t.expires):
		return t, nil
	case name == "":
		return nil, galgo.Errorf(galgo.CodeInvalidConfiguration, "the record has no topic: set Topic in the record or in the WriterConfig")
	case usable:
		t.expires = time.Now().Add(writerTopicTTL) // Other callers need not wait.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
	}
	w.mu.Unlock()
	ref, err := w.client.FindTopic(ctx, name)
	if err == nil {
		err = w.checkCompression(ctx)
	}
	w.mu.Lock()
	switch {
	case err == nil:
		return w.remember(name, &ref), nil
	case usable:
		return t, nil // If the topic is gone, its batch fails.
	}
	return nil, err
}

func (w *Writer) remember(name string, ref *TopicRef) *writerTopic {
	t := w.topics[name]
	if t == nil {
		t = &writerTopic{name: ref.Name, key: ref.key(), turn: rand.Uint32N(1 << 16)}
		t.overhead = wire.HeaderSize + len(t.appendTarget(nil, 0, 0)) + batch.HeaderSize
		t.strays.index = strayKeys{client: w.client, name: t.name, topic: t.key}
		w.topics[name] = t
	}
	if t.count != ref.Partitions || t.keyHash != ref.KeyHash {
		t.beforeMove = nil
		for _, p := range t.partitions {
			if _, busy := w.busy[p]; busy {
				t.beforeMove = append(t.beforeMove, p.lastDone)
			}
		}
	}
	t.count, t.keyHash, t.expires = ref.Partitions, ref.KeyHash, time.Now().Add(writerTopicTTL)
	t.partitions = append(t.partitions, make([]*writerPartition, max(int(t.count)-len(t.partitions), 0))...)
	return t
}

// key identifies the topic by its names. The name of the stream is unknown only if Apache Iggy has withheld it.
func (r *TopicRef) key() topicKey {
	if r.Stream == "" {
		return topicKey{galgo.NumericID(r.StreamID), galgo.NamedID(r.Topic)}
	}
	return topicKey{galgo.NamedID(r.Stream), galgo.NamedID(r.Topic)}
}

func (t *writerTopic) appendTarget(b []byte, partition, messages uint32) []byte {
	return wire.AppendSendTarget(b, t.key.stream, t.key.topic, galgo.ToPartition(partition), messages)
}

// route returns the partition of a record.
func (t *writerTopic) route(r *galgo.Record, manual bool) (*writerPartition, error) {
	id := r.Partition
	switch {
	case manual && id >= t.count:
		return nil, galgo.Errorf(galgo.CodePartitionNotFound, "there is no partition %d: the topic has %d, numbered from 0", id, t.count)
	case t.count == 0:
		return nil, galgo.Errorf(galgo.CodeNoPartitions, "the topic has no partitions: create some")
	case manual:
	case r.Key != nil:
		if err := t.keyHash.CheckPlaces(t.count); err != nil && !r.Tombstone { // A tombstone finds its key under any partitioner.
			return nil, err
		}
		id = t.keyHash.Partition(r.Key, t.count)
	default:
		id = t.turn % t.count
	}
	if t.partitions[id] == nil {
		t.partitions[id] = &writerPartition{topic: t, id: id}
	}
	return t.partitions[id], nil
}

// batchClosed moves the records without a key to the next partition, once their batch takes no more.
func (t *writerTopic) batchClosed(partition uint32) {
	if t.count > 0 && t.turn%t.count == partition {
		t.turn++
	}
}
