package wire

import (
	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
)

// SendConfirmation says where a batch was stored: [u32 stream][u32 topic][u32 partition][u64 base
// offset].
type SendConfirmation struct {
	StreamID    uint32
	TopicID     uint32
	PartitionID uint32
	BaseOffset  uint64 // of the first message
}

const sendConfirmationSize = 20

// AppendSendConfirmations appends [u32 count] and the confirmations: the body of
// message.send, which has no result section and is never empty.
func AppendSendConfirmations(b []byte, confirmations ...SendConfirmation) []byte {
	b = le.AppendUint32(b, uint32(len(confirmations)))
	for _, s := range confirmations {
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, s.StreamID), s.TopicID), s.PartitionID)
		b = le.AppendUint64(b, s.BaseOffset)
	}
	return b
}

func DecodeSendConfirmations(body []byte) ([]SendConfirmation, error) {
	c := codec.NewReader("send confirmations", body)
	var confirmations []SendConfirmation
	for range c.Count("count", sendConfirmationSize) {
		confirmations = append(confirmations, SendConfirmation{
			StreamID: c.Uint32("stream"), TopicID: c.Uint32("topic"), PartitionID: c.Uint32("partition"), BaseOffset: c.Uint64("base offset"),
		})
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	return confirmations, nil
}

// PollPartitionResync is the partition of an empty poll that tells a group member
// to ask for its partitions again.
const PollPartitionResync = 0xFFFFFFFF

// PollPrefixSize is the length in bytes of a PollPrefix.
const PollPrefixSize = 16

// PollPrefix starts the body of every poll. From protocol 0.12 on a PartitionContext follows, and then the batches.
//
//	off  size  field
//	  0     4  partition
//	  4     8  current offset  last committed one, 0 if there is none
//	 12     4  count           of messages, over all batches
type PollPrefix struct {
	PartitionID   uint32
	CurrentOffset uint64
	Count         uint32
}

// Append appends the prefix, which is the whole body of an empty poll.
func (p PollPrefix) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint32(b, p.PartitionID), p.CurrentOffset)
	return le.AppendUint32(b, p.Count)
}

// Put writes the prefix over b, which has PollPrefixSize bytes.
func (p PollPrefix) Put(b []byte) {
	le.PutUint32(b, p.PartitionID)
	le.PutUint64(b[4:], p.CurrentOffset)
	le.PutUint32(b[12:], p.Count)
}

// DecodePollPrefix reads the prefix and returns the batches after it, as a slice of the input and not validated.
func DecodePollPrefix(body []byte) (p PollPrefix, batches []byte, err error) {
	c := codec.NewReader("poll", body)
	p = PollPrefix{PartitionID: c.Uint32("partition"), CurrentOffset: c.Uint64("current offset"), Count: c.Uint32("count")}
	batches = c.Rest()
	if c.Err() != nil {
		return PollPrefix{}, nil, c.Err()
	}
	return p, batches, nil
}

// PolledMessages is the body of a poll, decoded.
type PolledMessages struct {
	PollPrefix
	Messages []galgo.Message // alias the body
}

// DecodePolledMessages reads and validates the body of a poll: the batches must fill it, have valid
// checksums, and contain the announced number of messages. The error is a codec.ErrUndecodable or a
// batch.ErrCorrupt.
func DecodePolledMessages(body []byte) (PolledMessages, error) {
	p, batches, err := DecodePollPrefix(body)
	if err != nil {
		return PolledMessages{}, err
	}
	polled := PolledMessages{PollPrefix: p}
	if fit := len(batches) / batch.FrameHeaderSize; uint64(p.Count) <= uint64(fit) {
		polled.Messages = make([]galgo.Message, 0, p.Count)
	}
	for len(batches) > 0 {
		var b batch.Batch
		if b, batches, err = batch.Split(batches); err != nil {
			return PolledMessages{}, err
		}
		if err = b.Validate(); err != nil {
			return PolledMessages{}, err
		}
		polled.Messages = batch.AppendMessages(polled.Messages, b)
	}
	if got := uint64(len(polled.Messages)); got != uint64(p.Count) {
		return PolledMessages{}, &batch.Error{Reason: "messages of the poll", Frame: -1, Got: uint64(p.Count), Want: got}
	}
	return polled, nil
}

// ConsumerOffset is the response to consumer_offset.get: [u32 partition][u64 current]
// [u64 stored]. An empty body means that nothing is stored.
type ConsumerOffset struct {
	PartitionID   uint32
	CurrentOffset uint64
	StoredOffset  uint64
}

func (o ConsumerOffset) Append(b []byte) []byte {
	b = le.AppendUint32(b, o.PartitionID)
	return le.AppendUint64(le.AppendUint64(b, o.CurrentOffset), o.StoredOffset)
}

// DecodeConsumerOffset reads the body. The caller checks for an empty body first.
func DecodeConsumerOffset(body []byte) (ConsumerOffset, error) {
	c := codec.NewReader("consumer offset", body)
	o := ConsumerOffset{PartitionID: c.Uint32("partition"), CurrentOffset: c.Uint64("current offset"), StoredOffset: c.Uint64("stored offset")}
	if err := c.End(); err != nil {
		return ConsumerOffset{}, err
	}
	return o, nil
}
