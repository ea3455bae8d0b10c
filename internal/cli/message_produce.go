package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/message/payload"
)

type produceFlags struct {
	input     produceInput
	keys      produceKeys
	schema    produceSchema
	delay     produceDelay
	codec     string
	headers   []string
	partition int64
	dryRun    bool

	otherKeys  []*payload.SubjectEncoder // for tombstones
	compressor client.Compressor
	checked    checkedRecords
}

func produceCommand() *command {
	var f produceFlags
	return &command{
		use: "produce TOPIC [VALUE...]", short: "Send messages to a topic",
		long: `Send each VALUE as a message, or else each record of --file or of stdin. A
record is a line, a JSON value, or a row of CSV, which is sent as a JSON object.
Blank lines are skipped. A file is checked before anything is sent. If the topic has
schemas, keys and values are encoded by them; see galgo schema.

The first row of a CSV table is its header, and is not sent. For a table without
a header give --csv-columns.

Messages with the same key go to the same partition and keep their order. The
others go to the partitions in turn, a batch to each. When the command succeeds,
all messages are stored. It needs only the permission to send.

A tombstone reaches every partition that has its key, whichever producer has put
it there. That may take a read of the topic, which --partition avoids.`,
		example: `  galgo produce shop.orders '{"id": 1}' --key ada
  galgo produce shop.orders --file orders.csv --key-field customer
  printf 'ada:1\nbob:2\n' | galgo produce shop.visits --key-separator :`,
		args:     atLeast(1),
		connects: true,
		flags: func(fs *flagSet) {
			f.input.register(fs)
			f.keys.register(fs)
			f.schema.register(fs)
			f.delay.register(fs)
			fs.StringVarP(&f.codec, "compression", "z", "none", "of each batch: none, gzip, snappy, lz4 or zstd")
			fs.StringArrayVarP(&f.headers, "headers", "H", nil, "KEY=VALUE or KEY:KIND:VALUE, a header of every message (repeat)")
			fs.Int64Var(&f.partition, "partition", -1, "partition of every message, whatever its key")
			fs.BoolVar(&f.dryRun, "dry-run", false, "check the input and print its first messages, without a server; with --schema-id topic also against the topic's schema")
		},
		run: f.run,
	}
}

func (f *produceFlags) run(ctx context.Context, e *env, args []string) error {
	name, values := args[0], args[1:]
	if f.keys.tombstone && f.keys.fixed != nil {
		if len(values) > 0 || f.input.file != "" {
			return usagef("a tombstone has no value: give either --key, or the keys as the input")
		}
		values = []string{""} // The key itself could be taken for a file, or for stdin.
	}
	if err := cmp.Or(checkPartitionFlag("--partition", f.partition), f.keys.check(), f.input.choose(values, f.keys.field != "")); err != nil {
		return err
	}
	for i, text := range f.headers {
		f.headers[i] = translateHeader(text)
	}
	headers, badHeader := parseHeaders(f.headers)
	compressor, badCodec := parseCompression(f.codec)
	err := cmp.Or(badHeader, badCodec, f.schema.load(ctx, e, name))
	if err != nil {
		return err
	}
	f.compressor = compressor
	common := f.common(name, headers)
	if err := f.delay.check(e, &common); err != nil {
		return err
	}
	if f.dryRun && !f.schema.demandsCluster() {
		return f.preview(ctx, e, common, values)
	}

	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		topic, err := useTopic(limited, e, c, name)
		if err == nil {
			err = f.checkPartition(topic)
		}
		if err != nil {
			return err
		}
		if err := f.schema.useCluster(limited, e, c.Admin().Schemas(), topic.Name, &f.input, &common); err != nil {
			return err
		}
		if f.keys.asJSON = f.schema.keys != nil; f.dryRun {
			return f.preview(ctx, e, common, values)
		}
		if f.keys.tombstone && f.schema.keys != nil {
			if f.otherKeys, err = f.schema.otherKeyEncoders(limited, e, c.Admin().Schemas()); err != nil {
				return err
			}
		}
		to, err := f.sinkFor(ctx, limited, e, c, topic)
		if err != nil {
			return err
		}
		f.delay.noteNoQueue(limited, e, c, topic.Name)
		stored := produced{}
		err = f.send(ctx, e, to, common, values, stored.add) // without a deadline, because stdin may be slow
		if err != nil {
			return err
		}
		return stored.report(e, name)
	})
}

// checkPartitionFlag takes -1 for none.
func checkPartitionFlag(flag string, partition int64) error {
	if partition > 1<<32-1 || partition < -1 {
		return usagef("%s %d: want %s", flag, partition, uint32Forms)
	}
	return nil
}

func (f *produceFlags) checkPartition(topic client.TopicRef) error {
	if f.partition >= int64(topic.Partitions) {
		return errNoPartition(topic, uint32(f.partition))
	}
	return nil
}

// common returns the fields that all records have.
func (f *produceFlags) common(topic string, headers []galgo.RecordHeader) galgo.Record {
	return galgo.Record{Topic: topic, Partition: uint32(f.partition), Headers: headers}
}

// sinkFor returns what stores the records in a topic. It checks the topic within limited, and its result works until ctx ends.
func (f *produceFlags) sinkFor(ctx, limited context.Context, e *env, c *client.Client, topic client.TopicRef) (recordSink, error) {
	if f.keys.tombstone && !f.keys.force {
		err := refuseTombstoneAsValue(limited, c, topic)
		if err != nil {
			return nil, err
		}
	}
	if f.checkKeys(limited, e, c, topic) {
		return newKeyDeleter(ctx, e, c, topic.Name), nil
	}
	return client.NewWriter(c, client.WriterConfig{ManualPartitions: f.partition >= 0, Compression: f.compressor}), nil
}

// checkKeys warns of keys that will not have their effect, and reports whether tombstones must search for theirs.
func (f *produceFlags) checkKeys(ctx context.Context, e *env, c *client.Client, topic client.TopicRef) (search bool) {
	k, hashed := &f.keys, f.partition < 0 && topic.Partitions > 1
	if !k.tombstone && (!hashed || k.fixed == nil && k.field == "" && k.separator == nil) {
		return false
	}
	switch check, err := c.Admin().CheckKeys(ctx, topic); {
	case !k.tombstone && check.Mixed:
		e.say("Warning: %s has keys in other partitions than its key hash (%v) chooses, so these messages may not follow the earlier ones of their keys. "+
			"A producer has another hash, or partitions were added. See --partition, and galgo topic update --key-hash.", topic.Name, topic.KeyHash)
	case k.tombstone && err == nil && !check.Compacted: // It was forced, and has no keys to find.
	default:
		return k.tombstone && hashed
	}
	return false
}

// recordSink is a client.Writer or a keyDeleter.
type recordSink interface {
	Send(context.Context, galgo.Record, func(client.Stored, error)) error
	Close(context.Context) error
}

// open opens the input once the schemas are known. If it checks the input first, it fills r with each record.
func (f *produceFlags) open(ctx context.Context, e *env, values []string, r *galgo.Record) (*produceSource, error) {
	f.schema.isTable = f.input.format == formatCSV
	f.schema.keysAreCells = f.schema.isTable && f.keys.field != ""
	f.input.hasSchema = f.schema.encoder != nil || f.schema.values != nil
	f.keys.nullIsEmpty = f.schema.isTable
	return f.input.open(ctx, e, values, func(text []byte) error {
		err := f.encode(r, text)
		if err == nil && !f.dryRun && (f.input.hasSchema || f.schema.keys != nil) {
			f.checked.keep(r)
		}
		return err
	})
}

// encode sets the key and the value of r. They are valid until the next call.
func (f *produceFlags) encode(r *galgo.Record, text []byte) error {
	err := f.keys.fill(r, text)
	if err != nil {
		return err
	}
	return f.schema.encode(r)
}

// fill completes the next record that is to be sent.
func (f *produceFlags) fill(r *galgo.Record, text []byte) error {
	f.delay.stamp(r)
	if f.checked.take(r) {
		return nil
	}
	return f.encode(r, text)
}

// inEachEncoding sends a filled record, and a tombstone again for each other version that its key fits.
func (f *produceFlags) inEachEncoding(r galgo.Record, text []byte, send func(galgo.Record) error) error {
	err := send(r)
	for i := 0; i < len(f.otherKeys) && r.Tombstone && err == nil; i++ {
		other := r
		err = f.keys.fill(&other, text)
		if key, misfit := f.otherKeys[i].Key(other.Key); err == nil && misfit == nil {
			other.Key = key
			err = send(other)
		}
	}
	return err
}

// send is the loop of all commands that send their input. The records have the fields of common.
func (f *produceFlags) send(ctx context.Context, e *env, writer recordSink, common galgo.Record, values []string, onStored func(client.Stored)) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	source, err := f.open(reading, e, values, &common)
	if err != nil {
		return cmp.Or(err, writer.Close(ctx))
	}
	defer source.close()

	var stored uint64
	done := func(s client.Stored, err error) {
		if err != nil {
			stop() // Otherwise the failure would show only when a slow input goes on.
			return
		}
		stored++
		onStored(s)
	}
	var emptyKeys uint64
	err = source.each(func(text []byte) error {
		if err := f.fill(&common, text); err != nil {
			return err
		}
		if f.keys.fixed == nil && common.Key != nil && len(common.Key) == 0 {
			emptyKeys++
		}
		return f.inEachEncoding(common, text, func(r galgo.Record) error { return writer.Send(reading, r, done) })
	})
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = interruptedError{}
	}
	// What was read is sent even after an interrupt. The retry budget of the client bounds the wait.
	if failure := writer.Close(context.WithoutCancel(ctx)); failure != nil {
		err = explainLargeBatch(failure, source.largest)
	}
	if err != nil && stored > 0 {
		err = fmt.Errorf("%w\n%s has stored %s of the input", err, common.Topic, human.Count(stored, "message"))
	}
	if err != nil {
		return err
	}
	if emptyKeys > 0 {
		e.say("The key is empty in %s. That is one key, for partitions and for compaction.", human.Count(emptyKeys, "message"))
	}
	if source.blank > 0 {
		e.say("Skipped %s.", human.Count(source.blank, "blank line"))
	}
	return nil
}

// interruptedError is context.Canceled in words for the person who has pressed Ctrl-C.
type interruptedError struct{}

func (interruptedError) Error() string { return "interrupted before the end of the input" }
func (interruptedError) Unwrap() error { return context.Canceled }

func errNoPartition(topic client.TopicRef, partition uint32) error {
	return galgo.Errorf(galgo.CodePartitionNotFound, "there is no partition %d of %s: it has %d, numbered from 0", partition, topic.Name, topic.Partitions)
}

// produced says where the messages of produce are, by partition.
type produced map[uint32]*producedInPartition

type producedInPartition struct {
	Partition uint32 `json:"partition"`
	Messages  uint64 `json:"messages"`
	First     uint64 `json:"first_offset"`
	Last      uint64 `json:"last_offset"`
}

func (all produced) add(s client.Stored) {
	p := all[s.Partition]
	if p == nil {
		p = &producedInPartition{Partition: s.Partition, First: s.Offset}
		all[s.Partition] = p
	}
	p.Messages, p.Last = p.Messages+1, s.Offset
}

func (all produced) total() (n uint64) {
	for _, p := range all {
		n += p.Messages
	}
	return n
}

func (all produced) report(e *env, topic string) error {
	partitions := make([]*producedInPartition, 0, len(all))
	for _, id := range slices.Sorted(maps.Keys(all)) {
		partitions = append(partitions, all[id])
	}
	switch total := all.total(); {
	case e.globals.output == outputJSON:
		return e.printJSON(map[string]any{"topic": topic, "messages": total, "partitions": partitions})
	case total == 1:
		e.say("Stored 1 message in %s, at offset %d of partition %d.", topic, partitions[0].First, partitions[0].Partition)
	default:
		e.say("Stored %s messages in %s.", human.Number(total), topic)
	}
	return nil
}
