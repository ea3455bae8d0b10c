package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeSearches asks all partitions of a topic for the offset of a random time, and checks it.
type timeSearches struct {
	codec kgo.CompressionCodec
	first bool // a turn is the first search of a new topic, near its end
}

const searchedPartitions, searchedRecords = 4, 500_000

func (s timeSearches) open(ctx context.Context, c *cluster) (load, error) {
	var t *topic
	var from time.Time
	fill := func(ctx context.Context) (err error) {
		t, err = c.createTopic(ctx, searchedPartitions)
		if err != nil {
			return err
		}
		from = time.Now().Add(time.Second).Truncate(time.Millisecond) // after the records of createTopic
		return t.send(ctx, searchedRecords, s.codec, func(i int, r *kgo.Record) {
			r.Partition, r.Timestamp = int32(i%searchedPartitions), from.Add(time.Duration(i/searchedPartitions)*time.Millisecond)
		})
	}
	const perPartition = searchedRecords / searchedPartitions
	if s.first {
		once := repeating(func(ctx context.Context) (int, error) { return 1, t.search(ctx, from, perPartition-10) })
		return load{prepare: fill, run: func(ctx context.Context, _ time.Duration) (outcome, error) { return once.run(ctx, 1) }}, nil
	}
	random := rand.New(rand.NewPCG(1, 2))
	return repeating(func(ctx context.Context) (int, error) { return 1, t.search(ctx, from, random.Int64N(perPartition)) }), fill(ctx)
}

// search asks for the record that is so many milliseconds, and so many offsets, after the first.
func (t *topic) search(ctx context.Context, from time.Time, after int64) error {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name}}
	for p := range int32(t.partitions) {
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: from.UnixMilli() + after})
	}
	response, err := request.RequestWith(ctx, t.cluster.admin)
	if err != nil {
		return err
	}
	for _, p := range response.Topics[0].Partitions {
		if p.ErrorCode != 0 || p.Offset != firstOffset+after {
			return fmt.Errorf("a search in %s has found offset %d, want %d: %v", t.name, p.Offset, firstOffset+after, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return nil
}
