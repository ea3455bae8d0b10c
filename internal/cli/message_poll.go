package cli

import (
	"context"
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
)

type pollFlags struct {
	offset, timestamp string
	first, last, next bool
	count             uint32
	commit            bool
	consumer, group   string
	headers           bool
	file              string
	encoder           messageEncoder
	namer             *schemaNamer
}

func messagePollCommand() *command {
	var f pollFlags
	return &command{
		use: "poll STREAM TOPIC [PARTITION]", short: "Poll messages",
		long: `Poll messages of a partition, starting at exactly one of --offset, --first,
--last, --next and --timestamp. With --output json each message is one line.

A timestamp is 2026-01-31, "2026-01-31 12:00:00" or 2026-01-31T12:00 in the local
time zone, RFC 3339, "1h ago" or 1h, today, yesterday (both from midnight on), or a
number of seconds, ms, µs or ns since 1970, distinguished by its magnitude.

With --group it joins a consumer group, polls its assigned partitions after the offsets
that the group has committed, and leaves; this causes a rebalance. PARTITION is
required only without --group.`,
		example:          "  galgo message poll orders events 0 --first -m 10\n  galgo message poll orders events 0 --next --auto-commit -c worker\n  galgo message poll orders events 0 --timestamp \"1h ago\" -m 10\n  galgo message poll orders events --group workers -m 100 --auto-commit",
		args:             between(2, 3),
		connects:         true,
		legacyShorthands: map[string]string{"o": "offset", "a": "auto-commit"},
		meansOutput:      isOutputFormat,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.offset, "offset", "", "from this offset on")
			fs.BoolVarP(&f.first, "first", "f", false, "from the first message on")
			fs.BoolVarP(&f.last, "last", "l", false, "the last messages")
			fs.BoolVarP(&f.next, "next", "n", false, "after the consumer's stored offset")
			fs.StringVar(&f.timestamp, "timestamp", "", "from the first batch stored then or later")
			fs.Uint32VarP(&f.count, "message-count", "m", 1, "maximum number of messages")
			acceptCommas(fs, "message-count")
			fs.BoolVar(&f.commit, "auto-commit", false, "commit the offset of the last message, after all are written out")
			fs.StringVarP(&f.consumer, "consumer", "c", idPrefix+"1", "consumer, a number or a name")
			fs.StringVarP(&f.group, "group", "g", "", "poll as a member of this consumer group, a number or a name")
			fs.BoolVarP(&f.headers, "show-headers", "s", false, "print user headers, a column each")
			fs.StringVar(&f.file, "output-file", "", "write the payloads here, back to back, instead of printing")
			f.encoder.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error { return messagePoll(ctx, e, &f, args) },
	}
}

func messagePoll(ctx context.Context, e *env, f *pollFlags, args []string) error {
	if f.encoder.v1 {
		e.globals.output = outputJSON
	}
	r := client.PollRequest{Count: f.count}
	var err error
	if r.Stream, r.Topic, err = parseStreamTopic(args); err != nil {
		return err
	}
	var only []uint32
	if len(args) > 2 {
		if r.Partition, err = parseUint32("PARTITION", args[2]); err != nil {
			return err
		}
		only = append(only, r.Partition)
	}
	if r.Consumer, err = f.who(len(only) > 0); err != nil {
		return err
	}
	if r.Strategy, err = f.strategy(); err != nil {
		return err
	}
	return e.with(ctx, func(limited context.Context, c *client.Client) (err error) {
		if r.Stream, r.Topic, err = resolveTopic(limited, c, args); err != nil {
			return err
		}
		e.topics = append(e.topics, topicIDs{r.Stream, r.Topic})
		p := partitionRef{c, r.Stream, r.Topic, r.Partition}
		f.namer = newSchemaNamer(e, p)
		defer func() { err = p.nameMissing(limited, err, r.Consumer) }()
		if r.Consumer, err = p.resolveConsumer(limited, r.Consumer, orElse(f.group, f.consumer)); err != nil {
			return err
		}
		if f.commit {
			return pollAs(limited, c, r, only, func(batches []*client.Batch) error { return f.writeAndCommit(ctx, e, c, r, batches) })
		}
		var polled []*client.Batch
		err = pollAs(limited, c, r, only, func(batches []*client.Batch) error { polled = batches; return nil })
		if err != nil {
			return err
		}
		return f.write(ctx, e, polled)
	})
}

// writeAndCommit writes the messages, and only then commits their offsets, so unwritten messages
// are redelivered. Writing may take longer than the command's timeout, so the commit gets a new
// one.
func (f *pollFlags) writeAndCommit(ctx context.Context, e *env, c *client.Client, r client.PollRequest, batches []*client.Batch) error {
	if err := f.write(ctx, e, batches); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	if err := commitPolled(ctx, c, r, batches); err != nil {
		return fmt.Errorf("the messages are written, but will be redelivered, as their offset is not stored: %w", err)
	}
	return nil
}

// write checks the messages and writes them to the file or to stdout.
func (f *pollFlags) write(ctx context.Context, e *env, batches []*client.Batch) error {
	for _, b := range batches {
		if err := b.Verify(); err != nil {
			return err
		}
		e.say("%s of partition %d, whose current offset is %d", human.Count(uint64(b.Len()), "message"), b.PartitionID, b.CurrentOffset)
	}
	if f.file != "" {
		return writePayloads(f.file, batches)
	}
	return f.print(ctx, e, batches)
}

// who returns the consumer or the group that polls.
func (f *pollFlags) who(partition bool) (galgo.Consumer, error) {
	if f.group == "" {
		if !partition {
			return galgo.Consumer{}, usagef("want PARTITION, or --group")
		}
		id, err := parseID("--consumer", f.consumer)
		return galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id}, err
	}
	if !f.next && f.offset == "" && f.timestamp == "" && !f.first && !f.last {
		f.next = true // from the group's stored offsets
	}
	id, err := parseID("--group", f.group)
	return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: id}, err
}

// messagesOf yields the messages of all batches, each with its partition.
func messagesOf(batches []*client.Batch) iter.Seq2[uint32, galgo.Message] {
	return func(yield func(uint32, galgo.Message) bool) {
		for _, b := range batches {
			for m := range b.Messages() {
				if !yield(b.PartitionID, m) {
					return
				}
			}
		}
	}
}

func (f *pollFlags) strategy() (galgo.PollingStrategy, error) {
	var given []galgo.PollingStrategy
	if f.offset != "" {
		offset, err := parseUint64("--offset", f.offset)
		if err != nil {
			return galgo.PollingStrategy{}, err
		}
		given = append(given, galgo.FromOffset(offset))
	}
	if f.timestamp != "" {
		µs, err := parseWhen("--timestamp", f.timestamp, time.Now())
		if err != nil {
			return galgo.PollingStrategy{}, err
		}
		given = append(given, galgo.FromTimestamp(µs))
	}
	if f.first {
		given = append(given, galgo.FromFirst())
	}
	if f.last {
		given = append(given, galgo.FromLast())
	}
	if f.next {
		given = append(given, galgo.FromNext())
	}
	if len(given) != 1 {
		return galgo.PollingStrategy{}, usagef("want exactly one of --offset, --first, --last, --next and --timestamp")
	}
	return given[0], nil
}

func writePayloads(name string, batches []*client.Batch) error {
	out, err := os.Create(name)
	if err != nil {
		return err
	}
	for _, m := range messagesOf(batches) {
		if _, err := out.Write(m.Payload); err != nil {
			out.Close()
			return err
		}
	}
	return out.Close()
}

func (f *pollFlags) print(ctx context.Context, e *env, batches []*client.Batch) error {
	if e.globals.output == outputJSON {
		for partition, m := range messagesOf(batches) {
			var decoded payload.Record
			f.namer.addSums(ctx, f.encoder.decode(partition, &m), &decoded)
			line, err := f.encoder.withDecoded(&m, &decoded)
			if err == nil {
				err = e.printJSON(line)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	var all []messageline.Printed
	keys := map[int]string{} // by index in all
	for partition, m := range messagesOf(batches) {
		r := f.encoder.decode(partition, &m)
		p := messageline.PrintedOf(r, &m)
		p.Payload.Text = string(r.Value) // The table quotes what is not text.
		if r.Tombstone && e.humanized() {
			p.Payload.Text = "(tombstone)"
		}
		if r.Key != nil {
			keys[len(all)] = string(r.Key)
		}
		all = append(all, p)
	}
	t := messageTable(all, f.headers)
	if e.humanized() && len(keys) > 0 { // Piped output keeps its columns, for scripts.
		t[0] = append(t[0], "Key")
		for i := range all {
			t[i+1] = append(t[i+1], keys[i])
		}
	}
	return e.print(nil, t)
}

func messageTable(all []messageline.Printed, withHeaders bool) table {
	var keys []string
	if withHeaders {
		for _, p := range all {
			for _, h := range p.Headers {
				if !slices.Contains(keys, h.Key) {
					keys = append(keys, h.Key)
				}
			}
		}
	}
	t := table{{"Offset", "Timestamp", "ID", "Length", "Payload"}}
	for _, key := range keys {
		t[0] = append(t[0], key)
	}
	for _, p := range all {
		row := []any{p.Offset, p.Timestamp, p.ID, sizeCell(uint64(p.Length)), p.Payload.Text}
		for _, key := range keys {
			row = append(row, headerCell(p.Headers, key))
		}
		t.add(row...)
	}
	return t
}

// headerCell joins the values of the headers that have a key.
func headerCell(headers []messageline.PrintedHeader, key string) string {
	var values []string
	for _, h := range headers {
		switch {
		case h.Key != key:
		case h.Value == nil:
			values = append(values, "(null)")
		default:
			values = append(values, *h.Value)
		}
	}
	return strings.Join(values, ", ")
}
