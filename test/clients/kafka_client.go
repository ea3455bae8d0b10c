//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// kafkaClient gives Kafka's programs their input and reads their output, on galgo or on Kafka. Methods that return an error
// are for conditions, and the others end the scenario.
type kafkaClient struct {
	run       *programRun
	bootstrap string
	options   []kgo.Opt
	admin     *kadm.Client
}

func (p *programRun) dialGalgo() *kafkaClient {
	return p.dial(p.cluster.addresses("sasl", p.cluster.nodes[0]), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))
}

func (p *programRun) dial(addresses []string, options ...kgo.Opt) *kafkaClient {
	options = append(options, kgo.SeedBrokers(addresses...), kgo.MetadataMinAge(50*time.Millisecond))
	k := &kafkaClient{run: p, bootstrap: strings.Join(addresses, ","), options: options}
	k.admin = kadm.NewClient(k.connect())
	p.cleanup(k.admin.Close)
	return k
}

func (k *kafkaClient) connect(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(slices.Concat(k.options, options)...)
	k.run.check(err)
	return c
}

// compactSoon are the configs with which a compacted topic has a pass within a second of each write.
var compactSoon = []string{"segment.ms=200", "min.cleanable.dirty.ratio=0.001"}

// prefixed returns the lines, each after the prefix.
func prefixed(prefix string, lines []string) (all []string) {
	for _, line := range lines {
		all = append(all, prefix+line)
	}
	return all
}

// create creates a topic. A config is NAME=VALUE.
func (k *kafkaClient) create(topic string, partitions int32, configs ...string) {
	values := map[string]*string{}
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		values[name] = &value
	}
	_, err := k.admin.CreateTopic(k.run.ctx, partitions, -1, values, topic)
	k.run.check(err)
}

// alter sets configs of a topic.
func (k *kafkaClient) alter(topic string, configs ...string) {
	var changes []kadm.AlterConfig
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	responses, err := k.admin.AlterTopicConfigs(k.run.ctx, changes, topic)
	k.run.check(err)
	k.run.check(responses[0].Err)
}

// topics returns the names of the topics that begin with a prefix.
func (k *kafkaClient) topics(prefix string) ([]string, error) {
	all, err := k.admin.ListTopics(k.run.ctx)
	return slices.DeleteFunc(all.Names(), func(name string) bool { return !strings.HasPrefix(name, prefix) }), err
}

func keyed(topic, key, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
}

// send uses a new producer, which knows of all partitions.
func (k *kafkaClient) send(records ...*kgo.Record) {
	c := k.connect()
	defer c.Close()
	k.run.check(c.ProduceSync(k.run.ctx, records...).FirstErr())
}

func (k *kafkaClient) ends(topics ...string) (kadm.ListedOffsets, error) {
	ends, err := k.admin.ListEndOffsets(k.run.ctx, topics...)
	return ends, errors.Join(err, ends.Error())
}

// read returns the committed records of a topic, ordered by partition and offset, and the sum of its end offsets.
func (k *kafkaClient) read(topic string) (records []*kgo.Record, written int64, err error) {
	ends, err := k.ends(topic)
	if err != nil {
		return nil, 0, err
	}
	unread := map[int32]int64{}
	for partition, end := range ends[topic] {
		if written += end.Offset; end.Offset > 0 {
			unread[partition] = end.Offset
		}
	}
	c := k.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))
	defer c.Close()
	ctx, cancel := context.WithTimeout(k.run.ctx, 15*time.Second)
	defer cancel()
	for len(unread) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, 0, fmt.Errorf("read %s up to the offsets %v: %w", topic, unread, err)
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset+1 >= unread[r.Partition] {
				delete(unread, r.Partition)
			}
		}
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return records, written, nil
}

// awaitValues waits until a topic has exactly these values, in any order.
func (k *kafkaClient) awaitValues(topic string, want []string) {
	k.run.eventually(topic+" has each value once", func() error {
		records, _, err := k.read(topic)
		var got []string
		for _, r := range records {
			got = append(got, string(r.Value))
		}
		return cmp.Or(err, sameLines(sorted(got), sorted(want)))
	})
}

// latest returns the last value of each key.
func latest(records []*kgo.Record) map[string]string {
	values := map[string]string{}
	for _, r := range records {
		values[string(r.Key)] = string(r.Value)
	}
	return values
}

// awaitCompaction waits until a topic has one record for each key. It returns their number, and how many were ever written.
func (k *kafkaClient) awaitCompaction(topic string) (kept int, written int64) {
	k.run.eventually(topic+" is compacted", func() (err error) {
		var records []*kgo.Record
		records, written, err = k.read(topic)
		if kept = len(latest(records)); kept < len(records) {
			return fmt.Errorf("it has %d records for %d keys", len(records), kept)
		}
		return err
	})
	return kept, written
}

// awaitCommits waits until a group has committed the ends of some topics.
func (k *kafkaClient) awaitCommits(group string, topics ...string) {
	k.run.eventually("the group "+group+" has committed everything", func() error {
		ends, err := k.ends(topics...)
		return cmp.Or(err, k.hasCommitted(group, ends))
	})
}

// hasCommitted returns an error unless a group is at these offsets. No commit counts as offset 0.
func (k *kafkaClient) hasCommitted(group string, want kadm.ListedOffsets) error {
	commits, err := k.admin.FetchOffsets(k.run.ctx, group)
	want.Each(func(o kadm.ListedOffset) {
		if c, _ := commits.Lookup(o.Topic, o.Partition); err == nil && max(c.At, 0) != o.Offset {
			err = fmt.Errorf("it is at %d in partition %d of %s, want %d", c.At, o.Partition, o.Topic, o.Offset)
		}
	})
	return err
}
