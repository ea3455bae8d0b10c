package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sendToRead is the p99 from when a record is due until a consumer has it, at a fixed rate.
const sendToRead kind = "send to read"

const latencySeconds = 5

// latencyRows returns the L rows, which are the points of the chart.
func latencyRows(nodes int) (rows []row) {
	for _, thousands := range []int{1, 5, 20, 50, 100} {
		j := job{kind: sendToRead, clients: 1, partitions: 16, codec: "none", rate: 1000 * thousands, count: 1000 * thousands * latencySeconds}
		r := row{
			id: fmt.Sprintf("L%d-%dk", nodes, thousands), what: fmt.Sprintf("p99 from send to read at %d records a second, nodes: %d", j.rate, nodes),
			beside: unsyncedKafka, target: 1, less: true, ours: j, theirs: []job{j},
		}
		if thousands == 5 {
			r.must, r.target = 0.5, 0.1
		}
		rows = append(rows, r)
	}
	return rows
}

// timeReads measures from when each record was due, so that a stall of the producer counts for all records that it delays.
// The first fifth of the records is a warm-up.
func (e *eventServer) timeReads(ctx context.Context, j job) (load, error) {
	producer, err := e.producer(j)
	if err != nil {
		return load{}, err
	}
	defer producer.Close()
	consumer, err := e.dial(kgo.ConsumeTopics(e.topic(j)))
	if err != nil {
		return load{}, err
	}
	defer consumer.Close()
	if err := consumer.PollFetches(ctx).Err(); err != nil { // the empty records of create
		return load{}, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	start, records := time.Now(), events()
	go func() {
		failed := func(_ *kgo.Record, err error) {
			if err != nil {
				cancel(err)
			}
		}
		for i := 0; i < j.count && ctx.Err() == nil; i++ {
			r, due := records[i%len(records)], time.Duration(i)*time.Second/time.Duration(j.rate)
			time.Sleep(due - time.Since(start))
			r.Value = append(binary.LittleEndian.AppendUint64(make([]byte, 0, 8+len(r.Value)), uint64(due)), r.Value...)
			producer.Produce(ctx, &r, failed)
		}
	}()
	var l load
	ages := make([]float64, 0, j.count)
	for len(ages) < j.count {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return load{}, errors.Join(err, context.Cause(ctx))
		}
		now := time.Since(start)
		fetches.EachRecord(func(r *kgo.Record) {
			if len(r.Value) > 0 {
				ages, l.bytes = append(ages, (now-time.Duration(binary.LittleEndian.Uint64(r.Value))).Seconds()), l.bytes+float64(len(r.Key)+len(r.Value))
			}
		})
	}
	ages = ages[len(ages)/5:]
	slices.Sort(ages)
	l.rate = ages[len(ages)*99/100]
	l.p50, l.p99 = 1000*ages[len(ages)/2], 1000*l.rate
	return l, nil
}
