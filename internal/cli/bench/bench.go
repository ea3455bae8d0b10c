// Package bench is the load generator of galgo bench. It runs closed-loop workloads against a server
// through the public client, and returns their throughput and latency. It prints nothing, and does not
// allocate per message, so that it measures the server and not itself.
package bench

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/client"
)

// Config describes the load.
type Config struct {
	Stream, Topic string
	Reuse         bool // accept a stream or topic that already exists
	Partitions    uint32
	Clients       int    // connections
	Consumers     int    // connections of consumers in Both; 0: as many as Clients
	InFlight      int    // batches or operations per client
	MessageSize   int    // payload bytes
	BatchSize     int    // messages
	Count         uint64 // messages or operations in total
	Rate          uint64 // payload bytes per second; 0: no limit
	Balanced      bool   // each producer sends to all partitions in turn
	Group         bool   // the consumers are the members of a new consumer group

	Timeout time.Duration // of the first rebalance, and of each step of the cleanup
}

// Bench is one run of a benchmark.
type Bench struct {
	cfg           Config
	stream, topic galgo.Identifier
	admin         *client.Client
	connect       func(context.Context) (*client.Client, error)
	found         client.TopicDetails // the topic before the run, once readTopic has read it
	completed     atomic.Uint64
}

// New returns a benchmark that opens its measured connections with connect. admin is for setup and
// cleanup; the workload Metadata does not need it.
func New(cfg Config, admin *client.Client, connect func(context.Context) (*client.Client, error)) *Bench {
	return &Bench{cfg: cfg, stream: galgo.NamedID(cfg.Stream), topic: galgo.NamedID(cfg.Topic), admin: admin, connect: connect}
}

// Run runs a workload, and returns a result for each pool of workers.
func (b *Bench) Run(ctx context.Context, w Workload) ([]Result, error) {
	pools, err := workloads[w](ctx, b)
	if err != nil {
		return nil, err
	}
	results := make([]Result, len(pools))
	for i, p := range pools {
		results[i] = p.summary(b.cfg.MessageSize)
	}
	return results, nil
}

// Config returns the configuration as Run has adapted it to the workload and to an existing topic.
func (b *Bench) Config() Config { return b.cfg }

// Completed returns the number of messages or operations so far. It may be called during Run.
func (b *Bench) Completed() uint64 { return b.completed.Load() }

// Prepare creates the stream, and the topic with the given options. made reports whether the stream
// is new.
func (b *Bench) Prepare(ctx context.Context, options []galgo.Header) (made bool, err error) {
	_, err = b.admin.CreateStream(ctx, b.cfg.Stream)
	made = err == nil
	if !made && !b.tolerates(err, galgo.CodeStreamNameAlreadyExists) {
		return false, err
	}
	spec := client.TopicSpec{Name: b.cfg.Topic, Partitions: b.cfg.Partitions, Options: options}
	_, err = b.admin.Admin().CreateTopicIn(ctx, b.stream, spec)
	if err != nil && !b.tolerates(err, galgo.CodeTopicNameAlreadyExists) {
		return made, err
	}
	return made, nil
}

// DeleteStream deletes the stream of the benchmark, even if ctx is done.
func (b *Bench) DeleteStream(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.cfg.Timeout)
	defer cancel()
	return b.admin.DeleteStream(ctx, b.stream)
}

func (b *Bench) tolerates(err error, code galgo.Code) bool {
	got, ok := galgo.CodeOf(err)
	return ok && got == code && b.cfg.Reuse
}

// readTopic fetches the topic. An existing topic may have another partition count than the flags
// give, and balanced sends and groups use all its partitions.
func (b *Bench) readTopic(ctx context.Context) (err error) {
	if b.found, err = b.admin.Topic(ctx, b.stream, b.topic); err != nil {
		return err
	}
	if b.found.PartitionsCount == 0 {
		return fmt.Errorf("topic %s.%s has no partitions", b.cfg.Stream, b.cfg.Topic)
	}
	if b.cfg.Balanced || b.cfg.Group {
		b.cfg.Partitions = b.found.PartitionsCount
	}
	return nil
}

// each runs perClient concurrent calls of work for each client, until all have returned or one
// fails. Each client has its own connection, and a number from 0.
func (b *Bench) each(ctx context.Context, clients, perClient int, work func(ctx context.Context, c *client.Client, number int, w *worker) error) (*pool, error) {
	connections, err := b.connections(ctx, clients)
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	s := b.newPool("", clients*perClient)
	return s, s.run(ctx, func(ctx context.Context, i int, w *worker) error {
		return work(ctx, connections[i/perClient], i/perClient, w)
	})
}

func (b *Bench) connections(ctx context.Context, n int) (all []*client.Client, err error) {
	for range n {
		c, err := b.connect(ctx)
		if err != nil {
			return all, err
		}
		all = append(all, c)
	}
	return all, nil
}

func closeClients(all []*client.Client) {
	for _, c := range all {
		c.Close()
	}
}

// partitionsOf returns the partitions of a client. If there are fewer partitions than clients,
// several clients use the same one.
func (b *Bench) partitionsOf(number int) []uint32 {
	if uint32(number) >= b.cfg.Partitions {
		return []uint32{uint32(number) % b.cfg.Partitions}
	}
	var own []uint32
	for p := uint32(number); p < b.cfg.Partitions; p += uint32(b.cfg.Clients) {
		own = append(own, p)
	}
	return own
}
