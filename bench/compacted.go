package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// compacted is a topic of one partition whose keys are drawn at random, so that compaction thins out every batch.
type compacted struct{ codec kgo.CompressionCodec }

const compactedRecords, compactedKeys = 500_000, 250_000

// lastKey is that of the last two records. The topic has been compacted once the first of them is gone.
const lastKey = "last"

// openReads reads the compacted topic again and again.
func (m compacted) openReads(ctx context.Context, c *cluster) (load, error) {
	t, err := m.fill(ctx, c)
	if err != nil {
		return load{}, err
	}
	r, err := newReader(ctx, t, t.leaders[0])
	if err == nil {
		err = compact(ctx, t, r)
	}
	return t.rereading(fetchBytes), err
}

// openPasses compacts a new topic in each turn. Most of its time is the wait for the pass to begin, so only the CPU time compares.
func (m compacted) openPasses(_ context.Context, c *cluster) (load, error) {
	var t *topic
	var r *reader
	return load{
		prepare: func(ctx context.Context) (err error) {
			t, err = m.fill(ctx, c)
			if err == nil {
				r, err = newReader(ctx, t, t.leaders[0])
			}
			return errors.Join(err, c.awaitIdle(ctx, 5*time.Second))
		},
		run: func(ctx context.Context, _ time.Duration) (outcome, error) {
			start := time.Now()
			err := compact(ctx, t, r)
			return outcome{count: compactedRecords, took: time.Since(start)}, err
		},
	}, nil
}

// fill makes a topic that no pass begins with yet, because its segment is open.
func (m compacted) fill(ctx context.Context, c *cluster) (*topic, error) {
	configs := map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new("1073741824"), "min.cleanable.dirty.ratio": new("0.01")}
	t, err := c.createTopicWith(ctx, 1, configs)
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(1, 2))
	return t, t.send(ctx, compactedRecords, m.codec, func(i int, r *kgo.Record) {
		r.Key = fmt.Append(nil, "key-", random.IntN(compactedKeys))
		if i >= compactedRecords-2 {
			r.Key = []byte(lastKey)
		}
	})
}

// compact seals the segment, and waits for the pass.
func compact(ctx context.Context, t *topic, r *reader) error {
	altered, err := kadm.NewClient(t.cluster.admin).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "segment.ms", Value: new("1000")}}, t.name)
	if err == nil {
		err = altered[0].Err
	}
	for isCompacted := false; err == nil && !isCompacted; {
		t.acknowledge(1, 0) // Kafka seals a segment only when a record arrives.
		err = errors.Join(pause(ctx, time.Second), t.cluster.admin.ProduceSync(ctx, &kgo.Record{Topic: t.name, Key: []byte("seal")}).FirstErr())
		if err == nil {
			isCompacted, err = r.lacks(firstOffset + compactedRecords - 2)
		}
	}
	return err
}

// lacks reports whether the record at an offset of the only partition is gone.
func (r *reader) lacks(offset int64) (bool, error) {
	*r.next[0] = offset
	response, err := r.fetch()
	if err != nil {
		return false, err
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset}, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return len(fetched.Records) > 0 && fetched.Records[0].Offset > offset, fetched.Err
}
