package wire

import (
	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
)

// SendMessagesRequest appends one batch to one partition.
//
//	u32    metadata length: bytes of the next four fields
//	ident  stream
//	ident  topic
//	       partitioning
//	u32    messages count
//	       batch, to the end of the body
type SendMessagesRequest struct {
	Stream        galgo.Identifier
	Topic         galgo.Identifier
	Partitioning  galgo.Partitioning // Key aliases the body
	MessagesCount uint32
	Batch         batch.Batch // aliases the body; not checked yet, see CheckBatch
}

func (r SendMessagesRequest) Append(b []byte) []byte {
	b = AppendSendTarget(b, r.Stream, r.Topic, r.Partitioning, r.MessagesCount)
	return append(b, r.Batch...)
}

// AppendSendTarget appends all of the body but the batch, so that batch.Append can write the batch into the same
// buffer.
func AppendSendTarget(b []byte, stream, topic galgo.Identifier, p galgo.Partitioning, messages uint32) []byte {
	b = le.AppendUint32(b, 0)
	start := len(b)
	b = codec.AppendPartitioning(codec.AppendIdentifier(codec.AppendIdentifier(b, stream), topic), p)
	b = le.AppendUint32(b, messages)
	le.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

// DecodeSendMessagesRequest reads the target and locates the batch, without validating it. Servers
// respond to a decoding error with CodeResourceNotFound.
func DecodeSendMessagesRequest(body []byte) (SendMessagesRequest, error) {
	c := codec.NewReader("send messages", body)
	target := codec.NewReader("send messages", c.Bytes32("metadata"))
	r := SendMessagesRequest{
		Stream:        target.Identifier("stream"),
		Topic:         target.Identifier("topic"),
		Partitioning:  target.Partitioning(),
		MessagesCount: target.Uint32("messages count"),
		Batch:         batch.Batch(c.Rest()),
	}
	if c.Err() != nil {
		return SendMessagesRequest{}, c.Err()
	}
	if err := target.End(); err != nil {
		return SendMessagesRequest{}, err
	}
	return r, nil
}

// CheckBatch runs Batch.ValidateProduced and checks that the batch has MessagesCount messages. The
// error is a batch.ErrCorrupt.
func (r *SendMessagesRequest) CheckBatch() error {
	if err := r.Batch.ValidateProduced(); err != nil {
		return err
	}
	if got := r.Batch.MessageCount(); got != r.MessagesCount {
		return &batch.Error{Reason: "message count differs from that of the request", Got: uint64(got), Want: uint64(r.MessagesCount)}
	}
	return nil
}

// PollMessagesRequest asks for messages: [consumer][ident stream][ident topic]
// [u8 flag, u32 partition][u8 kind, u64 value][u32 count][u8 auto commit].
type PollMessagesRequest struct {
	Consumer   galgo.Consumer
	Stream     galgo.Identifier
	Topic      galgo.Identifier
	Partition  codec.OptionalPartition
	Strategy   galgo.PollingStrategy
	Count      uint32
	AutoCommit bool
}

func (r PollMessagesRequest) Append(b []byte) []byte {
	b = appendTarget(b, r.Consumer, r.Stream, r.Topic, r.Partition)
	b = codec.AppendStrategy(b, r.Strategy)
	b = le.AppendUint32(b, r.Count)
	return codec.AppendBool(b, r.AutoCommit)
}

// DecodePollMessagesRequest reads the body. Servers respond to a decoding error with an empty
// poll of partition 0.
func DecodePollMessagesRequest(body []byte) (PollMessagesRequest, error) {
	c := codec.NewReader("poll messages", body)
	r := readPoll(&c)
	if c.Err() != nil {
		return PollMessagesRequest{}, c.Err()
	}
	return r, nil
}

func readPoll(c *codec.Reader) PollMessagesRequest {
	return PollMessagesRequest{
		Consumer:   c.ConsumerUpTo(galgo.ConsumerExternal),
		Stream:     c.Identifier("stream"),
		Topic:      c.Identifier("topic"),
		Partition:  c.OptionalPartition(),
		Strategy:   c.Strategy(),
		Count:      c.Uint32("count"),
		AutoCommit: c.Bool("auto commit"),
	}
}

// FlushRequest asks for buffered messages to be written: [ident stream]
// [ident topic][u32 partition][u8 fsync]. Servers refuse it.
type FlushRequest struct {
	Stream      galgo.Identifier
	Topic       galgo.Identifier
	PartitionID uint32
	Fsync       bool
}

func (r FlushRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
	return codec.AppendBool(le.AppendUint32(b, r.PartitionID), r.Fsync)
}

func DecodeFlushRequest(body []byte) (FlushRequest, error) {
	c := codec.NewReader("flush", body)
	r := FlushRequest{
		Stream:      c.Identifier("stream"),
		Topic:       c.Identifier("topic"),
		PartitionID: c.Uint32("partition"),
		Fsync:       c.Bool("fsync"),
	}
	if c.Err() != nil {
		return FlushRequest{}, c.Err()
	}
	return r, nil
}
