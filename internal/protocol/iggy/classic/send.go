package classic

import (
	"math"
	"slices"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
)

// PayloadMax limits a message's payload, in bytes.
const PayloadMax = 64_000_000

// indexSize is the length in bytes of one index entry in a SendRequest.
const indexSize = 16

// messageHeaderSize is the length in bytes of the header of a message.
//
//	off  size  field
//	  0     8  checksum             XXH3-64 of the message from byte 8; 0 in a send
//	  8    16  id                   in a send, 0 lets the server choose
//	 24     8  offset               0 in a send
//	 32     8  timestamp            µs, when the server appended it; 0 in a send
//	 40     8  origin timestamp     µs by the producer's clock; some send 0 or milliseconds
//	 48     4  user headers length
//	 52     4  payload length
//	 56     8  reserved             not up to G6
//	           payload, user headers
func (g Generation) messageHeaderSize() int {
	if g >= G7 {
		return 64
	}
	return 56
}

// SendRequest appends messages to one partition.
//
//	u32    metadata length: bytes of the next four fields
//	ident  stream
//	ident  topic
//	       partitioning
//	u32    messages count
//	       index, for each message [u32 0][u32 end][u64 0]; end counts from the first message
//	       messages, to the end of the body
type SendRequest struct {
	Stream       galgo.Identifier
	Topic        galgo.Identifier
	Partitioning galgo.Partitioning // Key aliases the body
	Messages     Messages
}

// Messages are the encoded messages of a SendRequest. They alias the body and are not validated yet.
type Messages struct {
	g       Generation
	count   uint32
	index   []byte
	encoded []byte
}

// Count returns the announced number of messages, which AppendBatch validates.
func (m *Messages) Count() uint32 { return m.count }

// DecodeSendRequest reads the target and finds the messages.
func DecodeSendRequest(g Generation, body []byte) (SendRequest, error) {
	r := read(g, "send messages", body)
	target := read(g, "send messages", r.Bytes32("metadata"))
	s := SendRequest{
		Stream:       target.identifier("stream"),
		Topic:        target.identifier("topic"),
		Partitioning: target.partitioning(),
		Messages:     Messages{g: g, count: target.Uint32("messages count")},
	}
	s.Messages.index = r.Bytes("index", uint64(s.Messages.count)*indexSize)
	s.Messages.encoded = r.Rest()
	if err := r.Err(); err != nil {
		return SendRequest{}, err
	}
	return result(&target, s)
}

// AppendBatch appends the messages as one batch in the stored format, which is about as long as the body. It copies
// each message once, and calls newID for messages without an id. A timestamp is clamped if its distance from the
// smallest one does not fit 32 bits.
//
// The error has CodeInvalidMessagesCount for a request without messages; CodeTooBigMessagePayload,
// CodeTooBigUserHeaders or CodeInvalidHeaderValue for an invalid message; and CodeTooSmallMessage or
// CodeInvalidMessagesSize if the messages do not match the index.
func (m *Messages) AppendBatch(b []byte, newID func() galgo.MessageID) ([]byte, error) {
	origin, size, err := m.check()
	if err != nil {
		return nil, err
	}
	start := len(b)
	b = slices.Grow(b, size)[:start+batch.HeaderSize]
	rest := m.encoded
	for i := range m.count {
		b, rest = m.appendFrame(b, rest, i, origin, newID)
	}
	batch.Batch(b[start:]).WriteHeader(origin, m.count)
	return b, nil
}

// check validates the message headers. It returns the smallest timestamp, which is the base of the
// batch's timestamp deltas, and the length of the batch.
func (m *Messages) check() (origin uint64, size int, err error) {
	if m.count == 0 {
		return 0, 0, galgo.Errorf(galgo.CodeInvalidMessagesCount, "the request has no messages")
	}
	origin, size = math.MaxUint64, batch.HeaderSize
	rest := m.encoded
	for i := range m.count {
		n, added, err := m.checkMessage(i, rest)
		if err != nil {
			return 0, 0, err
		}
		if end, got := le.Uint32(m.index[i*indexSize+4:]), len(m.encoded)-len(rest)+n; uint64(end) != uint64(got) {
			return 0, 0, galgo.Errorf(galgo.CodeInvalidMessagesSize, "message %d ends at byte %d, but the index says %d", i, got, end)
		}
		origin = min(origin, le.Uint64(rest[40:]))
		size += n - m.g.messageHeaderSize() + batch.FrameHeaderSize + added
		rest = rest[n:]
	}
	if len(rest) > 0 {
		return 0, 0, galgo.Errorf(galgo.CodeInvalidMessagesSize, "%d extra bytes follow the last message (message %d)", len(rest), m.count-1)
	}
	return origin, size, nil
}

// checkMessage returns the length of the message that rest begins with, and how many bytes its
// user headers grow by when they are stored.
func (m *Messages) checkMessage(i uint32, rest []byte) (size, added int, err error) {
	header := m.g.messageHeaderSize()
	if len(rest) < header {
		return 0, 0, galgo.Errorf(galgo.CodeTooSmallMessage, "message %d is truncated: it has %d bytes, but its header alone takes %d", i, len(rest), header)
	}
	headers, payload := le.Uint32(rest[48:]), le.Uint32(rest[52:])
	if payload > PayloadMax {
		return 0, 0, galgo.Errorf(galgo.CodeTooBigMessagePayload, "message %d: the payload is too long: %d bytes, limit %d", i, payload, PayloadMax)
	}
	if headers > codec.UserHeadersMax {
		return 0, 0, tooBigHeaders(i, int(headers))
	}
	size = header + int(payload) + int(headers)
	if size > len(rest) {
		return 0, 0, galgo.Errorf(galgo.CodeInvalidMessagesSize, "message %d is truncated: it declares %d bytes, but only %d are left", i, size, len(rest))
	}
	if m.g.hasKeyKinds() {
		return size, 0, nil
	}
	added, ok := countEntries(rest[size-int(headers) : size])
	if !ok {
		return 0, 0, galgo.Errorf(galgo.CodeInvalidHeaderValue, "message %d: user headers do not decode", i)
	}
	if n := int(headers) + added; n > codec.UserHeadersMax {
		return 0, 0, tooBigHeaders(i, n)
	}
	return size, added, nil
}

func tooBigHeaders(i uint32, n int) error {
	return galgo.Errorf(galgo.CodeTooBigUserHeaders, "message %d: the user headers are too long: %d bytes, limit %d", i, n, codec.UserHeadersMax)
}

// appendFrame appends the first message in rest, which has been validated. b has enough capacity.
func (m *Messages) appendFrame(b, rest []byte, i uint32, origin uint64, newID func() galgo.MessageID) (all, next []byte) {
	start := len(b)
	b = b[:start+batch.FrameHeaderSize]
	payload := m.g.messageHeaderSize()
	headers := payload + int(le.Uint32(rest[52:]))
	end := headers + int(le.Uint32(rest[48:]))
	b = append(b, rest[payload:headers]...)
	stored := len(b)
	if m.g.hasKeyKinds() {
		b = append(b, rest[headers:end]...)
	} else {
		b = appendKeyKinds(b, rest[headers:end])
	}
	id := galgo.MessageID(rest[8:24])
	if id == (galgo.MessageID{}) {
		id = newID()
	}
	behind := min(le.Uint64(rest[40:])-origin, math.MaxUint32)
	batch.Frame(b[start:]).WriteHeader(id, i, uint32(behind), uint32(len(b)-stored))
	return b, rest[end:]
}
