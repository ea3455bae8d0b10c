package bench

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
)

// Workload is a kind of load. Its value is the name of its subcommand.
type Workload string

// The workloads.
const (
	Producer Workload = "producer"
	Consumer Workload = "consumer" // polls the messages of an earlier run, and needs no Prepare
	Both     Workload = "both"
	EndToEnd Workload = "end-to-end"
	Offsets  Workload = "offsets"
	Metadata Workload = "metadata" // uses Stream as a prefix of names, and needs no Prepare
)

var workloads = map[Workload]func(context.Context, *Bench) ([]*pool, error){
	Producer: runProducer, Consumer: runConsumer, Both: runBoth, EndToEnd: runEndToEnd, Offsets: runOffsets, Metadata: runMetadata,
}

func runProducer(ctx context.Context, b *Bench) ([]*pool, error) {
	if b.cfg.Balanced {
		if err := b.readTopic(ctx); err != nil {
			return nil, err
		}
	}
	connections, err := b.connections(ctx, b.cfg.Clients)
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	s, err := b.produce(ctx, b.senders(connections, false))
	return []*pool{s}, err
}

func runConsumer(ctx context.Context, b *Bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, fmt.Errorf("nothing to consume: run galgo bench producer --keep first: %w", err)
	}
	b.cfg.Partitions = b.found.PartitionsCount
	b.cfg.Count = min(b.cfg.Count, b.found.MessagesCount)
	if b.cfg.Count == 0 {
		return nil, fmt.Errorf("topic %s.%s is empty: run galgo bench producer --keep first", b.cfg.Stream, b.cfg.Topic)
	}
	connections, err := b.connections(ctx, b.consumers())
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	err = b.withReaders(ctx, connections, false, func(readers *readerPool) error {
		pools, readers.pace = []*pool{readers.polls}, b.newPacer()
		return readers.run(ctx)
	})
	return pools, err
}

// consumers is the number of consumers that have a partition to poll.
func (b *Bench) consumers() int {
	return min(cmp.Or(b.cfg.Consumers, b.cfg.Clients), int(b.cfg.Partitions))
}

// runBoth runs producers and consumers on separate connections. A rate limit applies to the
// producers.
func runBoth(ctx context.Context, b *Bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, err
	}
	connections, err := b.connections(ctx, b.cfg.Clients+b.consumers())
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	senders := b.senders(connections[:b.cfg.Clients], true)
	err = b.withReaders(ctx, connections[b.cfg.Clients:], true, func(readers *readerPool) error {
		var sends *pool
		readers.sending.Store(1)
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() (err error) {
			defer readers.sending.Store(0)
			sends, err = b.produce(ctx, senders)
			return err
		})
		g.Go(func() error { return readers.run(ctx) })
		err := g.Wait()
		readers.delays.took = readers.polls.took
		pools = []*pool{sends, readers.polls, readers.delays}
		return err
	})
	return pools, err
}

// runEndToEnd makes each client alternate between sending a batch and polling its partitions. No
// backlog builds up, so the time from send to poll is the latency of the server.
func runEndToEnd(ctx context.Context, b *Bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, err
	}
	connections, err := b.connections(ctx, b.cfg.Clients)
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	senders := b.senders(connections, true)
	err = b.withReaders(ctx, connections, true, func(readers *readerPool) error {
		sends, quota, pace := b.newPool("producers", len(senders)), newQuota(b.cfg.Count), b.newPacer()
		readers.sending.Store(int64(len(senders)))
		err := sends.run(ctx, func(ctx context.Context, i int, w *worker) error {
			r := &readers.each[i]
			for n := quota.take(b.cfg.BatchSize); n > 0; n = quota.take(b.cfg.BatchSize) {
				if err := r.pollUntil(ctx, pace.due(n)); err != nil {
					return err
				}
				if err := senders[i].send(ctx, w, n); err != nil {
					return err
				}
				if err := r.catchUp(ctx); err != nil {
					return err
				}
			}
			readers.sending.Add(-1)
			return r.drain(ctx)
		})
		readers.polls.took, readers.delays.took = sends.took, sends.took
		pools = []*pool{sends, readers.polls, readers.delays}
		return err
	})
	return pools, err
}

// runOffsets stores offsets. Each worker is a consumer, and stores one offset after the other.
func runOffsets(ctx context.Context, b *Bench) ([]*pool, error) {
	b.cfg.MessageSize, b.cfg.BatchSize = 1, 1
	for p := range b.cfg.Partitions { // the server only stores the offset of an existing message
		if _, err := b.admin.SendMessages(ctx, b.stream, b.topic, galgo.ToPartition(p), b.messages()); err != nil {
			return nil, err
		}
	}
	quota := newQuota(b.cfg.Count)
	var consumers atomic.Uint32
	s, err := b.each(ctx, b.cfg.Clients, b.cfg.InFlight, func(ctx context.Context, c *client.Client, number int, w *worker) error {
		own := b.partitionsOf(number)
		consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(consumers.Add(1))}
		for i := 0; quota.take(1) > 0; i++ {
			start := time.Now()
			if err := c.StoreOffset(ctx, consumer, b.stream, b.topic, own[i%len(own)], 0); err != nil {
				return err
			}
			w.record(start, 1)
		}
		return nil
	})
	if s != nil {
		s.name = "consumers"
	}
	return []*pool{s}, err
}

// runMetadata makes each worker create and delete a stream in a loop.
func runMetadata(ctx context.Context, b *Bench) ([]*pool, error) {
	quota := newQuota(b.cfg.Count)
	var workers atomic.Int64
	s, err := b.each(ctx, b.cfg.Clients, b.cfg.InFlight, func(ctx context.Context, c *client.Client, _ int, w *worker) error {
		name := fmt.Sprintf("%s-%d", b.cfg.Stream, workers.Add(1)-1)
		for quota.take(1) > 0 {
			start := time.Now()
			if _, err := c.CreateStream(ctx, name); err != nil {
				return err
			}
			w.record(start, 1)
			start = time.Now()
			if err := c.DeleteStream(ctx, galgo.NamedID(name)); err != nil {
				return err
			}
			if quota.take(1) > 0 {
				w.record(start, 1)
			}
		}
		return nil
	})
	return []*pool{s}, err
}
