package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/client"
	"galgo/internal/message/input"
	"galgo/internal/message/messageline"
	"galgo/internal/message/record"
)

// Limits of a batch.
const (
	sendBatchMessages = 1000
	sendBatchBytes    = 1 << 20
)

type sendFlags struct {
	partition int64
	key       string
	headers   []string
	file      string
	tombstone bool
	force     bool // see refuseTombstoneAsValue
	encoding  input.Encoding
}

func messageSendCommand() *command {
	var f sendFlags
	return &command{
		use: "send STREAM TOPIC [MESSAGE...]", short: "Send messages",
		long: `Send messages: those of the command line, or the content of a file as one
message, or the lines of stdin if there is neither or the only MESSAGE is -.
Without a partition or a key the batches go to the partitions in turn. Prints
where the messages were stored. galgo produce also takes a key for each line.

Every line of stdin is a message; a blank line has an empty payload. The line
ending and a byte order mark are not part of the message, and UTF-16 is converted
to UTF-8. --encoding binary keeps every byte but LF.

--tombstone deletes a key from a compacted topic. Without --partition-id it reaches
every partition that has the key, as in galgo produce.`,
		example:          "  galgo message send orders events hello world\n  tail -f log | galgo message send orders events --message-key web1\n  galgo message send orders customers --message-key ada --tombstone",
		args:             atLeast(2),
		connects:         true,
		legacyShorthands: map[string]string{"p": "partition-id"},
		flags: func(fs *flagSet) {
			fs.Int64Var(&f.partition, "partition-id", -1, "partition to send to")
			fs.StringVarP(&f.key, "message-key", "m", "", "key of every message, also as --key; without --partition-id its hash picks the partition")
			fs.BoolVar(&f.tombstone, "tombstone", false, "send one tombstone for --message-key, instead of messages")
			fs.BoolVar(&f.force, "force", false, forceTombstoneUsage)
			fs.StringArrayVarP(&f.headers, "headers", "H", nil, "KEY=VALUE or KEY:KIND:VALUE, a header of every message (repeat)")
			fs.StringVar(&f.file, "input-file", "", "file to send as one message")
			fs.Var(&f.encoding, "encoding", input.EncodingUsage)
		},
		run: func(ctx context.Context, e *env, args []string) error { return messageSend(ctx, e, &f, args) },
	}
}

func messageSend(ctx context.Context, e *env, f *sendFlags, args []string) error {
	if _, _, err := parseStreamTopic(args); err != nil {
		return err
	}
	to, err := f.partitioning()
	if err != nil {
		return err
	}
	headers, err := f.userHeaders()
	if err != nil {
		return err
	}
	source, err := f.source(e, args[2:])
	if err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		if f.tombstone && !f.force {
			ref, err := c.FindTopicIn(limited, stream, topic)
			if err == nil {
				err = refuseTombstoneAsValue(limited, c, ref)
			}
			if err != nil {
				return err
			}
		}
		s := sender{e: e, client: c, stream: stream, topic: topic, to: to, headers: headers}
		if f.tombstone && f.partition < 0 {
			err := s.deleteKey(ctx)
			return errors.Join(err, s.report())
		}
		err := s.run(ctx, source) // no deadline: stdin may be slow
		return errors.Join(partitionRef{c, stream, topic, to.PartitionID}.nameMissing(ctx, err, galgo.Consumer{}), s.report())
	})
}

func (f *sendFlags) partitioning() (galgo.Partitioning, error) {
	switch {
	case f.partition > 1<<32-1 || f.partition < -1:
		return galgo.Partitioning{}, usagef("--partition-id %d: want %s", f.partition, uint32Forms)
	case f.partition >= 0:
		return galgo.ToPartition(uint32(f.partition)), nil
	case f.key != "":
		return galgo.ByKey([]byte(f.key)), nil
	}
	return galgo.Balanced(), nil
}

// encodeHeaders returns the user headers for the values of a flag.
func encodeHeaders(flags []string) ([]byte, error) {
	var w record.Writer
	for _, s := range flags {
		h, err := parseHeader(s)
		if err == nil {
			err = h.Store(&w)
		}
		if err != nil {
			return nil, usagef("header %.100q: %v", s, err)
		}
	}
	return w.Bytes, nil
}

// userHeaders returns the headers and the key of every message, as they are stored.
func (f *sendFlags) userHeaders() ([]byte, error) {
	encoded, err := encodeHeaders(f.headers)
	switch {
	case err != nil:
		return nil, err
	case f.tombstone && f.key == "":
		return nil, usagef("--tombstone needs --message-key")
	case f.tombstone:
		return record.AppendTombstone(nil, encoded, []byte(f.key))
	case f.key != "":
		encoded = record.AppendKeyed(nil, encoded, []byte(f.key))
	}
	return encoded, nil
}

// parseHeader reads KEY:KIND:VALUE, or else a form with an equals sign. The first goes first, because its key may have one.
func parseHeader(s string) (messageline.Header, error) {
	name, rest, _ := strings.Cut(s, ":")
	kindName, value, ok := strings.Cut(rest, ":")
	kind, err := messageline.ParseKind([]byte(kindName))
	switch {
	case ok && name != "" && err == nil:
		if kind == galgo.KindRaw || kind == galgo.KindString && !utf8.ValidString(value) { // This form has the bytes themselves.
			kind, value = galgo.KindRaw, hex.EncodeToString([]byte(value))
		}
		return messageline.Header{Name: []byte(name), Value: []byte(value), NameKind: galgo.KindString, Kind: kind}, nil
	case strings.Contains(s, "="):
		return messageline.ParseHeader(s)
	case ok && name != "":
		return messageline.Header{}, err
	}
	return messageline.Header{}, errors.New("want KEY=VALUE, or KEY:KIND:VALUE such as n:uint32:7")
}

// sender sends one batch after the other, so that the messages keep their order.
type sender struct {
	e             *env
	client        *client.Client
	stream, topic galgo.Identifier
	to            galgo.Partitioning
	headers       []byte
	batch         []galgo.Message
	bytes         int
	sent          []sentRange
}

// sentRange is where messages were stored.
type sentRange struct {
	Stream    uint32 `json:"stream_id"`
	Topic     uint32 `json:"topic_id"`
	Partition uint32 `json:"partition_id"`
	Base      uint64 `json:"base_offset"`
	Count     int    `json:"messages"`
}

func (s *sender) run(ctx context.Context, source payloads) error {
	for {
		payload, err := source.Next()
		if err == io.EOF {
			return s.send(ctx)
		}
		m := galgo.Message{Payload: bytes.Clone(payload), UserHeaders: s.headers}
		if err = cmp.Or(err, checkMessageSize(m)); err != nil {
			return errors.Join(err, s.send(ctx))
		}
		if s.bytes+sizeInBatch(m) > messageMax {
			if err := s.send(ctx); err != nil {
				return err
			}
		}
		s.batch, s.bytes = append(s.batch, m), s.bytes+sizeInBatch(m)
		if len(s.batch) >= sendBatchMessages || s.bytes >= sendBatchBytes || !source.Buffered() {
			if err := s.send(ctx); err != nil {
				return err
			}
		}
	}
}

func (s *sender) deleteKey(ctx context.Context) error {
	topic, err := s.client.FindTopicIn(ctx, s.stream, s.topic)
	if err != nil {
		return err
	}
	var tombstone galgo.Record
	new(record.Decoder).Decode(galgo.Message{UserHeaders: s.headers}, &tombstone)
	stored, err := s.client.Admin().DeleteKeys(ctx, topic.Name, tombstone)
	for _, at := range stored {
		s.sent = append(s.sent, sentRange{topic.StreamID, topic.TopicID, at.Partition, at.Offset, 1})
	}
	return err
}

func (s *sender) send(ctx context.Context) error {
	if len(s.batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.e.globals.timeout)
	defer cancel()
	p, err := s.client.SendMessages(ctx, s.stream, s.topic, s.to, s.batch)
	if err != nil {
		return explainLargeBatch(err, s.bytes)
	}
	s.note(sentRange{p.StreamID, p.TopicID, p.PartitionID, p.BaseOffset, len(s.batch)})
	clear(s.batch)
	s.batch, s.bytes = s.batch[:0], 0
	return nil
}

// note adds a batch to sent. It merges batches that are adjacent in a partition.
func (s *sender) note(p sentRange) {
	if n := len(s.sent); n > 0 {
		last := &s.sent[n-1]
		if last.Stream == p.Stream && last.Topic == p.Topic && last.Partition == p.Partition && last.Base+uint64(last.Count) == p.Base {
			last.Count += p.Count
			return
		}
	}
	s.sent = append(s.sent, p)
}

// report prints where the messages were stored, even if only some of them were.
func (s *sender) report() error {
	t := table{{"Stream", "Topic", "Partition", "Base Offset", "Messages"}}
	for _, p := range s.sent {
		t.add(p.Stream, p.Topic, p.Partition, p.Base, numberCell(uint64(p.Count)))
	}
	if s.sent == nil {
		s.sent = []sentRange{}
	}
	return s.e.print(s.sent, t)
}
