package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// pollFlags are a spelling of those of consume, with the offsets of Iggy's consumers.
type pollFlags struct {
	offset, timestamp string
	first, last, next bool
	count             uint32
	commit            bool
	consumer, group   string
	headers, v1       bool
	file              string
}

func messagePollCommand() *command {
	var f pollFlags
	return &command{
		use: "poll STREAM TOPIC [PARTITION]", short: "Print some messages of a partition, as consume --to end does",
		long: `Print messages of a partition, starting at exactly one of --offset, --first,
--last, --next and --timestamp. With --output json each message is one line.

With --group it joins a consumer group, reads its assigned partitions from the
group's next offsets, and leaves; this causes a rebalance. PARTITION is required
only without --group.`,
		example:          "  galgo message poll shop.orders 0 --first -m 10\n  galgo message poll shop.orders 0 --next --auto-commit -c worker\n  galgo message poll shop.orders --group workers -m 100 --auto-commit",
		args:             between(2, 3),
		connects:         true,
		legacyShorthands: map[string]string{"a": "auto-commit"},
		flags: func(fs *flagSet) {
			fs.StringVar(&f.offset, "offset", "", "from this offset on")
			fs.BoolVarP(&f.first, "first", "f", false, "from the first message on")
			fs.BoolVarP(&f.last, "last", "l", false, "the last messages")
			fs.BoolVarP(&f.next, "next", "n", false, "from the consumer's next offset on")
			fs.StringVar(&f.timestamp, "timestamp", "", "from the first batch stored then or later; times as for consume")
			fs.Uint32VarP(&f.count, "message-count", "m", 1, "maximum number of messages")
			acceptCommas(fs, "message-count")
			fs.BoolVar(&f.commit, "auto-commit", false, "commit the messages, after all are written out")
			fs.StringVarP(&f.consumer, "consumer", "c", idPrefix+"1", "consumer, a number or a name")
			fs.StringVarP(&f.group, "group", "g", "", "read as a member of this consumer group, a number or a name")
			fs.BoolVarP(&f.headers, "show-headers", "s", false, "print user headers, a column each")
			fs.StringVar(&f.file, "output-file", "", "write the payloads here, back to back, instead of printing")
			registerV1Form(fs, &f.v1)
		},
		run: f.run,
	}
}

func (f *pollFlags) run(ctx context.Context, e *env, args []string) error {
	only, badPartition := parsePolledPartition(args)
	who, badConsumer := f.who(len(args) > 2)
	start, badStart := f.start()
	err := cmp.Or(badPartition, badConsumer, badStart)
	if err != nil {
		return err
	}
	return e.onTopic(ctx, args, func(limited context.Context, c *client.Client, topic client.TopicRef) (err error) {
		p := polling{pollFlags: f, e: e, topic: partitionOfTopic(c, topic), name: topic.Name, start: start}
		if len(only) > 0 {
			p.topic.partition = only[0]
		}
		if p.topic.partition >= topic.Partitions {
			return errNoPartition(topic, p.topic.partition)
		}
		defer func() { err = p.topic.nameMissing(limited, err, p.who) }()
		p.who, err = p.topic.resolveConsumer(limited, who, orElse(f.group, f.consumer))
		switch {
		case err != nil:
			return err
		case f.group == "":
			return p.run(ctx, only)
		}
		// It stays a member until the commit, so that no other member gets the same messages meanwhile.
		return asMember(limited, c, []groupPart{{stream: p.topic.stream, topic: p.topic.topic, group: p.who.ID}}, func() error {
			own, _, err := c.SyncConsumerGroup(limited, p.topic.stream, p.topic.topic, p.who.ID)
			if err != nil {
				return err
			}
			assigned := own.Partitions
			partitions, err := partitionsToPoll(assigned, only)
			if err != nil {
				return err
			}
			return p.run(ctx, partitions)
		})
	})
}

func parsePolledPartition(args []string) ([]uint32, error) {
	if len(args) < 3 {
		return nil, nil
	}
	partition, err := parseUint32("PARTITION", args[2])
	return []uint32{partition}, err
}

// who returns the consumer or the group that polls.
func (f *pollFlags) who(hasPartition bool) (galgo.Consumer, error) {
	switch {
	case f.group != "":
		id, err := parseID("--group", f.group)
		return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: id}, err
	case !hasPartition:
		return galgo.Consumer{}, usagef("want PARTITION, or --group")
	}
	id, err := parseID("--consumer", f.consumer)
	return galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id}, err
}

// start returns the zero position for the next offset of the consumer, which is the default of a group.
func (f *pollFlags) start() (client.Position, error) {
	var given []client.Position
	var errs []error
	if f.offset != "" {
		offset, err := parseUint64("--offset", f.offset)
		given, errs = append(given, client.AtOffset(offset)), append(errs, err)
	}
	if f.timestamp != "" {
		µs, err := parseWhen("--timestamp", f.timestamp, time.Now())
		given, errs = append(given, client.AtTime(timeOfMicros(µs))), append(errs, err)
	}
	if f.first {
		given = append(given, client.Beginning())
	}
	if f.last {
		given = append(given, client.Last(uint64(f.count)))
	}
	if f.next || f.group != "" && len(given) == 0 {
		given = append(given, client.Position{})
	}
	if len(given) != 1 {
		return client.Position{}, usagef("want exactly one of --offset, --first, --last, --next and --timestamp")
	}
	return given[0], cmp.Or(errs...)
}

// polling is one run of message poll.
type polling struct {
	*pollFlags
	e     *env
	topic partitionRef
	name  string
	who   galgo.Consumer
	start client.Position
}

// run commits only when all messages are written, so that the others are delivered again.
func (p *polling) run(ctx context.Context, partitions []uint32) error {
	r, finish, err := p.newReading()
	if err != nil {
		return err
	}
	next := map[uint32]uint64{}
	for i := 0; i < len(partitions) && r.left > 0 && err == nil; i++ {
		left := r.left
		err = p.read(ctx, r, partitions[i])
		if r.left < left {
			next[partitions[i]] = r.next
			p.e.say("Read %s of partition %d of %s; the next offset is %d.", human.Count(left-r.left, "message"), partitions[i], p.name, r.next)
		}
	}
	err = errors.Join(err, finish(err == nil))
	if err != nil || !p.commit {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, p.e.globals.timeout)
	defer cancel()
	for partition, offset := range next {
		err = p.commitUpTo(ctx, partition, offset)
		if err != nil {
			return fmt.Errorf("the messages are written, but will be delivered again, because their commit has failed: %w", err)
		}
	}
	return nil
}

// newReading returns one with the output that the flags choose, and the function that completes that output.
func (p *polling) newReading() (r *reading, finish func(succeeded bool) error, _ error) {
	r, finish = newReading(p.e, p.topic.client, "message poll", nil), func(bool) error { return nil }
	r.left, r.waitMax = uint64(p.count), p.e.globals.timeout
	switch {
	case p.file != "":
		f, err := os.Create(p.file)
		if err != nil {
			return nil, nil, err
		}
		r.out, _ = newTextPrinter(f, "%v") // The format is valid.
		finish = func(bool) error { return f.Close() }
	case p.e.globals.output == outputJSON || p.v1:
		r.out, r.namer = newJSONPrinter(escape.JSON(p.e.program.Stdout), formPrinted.orV1(p.v1)), newSchemaNamer(p.e, p.topic.client)
	default:
		t := &messageTable{e: p.e, showsHeaders: p.headers}
		r.out, finish = t, t.finish
	}
	return r, finish, nil
}

func (p *polling) read(ctx context.Context, r *reading, partition uint32) error {
	cfg := client.ReaderConfig{Topics: []string{p.name}, Partitions: []uint32{partition}, Start: p.start, End: client.End(), VerifyChecksums: true}
	if p.start == (client.Position{}) { // Only a poll tells a consumer that messages after its offset were deleted.
		limited, cancel := context.WithTimeout(ctx, r.waitMax)
		defer cancel()
		b, err := r.client.Poll(limited, client.PollRequest{Consumer: p.who, Stream: p.topic.stream, Topic: p.topic.topic, Partition: partition, Strategy: galgo.FromNext(), Count: 1})
		if err != nil || b.Len() == 0 || b.PartitionID != partition { // The partition may have moved to another member.
			return err
		}
		cfg.Start = client.AtOffset(firstOffsetOf(b))
	}
	return r.run(ctx, cfg)
}

// commitUpTo never moves a consumer backwards.
func (p *polling) commitUpTo(ctx context.Context, partition uint32, next uint64) error {
	o, found, err := p.topic.client.Offset(ctx, p.who, p.topic.stream, p.topic.topic, partition)
	if err != nil || found && o.Stored >= next-1 {
		return err
	}
	return p.topic.client.StoreOffset(ctx, p.who, p.topic.stream, p.topic.topic, partition, next-1)
}
