package batch

import (
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo"
)

// Size returns the length in bytes of the batch that Append would encode.
func Size(messages []galgo.Message) int {
	size := HeaderSize
	for i := range messages {
		size += FrameHeaderSize + len(messages[i].Payload) + len(messages[i].UserHeaders)
	}
	return size
}

// Append encodes a producer's messages as one batch, in order, and appends it to b. It uses the ID,
// Payload, UserHeaders and Timestamp of each message. The error is a galgo.Error:
// CodeInvalidMessagesCount if there are no messages, CodeInvalidMessageTimestampDelta if the
// timestamps are more than 2^32-1 µs apart, and CodeTooBigMessagePayload or CodeTooBigUserHeaders
// for an oversized message.
func Append(b []byte, messages []galgo.Message) ([]byte, error) {
	origin, err := checkMessages(messages)
	if err != nil {
		return nil, err
	}
	start := len(b)
	b = slices.Grow(b, HeaderSize)[:start+HeaderSize]
	for i := range messages {
		b = appendFrame(b, &messages[i], uint32(i), uint32(messages[i].Timestamp-origin))
	}
	Batch(b[start:]).WriteHeader(origin, uint32(len(messages)))
	return b, nil
}

// checkMessages checks the limits of the format, and returns the smallest timestamp. The difference
// between it and every other timestamp must fit into 32 bits.
func checkMessages(messages []galgo.Message) (origin uint64, err error) {
	if len(messages) == 0 || uint64(len(messages)) > math.MaxUint32 {
		return 0, galgo.Errorf(galgo.CodeInvalidMessagesCount, "batch of %d messages, want at least 1 and fewer than 2^32", len(messages))
	}
	origin, last := messages[0].Timestamp, messages[0].Timestamp
	for i := range messages {
		m := &messages[i]
		origin, last = min(origin, m.Timestamp), max(last, m.Timestamp)
		if uint64(len(m.Payload)) > math.MaxUint32 {
			return 0, galgo.Errorf(galgo.CodeTooBigMessagePayload, "message %d: payload of %d bytes is too large", i, len(m.Payload))
		}
		if uint64(len(m.UserHeaders)) > math.MaxUint32 {
			return 0, galgo.Errorf(galgo.CodeTooBigUserHeaders, "message %d: user headers of %d bytes are too large", i, len(m.UserHeaders))
		}
	}
	if last-origin > math.MaxUint32 {
		return 0, galgo.Errorf(galgo.CodeInvalidMessageTimestampDelta, "timestamps from %d to %d µs in one batch are more than %d µs apart; split the batch", origin, last, uint32(math.MaxUint32))
	}
	return origin, nil
}

func appendFrame(b []byte, m *galgo.Message, offsetDelta, timestampDelta uint32) []byte {
	start := len(b)
	b = slices.Grow(b, FrameHeaderSize)[:start+FrameHeaderSize]
	b = append(append(b, m.Payload...), m.UserHeaders...)
	Frame(b[start:]).WriteHeader(m.ID, offsetDelta, timestampDelta, uint32(len(m.UserHeaders)))
	return b
}

// WriteHeader writes the header of a frame, including its checksum. f must already hold the payload and,
// in its last userHeaders bytes, the user headers.
func (f Frame) WriteHeader(id [16]byte, offsetDelta, timestampDelta, userHeaders uint32) {
	copy(f[8:], id[:])
	le.PutUint32(f[24:], offsetDelta)
	le.PutUint32(f[28:], timestampDelta)
	le.PutUint32(f[32:], userHeaders)
	le.PutUint32(f[36:], uint32(len(f)-FrameHeaderSize)-userHeaders)
	le.PutUint64(f[40:], 0)
	le.PutUint64(f, xxh3.Hash(f[8:]))
}

// WriteHeader writes the header of a batch as a producer does. b must already hold the finished frames.
// origin is the time to which their timestamp deltas refer.
func (b Batch) WriteHeader(origin uint64, messages uint32) {
	b.WriteStampedHeader(0, 0, 0, origin, messages)
}

// WriteStampedHeader is WriteHeader followed by Stamp.
func (b Batch) WriteStampedHeader(partition, baseOffset, baseTimestamp, origin uint64, messages uint32) {
	clear(b[:HeaderSize])
	le.PutUint64(b[offBatchOrigin:], origin)
	le.PutUint64(b[offBatchLength:], uint64(len(b)))
	le.PutUint32(b[offBatchCount:], messages)
	b.Stamp(partition, baseOffset, baseTimestamp)
}

// AppendMessages decodes a valid batch and appends its messages. Their payloads and user headers
// alias b.
func AppendMessages(messages []galgo.Message, b Batch) []galgo.Message {
	it := b.Frames()
	for it.Next() {
		messages = append(messages, b.MessageOf(it.Frame()))
	}
	return messages
}

// MessageOf decodes a frame of the batch, of which it needs only the header. The payload and the user headers alias f.
func (b Batch) MessageOf(f Frame) galgo.Message {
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
