package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A topic has a replica on every node, and counts what its producers were acknowledged.
type topic struct {
	cluster        *cluster
	name           string
	partitions     int
	leaders        []leader
	records, bytes atomic.Int64
}

// A leader is a node with the partitions of a topic that it leads.
type leader struct {
	address    string
	partitions []int32
}

// firstOffset is where the records of a load begin, after the one with which createTopic tries each partition.
const firstOffset = 1

func (c *cluster) kgoClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.addresses...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(),
	}, options...)...)
}

// createTopic returns when every partition has taken a record, and so has its leader and its files.
func (c *cluster) createTopic(ctx context.Context, partitions int) (*topic, error) {
	return c.createTopicWith(ctx, partitions, nil)
}

// createTopicWith is createTopic with Kafka's topic configs.
func (c *cluster) createTopicWith(ctx context.Context, partitions int, configs map[string]*string) (_ *topic, err error) {
	if c.admin == nil {
		if c.admin, err = c.kgoClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.RequestTimeoutOverhead(time.Minute)); err != nil {
			return nil, err
		}
	}
	c.created++
	// The bare server has no metadata, and takes the number of partitions from the name.
	t := &topic{cluster: c, name: fmt.Sprintf("load%d-%d", c.created, partitions), partitions: partitions}
	err = retry(ctx, func() error {
		if err := c.checkAllJoined(ctx); err != nil {
			return err
		}
		_, err := kadm.NewClient(c.admin).CreateTopic(ctx, int32(partitions), int16(len(c.addresses)), configs, t.name)
		if errors.Is(err, kerr.TopicAlreadyExists) { // after a timeout
			return nil
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create topic %s: %w", t.name, err)
	}
	c.topics = append(c.topics, t)
	var first []*kgo.Record
	for p := range partitions {
		first = append(first, &kgo.Record{Topic: t.name, Partition: int32(p), Key: []byte("first")})
	}
	if err := c.admin.ProduceSync(ctx, first...).FirstErr(); err != nil {
		return nil, fmt.Errorf("send the first records to %s: %w", t.name, err)
	}
	t.acknowledge(int64(partitions), 0)
	return t, retry(ctx, func() error { return t.findLeaders(ctx) })
}

// checkAllJoined keeps a topic from being created while a node is starting, which would then lead none of its partitions.
func (c *cluster) checkAllJoined(ctx context.Context) error {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	response, err := request.RequestWith(ctx, c.admin)
	if err == nil && len(response.Brokers) != len(c.addresses) {
		err = fmt.Errorf("%d of %d nodes have joined the cluster", len(response.Brokers), len(c.addresses))
	}
	return err
}

// retry repeats a step of the setup for a minute, because a new cluster or topic refuses requests at first.
func retry(ctx context.Context, step func() error) error {
	for start := time.Now(); ; {
		if err := step(); err == nil || time.Since(start) > time.Minute || pause(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}

func (t *topic) findLeaders(ctx context.Context) error {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	response, err := request.RequestWith(ctx, t.cluster.admin)
	if err != nil {
		return err
	}
	led, found := map[int32][]int32{}, 0
	for _, described := range response.Topics {
		for _, p := range described.Partitions {
			led[p.Leader] = append(led[p.Leader], p.Partition)
		}
	}
	t.leaders = nil
	for _, b := range response.Brokers {
		if partitions := led[b.NodeID]; len(partitions) > 0 {
			t.leaders = append(t.leaders, leader{net.JoinHostPort(b.Host, fmt.Sprint(b.Port)), partitions})
			found += len(partitions)
		}
	}
	if found != t.partitions {
		return fmt.Errorf("%d of the %d partitions of %s have a leader", found, t.partitions, t.name)
	}
	return nil
}

// send stores events with franz-go's own batches. adapt may change each record, and names its partition.
func (t *topic) send(ctx context.Context, count int, codec kgo.CompressionCodec, adapt func(int, *kgo.Record)) error {
	client, err := t.cluster.kgoClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec))
	if err != nil {
		return err
	}
	defer client.Close()
	var sent kgo.FirstErrPromise
	var bytes int64
	for i := range count {
		e := &events()[i%eventCount]
		r := &kgo.Record{Topic: t.name, Key: e.Key, Value: e.Value}
		adapt(i, r)
		bytes += int64(len(r.Value))
		client.Produce(ctx, r, sent.Promise())
	}
	t.acknowledge(int64(count), bytes)
	return sent.Err()
}

func (t *topic) acknowledge(records, bytes int64) {
	t.records.Add(records)
	t.bytes.Add(bytes)
}

// verify checks that the cluster has stored what the clients of a load were acknowledged.
func (c *cluster) verify(ctx context.Context, l load) (err error) {
	if l.verify != nil {
		err = l.verify(ctx)
	}
	for i := 0; i < len(c.topics) && err == nil; i++ {
		err = c.topics[i].verify(ctx)
	}
	return err
}

// verify checks that the topic has exactly as many records as were acknowledged.
func (t *topic) verify(ctx context.Context) error { return t.verifyAt(ctx, t.cluster) }

// verifyAt checks the topic of the same name in a cluster.
func (t *topic) verifyAt(ctx context.Context, c *cluster) error {
	ends, err := kadm.NewClient(c.admin).ListEndOffsets(ctx, t.name)
	if err := errors.Join(err, ends.Error()); err != nil {
		return fmt.Errorf("list the end offsets of %s: %w", t.name, err)
	}
	var stored int64
	ends.Each(func(o kadm.ListedOffset) { stored += o.Offset })
	if want := t.records.Load(); stored != want {
		return fmt.Errorf("topic %s has %d records, but %d were acknowledged", t.name, stored, want)
	}
	return nil
}

func (c *cluster) deleteTopics(ctx context.Context) error {
	if len(c.topics) == 0 {
		return nil
	}
	for _, t := range c.topics {
		if _, err := kadm.NewClient(c.admin).DeleteTopic(ctx, t.name); err != nil {
			return fmt.Errorf("delete topic %s: %w", t.name, err)
		}
		c.admin.PurgeTopicsFromClient(t.name)
	}
	c.topics = nil
	// The servers remove the files a little later, which must not fall into the turn of another contender.
	return errors.Join(pause(ctx, 500*time.Millisecond), c.awaitIdle(ctx, 5*time.Second))
}
