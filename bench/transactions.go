package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	transact     kind = "transact"       // transactions, one after the other by each client
	commitToRead kind = "commit to read" // the median time from the start of a commit until a read_committed consumer has it all
)

// transactionStage compares transactions with Apache Kafka's, at the defaults of both.
func transactionStage() stage {
	of := func(k kind, clients, count int) job {
		return job{kind: k, clients: clients, batch: 4, count: count, partitions: 16, codec: "transactions"}
	}
	one, many, read := of(transact, 1, 600), of(transact, 32, 6000), of(commitToRead, 1, 300)
	warm := of(transact, 32, 12_000) // for Java's JIT compiler
	return stage{
		name: "transactions", ours: withTransactions(galgoForKafka(3)), theirs: withTransactions(kafkaNodes(3, "")), warm: warm, warmed: warm, needs: []string{kafkaJars},
		rows: []row{
			{id: "T1", what: "transactions of 1 KiB in each of 4 partitions, 1 producer, three nodes", beside: unsyncedKafka, must: 2, target: 2, ours: one, theirs: []job{one}},
			{id: "T2", what: "the load of T1 with 32 producers", beside: unsyncedKafka, must: 2, target: 2, ours: many, theirs: []job{many}},
			{id: "T3", what: "median time from the commit of T1 to a read_committed consumer", beside: unsyncedKafka, must: 0.5, target: 0.5, less: true, ours: read, theirs: []job{read}},
		},
	}
}

// transactionServer is any server of Kafka's protocol under the loads of the T rows.
type transactionServer struct {
	*kafkaServer
	events  *eventServer
	created bool
}

func withTransactions(start starter) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		s, err := start(ctx, o, dir)
		if err != nil {
			return nil, err
		}
		k := s.(*kafkaServer)
		return &transactionServer{kafkaServer: k, events: &eventServer{kafkaServer: k}}, nil
	}
}

func (s *transactionServer) run(ctx context.Context, j job) (load, error) {
	if !s.created {
		if err := s.events.create(ctx, j); err != nil {
			return load{}, err
		}
		s.created = true
	}
	producers := make([]*transactionalProducer, j.clients)
	for i := range producers {
		c, err := s.events.dial(kgo.TransactionalID(fmt.Sprint("producer-", i)), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(s.events.topic(j)))
		if err != nil {
			return load{}, err
		}
		defer c.Close()
		producers[i] = &transactionalProducer{c, j, i * j.batch, make([]byte, messageSize), map[int32]kgo.Offset{}}
		rand.Read(producers[i].value)
	}
	if err := commitAll(ctx, producers, j.partitions/j.batch); err != nil { // Each gets its producer id and its connections.
		return load{}, err
	}
	if j.kind == commitToRead {
		return s.timeReads(ctx, producers[0])
	}
	each, start := j.count/j.clients, time.Now()
	err := commitAll(ctx, producers, each)
	return load{rate: float64(each*j.clients) / time.Since(start).Seconds(), bytes: float64(each * j.clients * j.batch * messageSize)}, err
}

// timeReads measures from the call that commits, because galgo responds to it only when the records can be read.
func (s *transactionServer) timeReads(ctx context.Context, p *transactionalProducer) (load, error) {
	c, err := s.events.dial(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.events.topic(p.job): maps.Clone(p.ends)}), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return load{}, err
	}
	defer c.Close()
	var times []float64
	for range p.job.count {
		if err := p.write(ctx); err != nil {
			return load{}, err
		}
		start, committed := time.Now(), make(chan error, 1)
		go func() { committed <- p.EndTransaction(ctx, kgo.TryCommit) }()
		for n := 0; n < p.job.batch && err == nil; {
			fetches := c.PollFetches(ctx)
			n, err = n+fetches.NumRecords(), fetches.Err()
		}
		times = append(times, time.Since(start).Seconds())
		if err := errors.Join(err, <-committed); err != nil {
			return load{}, err
		}
	}
	slices.Sort(times)
	return load{rate: times[len(times)/2]}, nil
}

type transactionalProducer struct {
	*kgo.Client
	job   job
	next  int // partition
	value []byte
	ends  map[int32]kgo.Offset // after its last record in each partition
}

// write begins a transaction, and sends one record to each of the next partitions.
func (p *transactionalProducer) write(ctx context.Context) error {
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	records := make([]*kgo.Record, p.job.batch)
	for i := range records {
		records[i] = &kgo.Record{Partition: int32(p.next % p.job.partitions), Value: p.value}
		p.next++
	}
	err := p.ProduceSync(ctx, records...).FirstErr()
	for _, r := range records {
		p.ends[r.Partition] = kgo.NewOffset().At(r.Offset + 1)
	}
	return err
}

// commitAll lets each producer commit a number of transactions.
func commitAll(ctx context.Context, producers []*transactionalProducer, each int) error {
	errs := make([]error, len(producers))
	var all sync.WaitGroup
	for i, p := range producers {
		all.Go(func() {
			for n := 0; n < each && errs[i] == nil; n++ {
				if errs[i] = p.write(ctx); errs[i] == nil {
					errs[i] = p.EndTransaction(ctx, kgo.TryCommit)
				}
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
