package main

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"
)

// rereads is a consumer of franz-go that reads a topic of 4 partitions again and again.
type rereads struct {
	batch   int   // records
	fetched int32 // bytes of a partition in a fetch; 0: fetchBytes
}

const rereadRecords, rereadPartitions = 300_000, 4

func (r rereads) open(ctx context.Context, c *cluster) (load, error) {
	producers, err := fleet{partitions: rereadPartitions, batch: r.batch, spread: rereadPartitions, inFlight: 5}.connect(ctx, c)
	if err != nil {
		return load{}, err
	}
	var sends []task
	for _, p := range producers {
		sends = append(sends, p.while(times(rereadRecords/rereadPartitions/r.batch)))
	}
	_, err = c.together(ctx, sends)
	return producers[0].topic.rereading(cmp.Or(r.fetched, fetchBytes)), err
}

// rereadsOfFrames is rereads of what galgo produce has sent in Iggy's protocol, which the node converts for each fetch.
func rereadsOfFrames(ctx context.Context, c *cluster) (load, error) {
	t, err := c.createTopic(ctx, rereadPartitions)
	if err != nil {
		return load{}, err
	}
	var lines []byte
	for _, e := range events() {
		lines = append(append(lines, e.Value...), '\n')
	}
	file := filepath.Join(c.data, "events")
	err = os.WriteFile(file, bytes.Repeat(lines, rereadRecords/eventCount), 0o600)
	if err == nil {
		_, err = c.command(ctx, "produce", t.name, "--file", file)
	}
	t.acknowledge(rereadRecords, 0)
	return t.rereading(fetchBytes), err
}

// rereading counts the records that a new consumer decodes until it has the last of each partition.
func (t *topic) rereading(partitionBytes int32) load {
	return repeating(func(ctx context.Context) (records int, _ error) {
		client, err := t.cluster.kgoClient(kgo.ConsumeTopics(t.name), kgo.FetchMaxPartitionBytes(partitionBytes))
		if err != nil {
			return 0, err
		}
		defer client.Close()
		for ended := 0; ended < t.partitions && err == nil; {
			fetches := client.PollFetches(ctx)
			records, err = records+fetches.NumRecords(), fetches.Err()
			fetches.EachPartition(func(p kgo.FetchTopicPartition) {
				if len(p.Records) > 0 && p.Records[len(p.Records)-1].Offset == p.HighWatermark-1 {
					ended++
				}
			})
		}
		return records, err
	})
}
