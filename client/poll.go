package client

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// PollRequest selects the partition to read, the consumer, the starting position and the number of
// messages.
type PollRequest struct {
	Consumer  galgo.Consumer // may be zero, unless the poll reads or stores an offset
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition uint32
	Strategy  galgo.PollingStrategy // zero means the first message
	Count     uint32                // maximum number of messages to return
	// AutoCommit makes the server store the offset of the last message when it returns them. Each
	// message is delivered at most once.
	AutoCommit bool
}

// anonymous is the consumer of polls that neither read nor store an offset.
var anonymous = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}

// Batch has the messages that a poll returned, in one buffer.
type Batch struct {
	PartitionID   uint32
	CurrentOffset uint64 // of the last message of the partition, 0 if there is none

	count   uint32
	last    galgo.Message
	records []byte // well formed: decode has checked them
	buffer  []byte
}

// Len is the number of messages.
func (b *Batch) Len() int { return int(b.count) }

// first returns the first message, or the zero value for an empty Batch.
func (b *Batch) first() galgo.Message {
	for m := range b.Messages() {
		return m
	}
	return galgo.Message{}
}

// LastOffset is the offset of the last message. It is undefined for an empty Batch. The next poll
// begins at LastOffset()+1. Adding Len to the first offset is wrong, because compaction leaves gaps.
func (b *Batch) LastOffset() uint64 { return b.last.Offset }

// Messages yields the messages in the order of their offsets. Their payloads and user headers are
// parts of the Batch's buffer, and valid until the next PollInto with this Batch.
func (b *Batch) Messages() iter.Seq[galgo.Message] {
	return func(yield func(galgo.Message) bool) {
		for rest := b.records; len(rest) > 0; {
			var record batch.Batch
			record, rest, _ = batch.Split(rest)
			for it := record.Frames(); it.Next(); {
				if !yield(messageOf(record, it.Frame())) {
					return
				}
			}
		}
	}
}

func messageOf(b batch.Batch, f batch.Frame) galgo.Message {
	return galgo.Message{
		ID:              f.ID(),
		Payload:         f.Payload(),
		UserHeaders:     f.UserHeaders(),
		Timestamp:       b.OriginTimestamp() + uint64(f.TimestampDelta()),
		Offset:          b.BaseOffset() + uint64(f.OffsetDelta()),
		ServerTimestamp: b.BaseTimestamp(),
		Checksum:        f.Checksum(),
	}
}

// Headers decodes the user headers of a message. They share its memory.
func Headers(m galgo.Message) ([]galgo.Header, error) { return codec.DecodeUserHeaders(m.UserHeaders) }

// EncodeHeaders encodes headers for the UserHeaders of a message.
func EncodeHeaders(headers ...galgo.Header) ([]byte, error) {
	return codec.AppendUserHeaders(nil, headers)
}

// Poll reads messages of a partition. If no messages are available, it returns an empty Batch at
// once; a [Reader] waits for messages.
//
// If messages after the stored offset were deleted, a poll with [galgo.FromNext] fails once with [galgo.CodeInvalidOffset].
func (c *Client) Poll(ctx context.Context, r PollRequest) (*Batch, error) {
	b := new(Batch)
	return b, c.PollInto(ctx, r, b)
}

// PollInto is like Poll, but reuses the memory of b. The previous messages of b become invalid,
// even after an error.
func (c *Client) PollInto(ctx context.Context, r PollRequest, b *Batch) error {
	if r.Consumer == (galgo.Consumer{}) && r.Strategy.Kind != galgo.PollNext && !r.AutoCommit {
		r.Consumer = anonymous
	}
	if r.Strategy == (galgo.PollingStrategy{}) {
		r.Strategy = galgo.FromFirst()
	}
	if err := r.check(); err != nil {
		return &Error{Call: "poll", Err: err}
	}
	k := c.calls.newCall("poll", wire.CommandPollMessages, wire.PollMessagesRequest{
		Consumer: r.Consumer, Stream: r.Stream, Topic: r.Topic, Partition: codec.Partition(r.Partition),
		Strategy: r.Strategy, Count: r.Count, AutoCommit: r.AutoCommit,
	})
	if r.AutoCommit {
		k.rule = retryNever
	}
	k.routeTo(topicKey{r.Stream, r.Topic}, r.Partition)
	k.staysAtMain = r.AutoCommit || r.Consumer.Kind == galgo.ConsumerGroup
	k.reply = b.buffer
	*b = Batch{}
	a, err := c.do(ctx, k)
	if err == nil {
		if err = b.decode(a); err == nil {
			return nil
		}
		err = undecodable("poll", wire.CommandPollMessages, err)
	}
	if e, ok := err.(*Error); ok {
		e.Call = describe("poll", r.Stream, "/", r.Topic, "/", r.Partition)
		if r.Strategy.Kind == galgo.PollNext && refused(err, galgo.CodeInvalidOffset) {
			e.Err = galgo.Errorf(galgo.CodeInvalidOffset, "messages after the stored offset of %v were deleted before they were read; the next poll gets those that remain", r.Consumer.ID)
		}
	}
	return err
}

func (r *PollRequest) check() error {
	if r.Consumer == (galgo.Consumer{}) {
		return galgo.Errorf(galgo.CodeInvalidCommand, "a stored offset belongs to a consumer: set Consumer, or poll from an offset without auto-commit")
	}
	if k := r.Consumer.Kind; k != galgo.ConsumerSingle && k != galgo.ConsumerGroup {
		return galgo.Errorf(galgo.CodeInvalidCommand, "%v is neither a single consumer (1) nor a group (2)", k)
	}
	if k := r.Strategy.Kind; k < galgo.PollFromOffset || k > galgo.PollNext {
		return galgo.Errorf(galgo.CodeInvalidCommand, "polling strategy of unknown kind %d", k)
	}
	return errors.Join(r.Consumer.ID.Validate(), r.Stream.Validate(), r.Topic.Validate())
}

// decode fills the Batch from a response. It validates everything that Messages relies on, but not
// the checksums; see Verify.
func (b *Batch) decode(a response) error {
	p, records, err := wire.DecodePollPrefix(a.payload)
	if err == nil {
		err = b.fill(p, records, a.frame)
	}
	return err
}

// fill is decode for the batches of one partition, which lie in buffer.
func (b *Batch) fill(p wire.PollPrefix, records, buffer []byte) (err error) {
	count, last := uint64(0), batch.Batch(nil)
	for rest := records; len(rest) > 0; {
		var record batch.Batch
		if record, rest, err = batch.Split(rest); err != nil {
			return err
		}
		if err := record.ValidateLayout(); err != nil {
			return err
		}
		count += uint64(record.MessageCount())
		last = record
	}
	if count != uint64(p.Count) {
		return fmt.Errorf("%w: the poll response announces %d messages but contains %d", ErrProtocol, p.Count, count)
	}
	*b = Batch{
		PartitionID: p.PartitionID, CurrentOffset: p.CurrentOffset,
		count: p.Count, last: lastMessage(last), records: records, buffer: buffer,
	}
	return nil
}

// lastMessage returns the last message of a record, which may be nil.
func lastMessage(record batch.Batch) galgo.Message {
	if record == nil || record.MessageCount() == 0 {
		return galgo.Message{}
	}
	var last batch.Frame
	for it := record.Frames(); it.Next(); {
		last = it.Frame()
	}
	return messageOf(record, last)
}

// Verify checks the checksums of all messages. The server has checked them when it stored
// the messages.
func (b *Batch) Verify() error {
	for rest := b.records; len(rest) > 0; {
		var record batch.Batch
		record, rest, _ = batch.Split(rest)
		if err := record.Validate(); err != nil {
			return fmt.Errorf("client: poll of partition %d: %w", b.PartitionID, err)
		}
	}
	return nil
}

// Flush asks the server to write the buffered messages of a partition, and with fsync to sync them.
// A galgo server writes messages before it acknowledges them, and refuses the call with
// CodeFeatureUnavailable.
func (c *Client) Flush(ctx context.Context, stream, topic galgo.Identifier, partition uint32, fsync bool) error {
	call := describe("flush", stream, "/", topic, "/", partition)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	return c.change(ctx, call, wire.CommandFlushUnsavedBuffer,
		wire.FlushRequest{Stream: stream, Topic: topic, PartitionID: partition, Fsync: fsync})
}
