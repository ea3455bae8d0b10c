package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// consumeCommitInterval is how often a member of a group commits what it has printed.
const consumeCommitInterval = time.Second

type consumeFlags struct {
	times []uint64 // of --from and --to by the producers' clocks, in µs

	from, to, group, format string
	partitions              []string
	count                   uint64
	clock                   position.Clock
	search                  searchFlags
	decode                  decodeFlags
}

func consumeCommand() *command {
	var f consumeFlags
	return &command{
		use: "consume TOPIC...", short: "Print the messages of topics",
		long: `Print the value of each message on a line, from all partitions, until the place
of --to or else until it is interrupted. Each partition is printed in order.
--output json prints whole messages, which galgo topic import reads.

A place is start, end, an offset such as 17, a number of messages before the end
such as -10, or a time such as "1h ago" or "2026-01-31 12:00". It applies to
each partition.

Alone, it needs only the permission to poll, and stores no offsets. With --group
it shares the partitions with the other members, continues where the group has
stopped, and commits what it has printed or filtered out.

` + filterHelp + "\n\n" + formatHelp + "\n\n" + decodeHelp,
		example: `  galgo consume shop.orders --from start --to end
  galgo consume shop.orders --from "1h ago" --field customer=ada --format '%k %v\n'
  galgo consume shop.orders shop.returns --group billing`,
		args:     atLeast(1),
		connects: true,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.from, "from", "start", "place to begin at; in a group, only when the group is new")
			fs.StringVar(&f.to, "to", "", "place to stop before (default: never)")
			registerClock(fs, &f.clock)
			fs.StringVar(&f.group, "group", "", "consumer group to join; it is created if it is missing")
			fs.StringSliceVar(&f.partitions, "partition", nil, "only these partitions, separated by commas")
			fs.Uint64VarP(&f.count, "count", "n", 0, "stop after printing this many messages")
			acceptCommas(fs, "count")
			fs.StringVar(&f.format, "format", "", `what to print for each message (default: %v\n)`)
			f.search.register(fs)
			f.decode.register(fs)
			aliasFlags(fs, map[string]string{"partitions": "partition"})
		},
		run: f.run,
	}
}

func (f *consumeFlags) run(ctx context.Context, e *env, topics []string) error {
	cfg, err := f.readerConfig(topics)
	filter, badFilter := f.search.filter()
	out, badFormat := newRecordPrinter(ctx, e, f.format)
	values, badSchema := f.decode.decoder(e)
	if err := cmp.Or(e.globals.refuseNumberAsPassword("--partition"), err, badFilter, badFormat, badSchema); err != nil {
		return err
	}
	if f.clock == position.ProducerClock {
		cfg.OnSampled = sync.OnceFunc(func() { noteSampled(e) })
	}
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		for _, name := range topics {
			topic, err := useTopic(limited, e, c, name)
			if err != nil {
				return err
			}
			for _, µs := range f.times {
				if noteClocks(limited, e, partitionRef{c, galgo.NumericID(topic.StreamID), galgo.NumericID(topic.TopicID), 0}, topic.Partitions, µs) {
					break
				}
			}
			for _, p := range cfg.Partitions {
				if p >= topic.Partitions {
					return errNoPartition(topic, p)
				}
			}
		}
		if f.to == "" && f.count == 0 && isTerminal(e.program.Stderr) {
			e.say("Reading until Ctrl-C; --to end stops at the last message.")
		}
		values.useCluster(c)
		s := newSelector(e, filter)
		s.hasExpressions = len(f.search.query.Expressions) > 0
		namer := newSchemaNamer(e, partitionRef{client: c})
		return (&consumer{e: e, out: out, values: values, namer: namer, selector: s, left: cmp.Or(f.count, 1<<64-1)}).run(ctx, c, cfg) // without a deadline
	})
}

func (f *consumeFlags) readerConfig(topics []string) (cfg client.ReaderConfig, err error) {
	cfg = client.ReaderConfig{Topics: topics, Group: f.group, ManualCommit: f.group != "", ReuseRecords: true}
	if f.group != "" && len(f.partitions) > 0 {
		return cfg, usagef("a group assigns the partitions of its members: give either --group or --partition")
	}
	if cfg.Partitions, err = parsePartitionList(f.partitions); err != nil {
		return cfg, err
	}
	if cfg.Start, err = f.place("--from", f.from); err == nil && f.to != "" {
		cfg.End, err = f.place("--to", f.to)
	}
	return cfg, err
}

func parsePartitionList(texts []string) (all []uint32, _ error) {
	for _, text := range texts {
		p, err := parseUint32("--partition", strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// place reads the value of --from or --to.
func (f *consumeFlags) place(flag, text string) (client.Position, error) {
	text = human.WithoutCommas(strings.TrimSpace(text))
	switch strings.ToLower(text) {
	case "start", "first", "beginning", "earliest", "oldest":
		return client.Beginning(), nil
	case "end", "latest", "now":
		return client.End(), nil
	}
	digits, isOffset := strings.CutPrefix(text, "offset:")
	if n, err := strconv.ParseUint(digits, 10, 64); err == nil && (isOffset || n < secondsOf2001) {
		return client.AtOffset(n), nil
	} else if err == nil {
		return client.Position{}, usagef("%s %s can be an offset or a time: write offset:%[2]s or time:%[2]s", flag, text)
	}
	before := strings.TrimPrefix(text, "-")
	if n, err := strconv.ParseUint(before, 10, 64); err == nil {
		return client.Last(n), nil
	}
	µs, err := parseWhen(flag, strings.TrimPrefix(before, "time:"), time.Now())
	if err != nil {
		return client.Position{}, withHint(err, "A place is also start, end, an offset such as 17, or a number of messages before the end such as -10.")
	}
	if f.clock == position.ServerClock {
		return client.AtTime(timeOfMicros(µs)), nil
	}
	f.times = append(f.times, µs)
	return client.AtRecordTime(timeOfMicros(µs)), nil
}

// consumer prints what a reader returns. It commits a record only after the output has taken it.
type consumer struct {
	e        *env
	out      *recordPrinter
	values   *valueDecoder
	namer    *schemaNamer
	selector selector
	left     uint64 // messages to print

	reader      *client.Reader
	inGroup     bool
	stalled     bool
	committedAt time.Time
}

func (c *consumer) run(ctx context.Context, conn *client.Client, cfg client.ReaderConfig) (err error) {
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	stopOn := func(err error) {
		if err != nil {
			stop(err)
		}
	}
	cfg.OnIdle = func() {
		stopOn(cmp.Or(c.out.flush(), c.commitIfDue(reading)))
		if cfg.End == (client.Position{}) {
			c.selector.idle()
		}
	}
	cfg.OnRevoked = func([]client.TopicPartition) { stopOn(c.commit(reading)) }
	cfg.OnLost = func(lost *client.LostError) { c.e.reportError(lost) }
	cfg.OnStalled = c.noteStall
	cfg.OnOutage = func(err error) {
		if cfg.End != (client.Position{}) && !errors.Is(err, client.ErrThrottled) { // A script that reads to an end must not hang.
			stop(err)
			return
		}
		if cause := restoreBehind(reading, c.e, conn, err); cause != nil {
			c.e.say("Waiting, because %v.", cause)
			return
		}
		sayOutage(c.e, "consume", err)
	}
	if c.reader, err = client.NewReader(conn, cfg); err != nil {
		return usagef("%v", err)
	}
	c.inGroup, c.committedAt = cfg.Group != "", time.Now()

	if !c.inGroup && cfg.Start != client.Beginning() {
		c.noteStartBeyondEnd(reading)
	}
	if err = c.print(reading); reading.Err() != nil {
		err = context.Cause(reading)
	}
	if ctx.Err() != nil && cfg.End == (client.Position{}) {
		err = nil // An interrupt is the normal way to stop.
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.e.globals.timeout)
	defer cancel()
	if err = cmp.Or(err, c.out.flush()); err == nil && cfg.End == client.End() {
		noteHeldMessages(closing, c.e, conn, cfg.Topics)
	}
	if !errors.Is(err, client.ErrRetryBudget) {
		err = cmp.Or(err, c.commit(closing))
	} else {
		cancel()
	}
	err = cmp.Or(err, c.selector.finish())
	if c.inGroup && c.selector.mayBeMistyped() {
		c.e.say("The filter may be mistyped, so the group has not committed these messages.")
	}
	c.inGroup = false // Close calls OnRevoked.
	return cmp.Or(err, c.reader.Close(closing), c.values.result())
}

// noteStall speaks only once, since one cause stalls many partitions.
func (c *consumer) noteStall(p client.TopicPartition, offset uint64) {
	if !c.stalled {
		c.e.say("Waiting for offset %d of partition %d of %s: the store of its cold messages is away or slow, or the partition is unavailable. "+
			"Nothing is skipped; galgo cluster status shows the cause.", offset, p.Partition, escape.Text(p.Topic))
	}
	c.stalled = true
}

// noteStartBeyondEnd explains why nothing is printed. It leaves errors to the first read.
func (c *consumer) noteStartBeyondEnd(ctx context.Context) {
	lags, _ := c.reader.Lag(ctx)
	var longest uint64
	for _, p := range lags {
		if longest = max(longest, p.End); p.Next <= p.End {
			return
		}
	}
	if len(lags) > 0 {
		c.e.say("No partition has reached the offset of --from: the longest ends at %d.", longest)
	}
}

func (c *consumer) print(ctx context.Context) error {
	const recordsPerClockRead = 256
	for read := 1; c.left > 0; read++ {
		r, err := c.reader.Next(ctx)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = c.printIfSelected(ctx, r)
		}
		if err == nil && read%recordsPerClockRead == 0 {
			err = c.commitIfDue(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *consumer) printIfSelected(ctx context.Context, r *galgo.Record) error {
	decoded, err := c.values.decode(ctx, r)
	if err != nil {
		c.inGroup = false // A commit would cover this record, which is not printed.
		return err
	}
	if !c.selector.selects(r, decoded.Searched()) {
		if c.inGroup && c.selector.hasFailed() {
			return c.stopBefore(ctx, r)
		}
		return nil
	}
	c.left--
	if c.out.parts == nil {
		c.namer.addSums(ctx, r, &decoded)
	}
	return c.out.print(r, &decoded)
}

// stopBefore leaves a record to the next member of the group, whose filter may be able to decide it.
func (c *consumer) stopBefore(ctx context.Context, r *galgo.Record) error {
	if err := c.reader.Seek(ctx, client.AtOffset(r.Offset), client.TopicPartition{Topic: r.Topic, Partition: r.Partition}); err != nil {
		c.inGroup = false
		return err
	}
	return withHint(errors.New("the group has stopped before the message on which the filter failed; galgo group seek can pass it"), undecidedHint)
}

// commitIfDue ignores an outage, which the reader reports and outlasts. A later commit covers the same records.
func (c *consumer) commitIfDue(ctx context.Context) error {
	if time.Since(c.committedAt) < consumeCommitInterval {
		return nil
	}
	if err := c.commit(ctx); !errors.Is(err, client.ErrRetryBudget) {
		return err
	}
	return nil
}

func (c *consumer) commit(ctx context.Context) error {
	// After a failed write flush keeps failing, so nothing is committed that was not printed.
	if err := c.out.flush(); err != nil || !c.inGroup || c.selector.mayBeMistyped() {
		return err
	}
	defer func() { c.committedAt = time.Now() }()
	return c.reader.Commit(ctx)
}
