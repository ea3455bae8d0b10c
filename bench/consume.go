package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/bench/bare"
	"galgo/bench/recordbatch"
)

// backlog is one consumer that reads, once, the records that were sent just before its turn.
type backlog struct {
	records int
	cold    bool // they are taken out of the page cache
}

// fetchBytes is the limit of the Java client for each partition of a fetch.
const fetchBytes = 1 << 20

func (b backlog) open(ctx context.Context, c *cluster) (load, error) {
	producers, err := plainProducer.connect(ctx, c)
	if err != nil {
		return load{}, err
	}
	requests := b.records / (plainProducer.partitions * plainProducer.batch)
	var sends, reads []task
	for _, p := range producers {
		r, err := newReader(ctx, p.topic, p.leader)
		if err != nil {
			return load{}, err
		}
		sends = append(sends, func(ctx context.Context, o *outcome) error { return p.while(times(requests))(ctx, o) })
		reads = append(reads, func(_ context.Context, o *outcome) error { return r.readUntil(o, int64(requests*p.spread*p.batch)) })
	}
	return load{
		prepare: func(ctx context.Context) error {
			_, err := c.together(ctx, sends)
			err = errors.Join(err, c.awaitIdle(ctx, time.Second))
			if err != nil || !b.cold {
				return err
			}
			return dropCached(c.data)
		},
		run: func(ctx context.Context, _ time.Duration) (outcome, error) { return c.together(ctx, reads) },
	}, nil
}

// followers is consumers at the end of a topic, whose producer sends as fast as the slowest of them reads. It counts the records read.
type followers struct{ groups int }

// leadMax is the number of requests by which the producer may be ahead of a consumer.
const leadMax = 16

func (f followers) open(ctx context.Context, c *cluster) (load, error) {
	producers, err := plainProducer.connect(ctx, c)
	if err != nil {
		return load{}, err
	}
	readers := map[*producer][]*reader{}
	for _, p := range slices.Repeat(producers, f.groups) {
		r, err := newReader(ctx, p.topic, p.leader)
		if err != nil {
			return load{}, err
		}
		readers[p] = append(readers[p], r)
	}
	return load{run: func(ctx context.Context, d time.Duration) (outcome, error) {
		var tasks []task
		for _, p := range producers {
			tasks = append(tasks, follow(p, readers[p], during(d))...)
		}
		return c.together(ctx, tasks)
	}}, nil
}

// follow returns the tasks of a producer and its readers. The producer announces each request to each reader.
func follow(p *producer, readers []*reader, more func() bool) (tasks []task) {
	var queues []chan struct{}
	for _, r := range readers {
		announced := make(chan struct{}, leadMax)
		queues = append(queues, announced)
		tasks = append(tasks, func(_ context.Context, o *outcome) error {
			var want int64
			for range announced {
				want += int64(p.spread * p.batch)
				if err := r.readUntil(o, want); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return append(tasks, func(ctx context.Context, o *outcome) error {
		err := p.while(func() bool {
			if !more() {
				return false
			}
			for _, q := range queues {
				select {
				case q <- struct{}{}:
				case <-ctx.Done():
					return false
				}
			}
			return true
		})(ctx, o)
		for _, q := range queues {
			close(q)
		}
		o.count = 0
		return err
	})
}

// A reader fetches the partitions of one leader with the default sizes of the Java client. It checks the checksum and the
// offsets of each batch, and does not decode the records.
type reader struct {
	conn    *connection
	request *kmsg.FetchRequest
	frame   []byte
	next    map[int32]*int64 // by partition: the offset in request
}

// newReader connects a reader of the partitions of a leader.
func newReader(ctx context.Context, t *topic, l leader) (_ *reader, err error) {
	r := &reader{request: kmsg.NewPtrFetchRequest(), next: map[int32]*int64{}}
	partitions := make([]kmsg.FetchRequestTopicPartition, len(l.partitions))
	for i, partition := range l.partitions {
		partitions[i] = kmsg.FetchRequestTopicPartition{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: firstOffset, LogStartOffset: -1, PartitionMaxBytes: fetchBytes}
		r.next[partition] = &partitions[i].FetchOffset
	}
	r.request.Version, r.request.MaxWaitMillis, r.request.MinBytes, r.request.MaxBytes = bare.FetchVersion, 500, 1, 50<<20
	r.request.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, Partitions: partitions}}
	r.conn, err = t.cluster.connect(ctx, l.address)
	return r, err
}

// fetch returns a response that is valid until the next.
func (r *reader) fetch() (*kmsg.FetchResponse, error) {
	r.frame = formatter.AppendRequest(r.frame[:0], r.request, 0)
	body, err := r.conn.exchange(r.frame)
	if err != nil {
		return nil, err
	}
	response := &kmsg.FetchResponse{Version: bare.FetchVersion}
	err = errors.Join(response.UnsafeReadFrom(body.Src), kerr.ErrorForCode(response.ErrorCode))
	if err != nil {
		return nil, fmt.Errorf("fetch: %w", err)
	}
	return response, nil
}

// readUntil fetches until the outcome counts at least want records.
func (r *reader) readUntil(o *outcome, want int64) error {
	for o.count < want {
		response, err := r.fetch()
		if err != nil {
			return err
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if err := errors.Join(kerr.ErrorForCode(p.ErrorCode), r.take(o, p.Partition, p.RecordBatches)); err != nil {
					return fmt.Errorf("fetch partition %d of %s: %w", p.Partition, t.Topic, err)
				}
			}
		}
	}
	return nil
}

// take counts the whole batches. Kafka may cut the last one short.
func (r *reader) take(o *outcome, partition int32, batches []byte) error {
	next := r.next[partition]
	if next == nil {
		return errors.New("it was not requested")
	}
	for b, rest := recordbatch.Cut(batches); b != nil; b, rest = recordbatch.Cut(rest) {
		end := b.Offset() + b.Count()
		if b.Offset() > *next || end <= *next {
			return fmt.Errorf("a batch has the offsets %d to %d, want %d", b.Offset(), end-1, *next)
		}
		if !b.Intact() {
			return fmt.Errorf("the batch at offset %d has a wrong checksum", b.Offset())
		}
		o.count += end - *next
		*next = end
	}
	return nil
}
