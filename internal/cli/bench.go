package cli

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/client"
)

// benchFlags describe the load.
type benchFlags struct {
	stream, topic   string
	clients         int
	partitions      uint32
	inFlight        int
	size            int
	batch           int
	count           uint64
	set             []string
	reuse, keep     bool
	balanced, group bool
	consumers       int // 0: as many as clients
	rateText        string
	rate            uint64 // payload bytes per second; 0: no limit
}

func benchCommand() *command {
	return &command{
		use: "bench", short: "Benchmark a server", connects: true,
		long: `Benchmark a server with closed-loop clients: each sends batches, polls batches or
changes metadata. Reports messages and bytes per second, and the latency of a
batch. MB are 10^6 bytes of payload.

Clients are pinned: each has its own partitions, if there are enough. With
--balanced each producer sends to all partitions in turn. With --group the
consumers are the members of one consumer group, and the server stores their offsets.
"send to poll" is the time from the start of a send until a consumer has the batch.`,
		subs: []*command{
			benchSubcommand("producer", "Send batches", benchProduce, benchBalancedFlag, benchRateFlag),
			benchSubcommand("consumer", "Poll batches that a producer left with --keep", benchConsume, benchGroupFlag, benchRateFlag),
			benchSubcommand("both", "Send and poll at the same time", benchBoth, benchBalancedFlag, benchGroupFlag, benchConsumersFlag, benchRateFlag),
			benchSubcommand("end-to-end", "Have each client send a batch and then poll, in turn", benchEndToEnd, benchBalancedFlag, benchGroupFlag, benchRateFlag),
			benchSubcommand("offsets", "Store offsets of consumers", benchOffsets),
			benchMetadataCommand(),
		},
	}
}

type benchRun func(ctx context.Context, b *bench) ([]*pool, error)

func benchSubcommand(use, short string, run benchRun, more ...func(*benchFlags, *flagSet)) *command {
	f := benchFlags{}
	return &command{
		use: use, short: short, args: exactly(0), connects: true,
		flags: func(fs *flagSet) {
			f.register(fs)
			for _, register := range more {
				register(&f, fs)
			}
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if err := f.check(use); err != nil {
				return err
			}
			return runBench(ctx, e, &f, use, run)
		},
	}
}

func (f *benchFlags) register(fs *flagSet) {
	fs.StringVar(&f.stream, "stream", "bench", "stream to use")
	fs.StringVar(&f.topic, "topic", "bench", "topic to use")
	fs.IntVarP(&f.clients, "clients", "c", 4, "number of producer connections, and of consumer connections")
	fs.Uint32Var(&f.partitions, "partitions", 0, "partitions of the topic (default: as many as clients)")
	fs.IntVar(&f.inFlight, "in-flight", 1, "batches in flight per client")
	fs.IntVarP(&f.size, "message-size", "m", 1000, "payload size in bytes")
	fs.IntVarP(&f.batch, "messages-per-batch", "b", 1000, "messages per batch")
	fs.Uint64VarP(&f.count, "count", "n", 1_000_000, "messages in total")
	fs.StringArrayVar(&f.set, "set", nil, "KEY=VALUE, an option of the topic (repeat)")
	fs.BoolVar(&f.reuse, "reuse", false, "use the stream and the topic if they exist")
	fs.BoolVar(&f.keep, "keep", false, "do not delete the stream afterwards")
}

func benchBalancedFlag(f *benchFlags, fs *flagSet) {
	fs.BoolVar(&f.balanced, "balanced", false, "each producer sends to all partitions in turn")
}

func benchGroupFlag(f *benchFlags, fs *flagSet) {
	fs.BoolVar(&f.group, "group", false, "poll as the members of a new consumer group")
}

func benchConsumersFlag(f *benchFlags, fs *flagSet) {
	fs.IntVar(&f.consumers, "consumers", 0, "connections of consumers (default: as many as clients)")
}

func benchRateFlag(f *benchFlags, fs *flagSet) {
	fs.StringVar(&f.rateText, "rate-limit", "", "payload bytes per second of all clients together, such as 50MB (default: no limit)")
}

func (f *benchFlags) check(kind string) (err error) {
	if f.rateText != "" {
		if f.rate, err = galgo.ParseByteSize(f.rateText); err != nil {
			return usagef("--rate-limit %q: want bytes per second, such as 50MB, or 0 for no limit", f.rateText)
		}
	}
	if f.partitions == 0 {
		f.partitions = uint32(min(max(f.clients, 1), 1000))
	}
	switch {
	case f.clients < 1 || f.clients > benchClientsMax:
		return usagef("--clients %d: want 1..%d", f.clients, benchClientsMax)
	case f.consumers < 0 || f.consumers > benchClientsMax:
		return usagef("--consumers %d: want 1..%d", f.consumers, benchClientsMax)
	case kind == "end-to-end" && f.inFlight != 1:
		return usagef("--in-flight %d: want 1, as each client polls before it sends again; galgo bench both can have more", f.inFlight)
	case f.inFlight < 1 || f.inFlight > client.SendsInFlightMax:
		return usagef("--in-flight %d: want 1..%d", f.inFlight, client.SendsInFlightMax)
	case f.size < 1 || f.batch < 1 || f.count < 1:
		return usagef("--message-size, --messages-per-batch and --count must be above 0")
	case f.size > benchBatchBytes || f.batch > benchBatchBytes/f.size:
		return usagef("%d messages of %d bytes do not fit into a frame: want at most %d bytes per batch", f.batch, f.size, benchBatchBytes)
	}
	return nil
}

// Limits of a benchmark.
const (
	benchClientsMax = 4096
	benchChangesMax = 1 << 16 // metadata operations in flight
	benchBatchBytes = 60 << 20
)

// bench is a running benchmark.
type bench struct {
	e             *env
	f             *benchFlags
	stream, topic galgo.Identifier
	admin         *client.Client
	progress      *progress
	found         client.TopicDetails // the topic before the run, once readTopic has read it
}

func runBench(ctx context.Context, e *env, f *benchFlags, kind string, run benchRun) (err error) {
	b := &bench{e: e, f: f, stream: galgo.NamedID(f.stream), topic: galgo.NamedID(f.topic)}
	if b.admin, err = e.connect(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.admin.Close()) }()
	made := false
	if kind != "consumer" {
		if made, err = b.prepare(ctx); err != nil {
			return err
		}
	}
	if made && !f.keep {
		defer func() { err = errors.Join(err, b.cleanUp(ctx)) }()
	}
	b.progress = startProgress(e)
	pools, err := run(ctx, b)
	b.progress.stop()
	if err != nil {
		return err
	}
	return report(e, f, kind, pools)
}

// prepare creates the stream and the topic. made is whether the stream is new.
func (b *bench) prepare(ctx context.Context) (made bool, err error) {
	var options []galgo.Header
	for _, s := range b.f.set {
		o, err := parseOption(s)
		if err != nil {
			return false, err
		}
		options = append(options, o)
	}
	_, err = b.admin.CreateStream(ctx, b.f.stream)
	if made = err == nil; !made && !b.tolerates(err, galgo.CodeStreamNameAlreadyExists) {
		return false, err
	}
	spec := client.TopicSpec{Name: b.f.topic, Partitions: b.f.partitions, Options: options}
	_, err = b.admin.CreateTopic(ctx, b.stream, spec)
	if err != nil && !b.tolerates(err, galgo.CodeTopicNameAlreadyExists) {
		return made, err
	}
	return made, nil
}

// readTopic fetches the topic. An existing topic may have another partition count than the flags
// give, and balanced sends and groups use all its partitions.
func (b *bench) readTopic(ctx context.Context) (err error) {
	if b.found, err = b.admin.Topic(ctx, b.stream, b.topic); err != nil {
		return err
	}
	if b.found.PartitionsCount == 0 {
		return fmt.Errorf("topic %s of stream %s has no partitions", b.f.topic, b.f.stream)
	}
	if b.f.balanced || b.f.group {
		b.f.partitions = b.found.PartitionsCount
	}
	return nil
}

func (b *bench) tolerates(err error, code galgo.Code) bool {
	got, ok := galgo.CodeOf(err)
	return ok && got == code && b.f.reuse
}

func (b *bench) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.e.globals.timeout)
	defer cancel()
	return b.admin.DeleteStream(ctx, b.stream)
}

// each runs perClient concurrent calls of work for each client, until all have returned or one
// fails. Each client has its own connection, and a number from 0.
func (b *bench) each(ctx context.Context, clients, perClient int, work func(ctx context.Context, c *client.Client, number int, w *worker) error) (*pool, error) {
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

func closeClients(all []*client.Client) {
	for _, c := range all {
		c.Close()
	}
}

func (b *bench) connections(ctx context.Context, n int) (all []*client.Client, err error) {
	for range n {
		c, err := b.e.connect(ctx)
		if err != nil {
			return all, err
		}
		all = append(all, c)
	}
	return all, nil
}

// partitionsOf returns the partitions of a client. If there are fewer partitions than clients,
// several clients use the same one.
func (b *bench) partitionsOf(number int) []uint32 {
	if uint32(number) >= b.f.partitions {
		return []uint32{uint32(number) % b.f.partitions}
	}
	var own []uint32
	for p := uint32(number); p < b.f.partitions; p += uint32(b.f.clients) {
		own = append(own, p)
	}
	return own
}

func benchMetadataCommand() *command {
	f := benchFlags{}
	return &command{
		use: "metadata", short: "Create and delete streams", args: exactly(0), connects: true,
		flags: func(fs *flagSet) {
			fs.IntVarP(&f.clients, "clients", "c", 64, "connections")
			fs.IntVar(&f.inFlight, "in-flight", 1, "operations in flight per connection")
			fs.Uint64VarP(&f.count, "count", "n", 1000, "operations in total")
			fs.StringVar(&f.stream, "stream", "bench", "prefix of the stream names; each operation in flight uses one stream")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if f.clients < 1 || f.clients > benchClientsMax || f.count < 1 {
				return usagef("want --clients of 1..%d and --count above 0", benchClientsMax)
			}
			if f.inFlight < 1 || f.inFlight > benchChangesMax/f.clients {
				return usagef("--in-flight %d: want 1..%d with %d clients", f.inFlight, benchChangesMax/f.clients, f.clients)
			}
			return benchMetadata(ctx, e, &f)
		},
	}
}

// benchMetadata makes each worker create and delete a stream in a loop.
func benchMetadata(ctx context.Context, e *env, f *benchFlags) error {
	b := &bench{e: e, f: f, progress: startProgress(e)}
	quota := newQuota(f.count)
	var workers atomic.Int64
	s, err := b.each(ctx, f.clients, f.inFlight, func(ctx context.Context, c *client.Client, _ int, w *worker) error {
		name := fmt.Sprintf("%s-%d", f.stream, workers.Add(1)-1)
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
	b.progress.stop()
	if err != nil {
		return err
	}
	return reportOperations(e, f, s)
}
