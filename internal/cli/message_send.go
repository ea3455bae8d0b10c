package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"galgo/client"
	"galgo/internal/message/input"
)

// sendFlags are a spelling of those of produce, which takes the input as it is, and encodes nothing.
type sendFlags struct {
	produce produceFlags
	key     string
}

func messageSendCommand() *command {
	var f sendFlags
	p := &f.produce
	return &command{
		use: "send STREAM TOPIC [MESSAGE...]", short: "Send messages, as produce --raw does",
		long: `Send messages: those of the command line, or the content of a file as one
message, or the lines of stdin if there is neither or the only MESSAGE is -.
Without a partition or a key, the lines of stdin go to the partitions in turn, a
batch to each, and other messages to partition 0. Prints where they were stored.

Every line of stdin is a message; a blank line has an empty payload. The line
ending and a byte order mark are not part of the message, and UTF-16 is converted
to UTF-8. --encoding binary keeps every byte but LF.

--tombstone deletes a key from a compacted topic. Without --partition-id it reaches
every partition that has the key, as in galgo produce.`,
		example:          "  galgo message send shop.orders hello world\n  tail -f log | galgo message send shop.visits --message-key web1",
		args:             atLeast(2),
		connects:         true,
		legacyShorthands: map[string]string{"p": "partition-id"},
		flags: func(fs *flagSet) {
			fs.Int64Var(&p.partition, "partition-id", -1, "partition to send to")
			fs.StringVarP(&f.key, "message-key", "m", "", "key of every message; without --partition-id its hash picks the partition")
			fs.BoolVar(&p.keys.tombstone, "tombstone", false, "send one tombstone for --message-key, instead of messages")
			fs.BoolVar(&p.keys.force, "force", false, forceTombstoneUsage)
			fs.StringArrayVarP(&p.headers, "headers", "H", nil, "KEY=VALUE or KEY:KIND:VALUE, a header of every message (repeat)")
			fs.StringVar(&p.input.file, "input-file", "", "file to send as one message")
			fs.Var(&p.input.encoding, "encoding", input.EncodingUsage)
		},
		run: f.run,
	}
}

func (f *sendFlags) run(ctx context.Context, e *env, args []string) error {
	p := &f.produce
	values, badInput := f.translate(args[2:])
	headers, badHeader := parseHeaders(p.headers)
	err := cmp.Or(checkPartitionFlag("--partition-id", p.partition), badHeader, badInput)
	if err != nil {
		return err
	}
	if len(values) == 1 && isFile(strings.TrimPrefix(values[0], "@")) { // The @ is curl's.
		e.say("note: the message is the text %q, not the file of that name. --input-file FILE sends a file as one message, and < FILE sends its lines.", values[0])
	}
	return e.onTopic(ctx, args, func(limited context.Context, c *client.Client, topic client.TopicRef) error {
		sent := sentRanges{topic: topic, all: []sentRange{}, last: map[uint32]int{}}
		err := p.checkPartition(topic)
		if err != nil {
			return err
		}
		to, err := p.sinkFor(ctx, limited, e, c, topic)
		if err != nil {
			return err
		}
		err = p.send(ctx, e, to, p.common(topic.Name, headers), values, sent.add)
		return errors.Join(err, sent.report(e)) // It is printed even if only some messages were stored.
	})
}

// translate completes the flags of produce, and returns its values.
func (f *sendFlags) translate(values []string) ([]string, error) {
	p, in := &f.produce, &f.produce.input
	in.format, in.explicit, in.isVerbatim = formatLines, true, true
	if f.key != "" {
		p.keys.fixed = []byte(f.key)
	}
	switch isStdin := !hasValues(values) && in.file == "" && !p.keys.tombstone; {
	case p.keys.tombstone && f.key == "":
		return nil, usagef("--tombstone needs --message-key")
	case p.keys.tombstone && (in.file != "" || len(values) > 0):
		return nil, usagef("a tombstone has no payload: leave out the messages and --input-file")
	case in.file != "" && len(values) > 0:
		return nil, usagef("--input-file and messages exclude each other")
	case isStdin:
		return nil, nil
	case in.encoding != input.Detect:
		return nil, usagef("--encoding is for the lines of stdin; arguments and --input-file are sent as they are")
	case p.keys.tombstone:
		return []string{""}, nil
	case in.file != "":
		in.format = formatWhole
	}
	if f.key == "" && p.partition == -1 { // The messages of a command line keep their order.
		p.partition = 0
	}
	return values, nil
}

// sentRanges says where the messages of message send were stored.
type sentRanges struct {
	topic client.TopicRef
	all   []sentRange
	last  map[uint32]int // the index in all, by partition
}

type sentRange struct {
	Stream    uint32 `json:"stream_id"`
	Topic     uint32 `json:"topic_id"`
	Partition uint32 `json:"partition_id"`
	Base      uint64 `json:"base_offset"`
	Count     uint64 `json:"messages"`
}

func (s *sentRanges) add(at client.Stored) {
	i, found := s.last[at.Partition]
	if found && s.all[i].Base+s.all[i].Count == at.Offset {
		s.all[i].Count++
		return
	}
	s.last[at.Partition] = len(s.all)
	s.all = append(s.all, sentRange{s.topic.StreamID, s.topic.TopicID, at.Partition, at.Offset, 1})
}

func (s *sentRanges) report(e *env) error {
	slices.SortStableFunc(s.all, func(a, b sentRange) int { return cmp.Compare(a.Partition, b.Partition) })
	t := table{{"Stream", "Topic", "Partition", "Base Offset", "Messages"}}
	for _, p := range s.all {
		t.add(p.Stream, p.Topic, p.Partition, p.Base, numberCell(p.Count))
	}
	return e.print(s.all, t)
}
