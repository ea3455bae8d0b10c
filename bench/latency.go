package main

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// paced is a producer at a fixed rate, without linger, and a consumer. Both are franz-go, because the CPUs are mostly idle.
type paced struct{ perSecond int }

type closerFunc func()

func (f closerFunc) Close() error { f(); return nil }

func (p paced) open(ctx context.Context, c *cluster) (load, error) {
	t, err := c.createTopic(ctx, 16)
	if err != nil {
		return load{}, err
	}
	client, err := c.kgoClient(kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(0), kgo.ConsumeTopics(t.name))
	if err != nil {
		return load{}, err
	}
	c.clients = append(c.clients, closerFunc(sync.OnceFunc(client.Close)))
	run := func(ctx context.Context, d time.Duration) (outcome, error) { return p.run(ctx, t, client, client, d) }
	_, err = run(ctx, 100*time.Millisecond) // The client connects on first use.
	return load{run: run}, err
}

// run measures from the call that hands a record to the client. That call does not wait for the server, so a stall
// counts for all the records that it delays.
func (p paced) run(ctx context.Context, t *topic, client, consumer *kgo.Client, d time.Duration) (outcome, error) {
	records, count, start := events(), int(float64(p.perSecond)*d.Seconds()), time.Now()
	send := func(ctx context.Context, o *outcome) error {
		all := kgo.AbortingFirstErrPromise(client)
		for i := 0; i < count && ctx.Err() == nil; i++ {
			time.Sleep(time.Duration(i)*time.Second/time.Duration(p.perSecond) - time.Since(start))
			r := records[i%len(records)]
			r.Value = append(binary.BigEndian.AppendUint64(nil, uint64(time.Since(start))), r.Value...)
			o.count, o.stored = o.count+1, o.stored+int64(len(r.Key)+len(r.Value))
			client.Produce(context.WithoutCancel(ctx), &r, all.Promise())
		}
		return errors.Join(client.Flush(ctx), all.Err())
	}
	var ages []time.Duration
	read := func(ctx context.Context, _ *outcome) (err error) {
		for len(ages) < count && err == nil {
			fetches := consumer.PollFetches(ctx)
			now := time.Since(start)
			fetches.EachRecord(func(r *kgo.Record) {
				if r.Offset >= firstOffset {
					ages = append(ages, now-time.Duration(binary.BigEndian.Uint64(r.Value)))
				}
			})
			err = fetches.Err()
		}
		return err
	}
	o, err := t.cluster.together(ctx, []task{send, read})
	if err != nil {
		return o, err
	}
	t.acknowledge(o.count, o.stored)
	slices.Sort(ages)
	o.p50, o.p99 = ages[len(ages)/2], ages[len(ages)*99/100]
	return o, nil
}
