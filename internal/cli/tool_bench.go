package cli

import (
	"context"
	"errors"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/bench"
	"galgo/internal/protocol/transport"
)

type benchFlags struct {
	bench.Config
	set      []string
	keep     bool
	rateText string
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
			benchSubcommand(bench.Producer, "Send batches", benchBalancedFlag, benchRateFlag),
			benchSubcommand(bench.Consumer, "Poll batches that a producer left with --keep", benchGroupFlag, benchRateFlag),
			benchSubcommand(bench.Both, "Send and poll at the same time", benchBalancedFlag, benchGroupFlag, benchConsumersFlag, benchRateFlag),
			benchSubcommand(bench.EndToEnd, "Have each client send a batch and then poll, in turn", benchBalancedFlag, benchGroupFlag, benchRateFlag),
			benchSubcommand(bench.Offsets, "Store offsets of consumers"),
			benchMetadataCommand(),
		},
	}
}

func benchSubcommand(w bench.Workload, short string, more ...func(*benchFlags, *flagSet)) *command {
	f := benchFlags{}
	return &command{
		use: string(w), short: short, args: exactly(0), connects: true,
		flags: func(fs *flagSet) {
			f.register(fs)
			for _, register := range more {
				register(&f, fs)
			}
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if err := f.check(w); err != nil {
				return err
			}
			return runBench(ctx, e, &f, w)
		},
	}
}

func (f *benchFlags) register(fs *flagSet) {
	fs.StringVar(&f.Stream, "stream", "bench", "stream to use")
	fs.StringVar(&f.Topic, "topic", "bench", "topic to use")
	fs.IntVarP(&f.Clients, "clients", "c", 4, "number of producer connections, and of consumer connections")
	fs.Uint32Var(&f.Partitions, "partitions", 0, "partitions of the topic (default: as many as clients)")
	fs.IntVar(&f.InFlight, "in-flight", 1, "batches in flight per client")
	fs.IntVarP(&f.MessageSize, "message-size", "m", 1000, "payload size in bytes")
	fs.IntVarP(&f.BatchSize, "messages-per-batch", "b", 1000, "messages per batch")
	fs.Uint64VarP(&f.Count, "count", "n", 1_000_000, "messages in total")
	fs.StringArrayVar(&f.set, "set", nil, "KEY=VALUE, an option of the topic (repeat)")
	fs.BoolVar(&f.Reuse, "reuse", false, "use the stream and the topic if they exist")
	fs.BoolVar(&f.keep, "keep", false, "do not delete the stream afterwards")
}

func benchBalancedFlag(f *benchFlags, fs *flagSet) {
	fs.BoolVar(&f.Balanced, "balanced", false, "each producer sends to all partitions in turn")
}

func benchGroupFlag(f *benchFlags, fs *flagSet) {
	fs.BoolVar(&f.Group, "group", false, "poll as the members of a new consumer group")
}

func benchConsumersFlag(f *benchFlags, fs *flagSet) {
	fs.IntVar(&f.Consumers, "consumers", 0, "connections of consumers (default: as many as clients)")
}

func benchRateFlag(f *benchFlags, fs *flagSet) {
	fs.StringVar(&f.rateText, "rate-limit", "", "payload bytes per second of all clients together, such as 50MB (default: no limit)")
}

func (f *benchFlags) check(w bench.Workload) (err error) {
	if f.rateText != "" {
		if f.Rate, err = galgo.ParseByteSize(f.rateText); err != nil {
			return usagef("--rate-limit %q: want bytes per second, such as 50MB, or 0 for no limit", f.rateText)
		}
	}
	if f.Partitions == 0 {
		f.Partitions = uint32(min(max(f.Clients, 1), 1000))
	}
	switch {
	case f.Clients < 1 || f.Clients > benchClientsMax:
		return usagef("--clients %d: want 1..%d", f.Clients, benchClientsMax)
	case f.Consumers < 0 || f.Consumers > benchClientsMax:
		return usagef("--consumers %d: want 1..%d", f.Consumers, benchClientsMax)
	case w == bench.EndToEnd && f.InFlight != 1:
		return usagef("--in-flight %d: want 1, as each client polls before it sends again; galgo bench both can have more", f.InFlight)
	case f.InFlight < 1 || f.InFlight > client.SendsInFlightMax:
		return usagef("--in-flight %d: want 1..%d", f.InFlight, client.SendsInFlightMax)
	case f.MessageSize < 1 || f.BatchSize < 1 || f.Count < 1:
		return usagef("--message-size, --messages-per-batch and --count must be above 0")
	case f.MessageSize > benchBatchBytes || f.BatchSize > benchBatchBytes/f.MessageSize:
		return usagef("%d messages of %d bytes do not fit into a frame: want at most %d bytes per batch", f.BatchSize, f.MessageSize, benchBatchBytes)
	}
	return nil
}

// Limits of a benchmark.
const (
	benchClientsMax = 4096
	benchChangesMax = 1 << 16 // metadata operations in flight
	benchBatchBytes = 60 << 20
)

func runBench(ctx context.Context, e *env, f *benchFlags, w bench.Workload) (err error) {
	admin, err := e.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	b := f.newBench(e, admin)
	made := false
	if w != bench.Consumer {
		if made, err = f.prepare(ctx, b); err != nil {
			return err
		}
	}
	if made && !f.keep {
		defer func() { err = errors.Join(err, b.DeleteStream(ctx)) }()
	}
	results, err := runWithProgress(ctx, e, b, w)
	if err != nil {
		return err
	}
	return printBench(e, b.Config(), w, results)
}

func (f *benchFlags) newBench(e *env, admin *client.Client) *bench.Bench {
	transport.AllowRawCalls() // The load generator often shares its CPUs with the server that it measures.
	f.Timeout = e.globals.timeout
	return bench.New(f.Config, admin, func(ctx context.Context) (*client.Client, error) { return e.connect(ctx) })
}

func (f *benchFlags) prepare(ctx context.Context, b *bench.Bench) (made bool, err error) {
	options := make([]galgo.Header, len(f.set))
	for i, s := range f.set {
		if options[i], err = parseOption(s); err != nil {
			return false, err
		}
	}
	return b.Prepare(ctx, options)
}

func benchMetadataCommand() *command {
	f := benchFlags{}
	return &command{
		use: "metadata", short: "Create and delete streams", args: exactly(0), connects: true,
		flags: func(fs *flagSet) {
			fs.IntVarP(&f.Clients, "clients", "c", 64, "connections")
			fs.IntVar(&f.InFlight, "in-flight", 1, "operations in flight per connection")
			fs.Uint64VarP(&f.Count, "count", "n", 1000, "operations in total")
			fs.StringVar(&f.Stream, "stream", "bench", "prefix of the stream names; each operation in flight uses one stream")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if f.Clients < 1 || f.Clients > benchClientsMax || f.Count < 1 {
				return usagef("want --clients of 1..%d and --count above 0", benchClientsMax)
			}
			if f.InFlight < 1 || f.InFlight > benchChangesMax/f.Clients {
				return usagef("--in-flight %d: want 1..%d with %d clients", f.InFlight, benchChangesMax/f.Clients, f.Clients)
			}
			results, err := runWithProgress(ctx, e, f.newBench(e, nil), bench.Metadata)
			if err != nil {
				return err
			}
			return printOperations(e, f.Clients, results[0])
		},
	}
}
