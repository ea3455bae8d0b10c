package cli

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/human"
)

type consumeFlags struct {
	times []uint64 // of --from and --to by the producers' clocks, in µs

	from, to, group, format string
	partitions              []string
	count                   uint64
	clock                   position.Clock
	patterns                topicPatterns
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
A pattern must match some topic. Without --to it also takes later ones.

A place is start, end, an offset such as 17, a number of messages before the end
such as -10, or a time. It applies to each partition. A time is "1h ago" or 1h,
2026-01-31 or "2026-01-31 12:00" in the local zone, RFC 3339, today or yesterday.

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
			f.patterns.register(fs)
			f.search.register(fs)
			f.decode.register(fs)
			aliasFlags(fs, map[string]string{"partitions": "partition"})
		},
		run: f.run,
	}
}

func (f *consumeFlags) run(ctx context.Context, e *env, topics []string) error {
	cfg, err := f.readerConfig(topics)
	out, badFormat := newRecordPrinter(ctx, e, f.format)
	newReading, badFlag := f.readingInto(e, out)
	err = cmp.Or(err, badFormat, badFlag)
	if err != nil {
		return err
	}
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		err := f.findTopics(limited, e, c, &cfg)
		if err != nil {
			return err
		}
		if f.to == "" && f.count == 0 && isTerminal(e.program.Stderr) {
			e.say("Reading until Ctrl-C; --to end stops at the last message.")
		}
		r := newReading(c, "consume")
		if f.group == "" && cfg.Start != client.Beginning() {
			r.begin = func(ctx context.Context, reader *client.Reader) error {
				noteStartBeyondEnd(ctx, e, reader)
				return nil
			}
		}
		err = r.run(ctx, cfg) // without a deadline
		if err == nil && cfg.End == client.End() {
			noteHeldMessages(ctx, e, c, cfg.Topics)
		}
		return err
	})
}

// readingInto checks the flags that select and decode, which needs no server. Its result makes the reading once there is a client.
func (f *consumeFlags) readingInto(e *env, out *recordPrinter) (func(c *client.Client, command string) *reading, error) {
	filter, badFilter := f.search.filter()
	values, badSchema := f.decode.decoder(e)
	return func(c *client.Client, command string) *reading {
		values.useCluster(c)
		r := newReading(e, c, command, out)
		r.values, r.selector, r.left, r.isEndless = values, newSelector(e, filter), cmp.Or(f.count, r.left), f.to == ""
		if out.isJSON() {
			r.namer = newSchemaNamer(e, c)
		}
		return r
	}, cmp.Or(badFilter, badSchema)
}

// findTopics expands the patterns, and checks that the topics and partitions exist.
func (f *consumeFlags) findTopics(ctx context.Context, e *env, c *client.Client, cfg *client.ReaderConfig) error {
	err := f.patterns.expand(ctx, e, c, cfg)
	if err != nil {
		return err
	}
	topics, err := useTopics(ctx, e, c, cfg.Topics)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		for _, p := range cfg.Partitions {
			if p >= topic.Partitions {
				return errNoPartition(topic, p)
			}
		}
	}
	f.noteTimes(ctx, e, c, topics...)
	return nil
}

// noteTimes says what the times of the flags may miss. It looks at the first few partitions.
func (f *consumeFlags) noteTimes(ctx context.Context, e *env, c *client.Client, topics ...client.TopicRef) {
	left := uint32(clockNotePartitions)
	for _, topic := range topics {
		partitions := min(topic.Partitions, left)
		for _, µs := range f.times {
			if noteClocks(ctx, e, partitionOfTopic(c, topic), partitions, µs) {
				return
			}
		}
		left -= partitions
	}
}

func (f *consumeFlags) readerConfig(topics []string) (cfg client.ReaderConfig, err error) {
	cfg = client.ReaderConfig{Topics: topics, Group: f.group}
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
	return f.atTime(µs), nil
}

// atTime returns the place of a time by the clock of --clock.
func (f *consumeFlags) atTime(µs uint64) client.Position {
	if f.clock == position.ServerClock {
		return client.AtTime(timeOfMicros(µs))
	}
	f.times = append(f.times, µs)
	return client.AtRecordTime(timeOfMicros(µs))
}

// noteStartBeyondEnd explains why nothing is printed. It leaves errors to the first read.
func noteStartBeyondEnd(ctx context.Context, e *env, reader *client.Reader) {
	lags, _ := reader.Lag(ctx)
	var longest uint64
	for _, p := range lags {
		if p.Next <= p.End {
			return
		}
		longest = max(longest, p.End)
	}
	if len(lags) > 0 {
		e.say("No partition has reached the offset of --from: the longest ends at %d.", longest)
	}
}
