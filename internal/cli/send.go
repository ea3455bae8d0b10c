package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"galgo"
	"galgo/client"
	"galgo/internal/record"
)

// Limits of a batch and of a message.
const (
	sendBatchMessages = 1000
	sendBatchBytes    = 1 << 20
	sendInputMax      = 32 << 20 // one line, or one input file
)

type sendFlags struct {
	partition int64
	key       string
	headers   []string
	file      string
	tombstone bool
}

func messageSendCommand() *command {
	var f sendFlags
	return &command{
		use: "send STREAM TOPIC [MESSAGE...]", aliases: []string{"s"}, short: "Send messages",
		long: `Send messages: those of the command line, or the content of a file as one
message, or without either the lines of stdin. Without a partition or a key the
batches go to the partitions in turn. Prints where the messages were stored.

Every line of stdin is a message; a blank line has an empty payload. The line
ending, LF or CRLF, is not part of the message.

--tombstone deletes a key from a compacted topic. It must go to the partition
that has the key. Kafka's clients hash keys differently, so for their messages
give --partition-id too.`,
		example:          "  galgo message send orders events hello world\n  tail -f log | galgo message send orders events --message-key web1\n  galgo message send orders customers --message-key ada --tombstone",
		args:             atLeast(2),
		connects:         true,
		legacyShorthands: map[string]string{"p": "partition-id"},
		flags: func(fs *flagSet) {
			fs.Int64Var(&f.partition, "partition-id", -1, "partition to send to")
			fs.StringVarP(&f.key, "message-key", "m", "", "key of every message; without --partition-id its hash picks the partition")
			fs.BoolVar(&f.tombstone, "tombstone", false, "send one tombstone for --message-key, instead of messages")
			fs.StringArrayVarP(&f.headers, "headers", "H", nil, "KEY:KIND:VALUE, a user header of every message (repeat)")
			fs.StringVar(&f.file, "input-file", "", "file to send as one message")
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
	headers, err := f.encodeHeaders()
	if err != nil {
		return err
	}
	source, err := f.source(e, args[2:])
	if err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(_ context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		s := sender{e: e, client: c, stream: stream, topic: topic, to: to, headers: headers}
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

func (f *sendFlags) encodeHeaders() ([]byte, error) {
	var headers []galgo.Header
	for _, s := range f.headers {
		h, err := parseHeader(s)
		if err != nil {
			return nil, err
		}
		headers = append(headers, h)
	}
	encoded, err := client.EncodeHeaders(headers...)
	if err != nil {
		return nil, usagef("--headers: %v", err)
	}
	switch {
	case f.tombstone && f.key == "":
		return nil, usagef("--tombstone needs --message-key")
	case f.tombstone:
		return record.AppendTombstone(nil, encoded, []byte(f.key))
	case f.key != "":
		encoded = record.AppendKeyed(nil, encoded, []byte(f.key))
	}
	return encoded, nil
}

// source returns the payloads to send: of the file, the arguments or stdin.
func (f *sendFlags) source(e *env, args []string) (*payloads, error) {
	switch {
	case f.tombstone && (f.file != "" || len(args) > 0):
		return nil, usagef("a tombstone has no payload: leave out the messages and --input-file")
	case f.tombstone:
		return &payloads{fixed: [][]byte{nil}}, nil
	case f.file != "" && len(args) > 0:
		return nil, usagef("--input-file and messages exclude each other")
	case f.file != "":
		b, err := readFileMax(f.file, sendInputMax)
		return &payloads{fixed: [][]byte{b}}, err
	case len(args) > 0:
		p := &payloads{}
		for _, a := range args {
			p.fixed = append(p.fixed, []byte(a))
		}
		return p, nil
	}
	if isTerminal(e.program.Stdin) {
		e.say("Type messages, one per line; end with Ctrl-D.")
	}
	return &payloads{lines: bufio.NewReaderSize(e.program.Stdin, 64<<10)}, nil
}

func readFileMax(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("%s is larger than %s, the most for one message", name, humanLimit(uint64(limit)))
	}
	return b, err
}

// payloads has the payloads to send: those in fixed, or the lines of a reader.
type payloads struct {
	fixed [][]byte
	lines *bufio.Reader
}

// next returns the next payload, or io.EOF at the end.
func (p *payloads) next() ([]byte, error) {
	if p.lines == nil {
		if len(p.fixed) == 0 {
			return nil, io.EOF
		}
		first := p.fixed[0]
		p.fixed = p.fixed[1:]
		return first, nil
	}
	return p.line()
}

func (p *payloads) line() ([]byte, error) {
	line, err := readLine(p.lines, sendInputMax)
	switch {
	case err == io.EOF && len(line) > 0:
		return line, nil
	case err != nil:
		return nil, err
	}
	return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
}

// more reports whether next would return without blocking. If not, the caller first sends its
// partial batch.
func (p *payloads) more() bool {
	if p.lines == nil {
		return len(p.fixed) > 0
	}
	return p.lines.Buffered() > 0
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

func (s *sender) run(ctx context.Context, source *payloads) error {
	for {
		payload, err := source.next()
		if err == io.EOF {
			return s.send(ctx)
		}
		if err != nil {
			return errors.Join(err, s.send(ctx))
		}
		s.batch = append(s.batch, galgo.Message{Payload: payload, UserHeaders: s.headers})
		s.bytes += len(payload) + len(s.headers)
		if len(s.batch) >= sendBatchMessages || s.bytes >= sendBatchBytes || !source.more() {
			if err := s.send(ctx); err != nil {
				return err
			}
		}
	}
}

func (s *sender) send(ctx context.Context) error {
	if len(s.batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.e.globals.timeout)
	defer cancel()
	p, err := s.client.SendMessages(ctx, s.stream, s.topic, s.to, s.batch)
	if err != nil {
		return err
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
