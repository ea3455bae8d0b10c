package classic

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

var le = binary.LittleEndian

// Header sizes in bytes.
const (
	RequestHeaderSize = 8
	ReplyHeaderSize   = 8
)

// BodyMax limits the body of every request except SendRequest, in bytes.
const BodyMax = 10 << 20

// RequestHeader is the header of a request.
//
//	off  size  field
//	  0     4  length   of command and body
//	  4     4  command
//	  8        body
type RequestHeader struct {
	Command  wire.Command
	BodySize int // bytes
}

// IsRequest reports whether the first four bytes of a connection start a classic request. A frame
// of protocol 0.11 starts with zeros. lengthMax is as for [DecodeRequestHeader].
func IsRequest(first [4]byte, lengthMax uint32) bool { return checkLength(first[:], lengthMax) == nil }

// RequestSize returns the total length of a request, in bytes, from its header.
func RequestSize(header []byte) int64 { return 4 + int64(le.Uint32(header)) }

// ReplySize returns the total length of a reply, in bytes, from its header.
func ReplySize(header []byte) int64 { return ReplyHeaderSize + int64(le.Uint32(header[4:])) }

// checkLength returns an Error unless the length in a header is 4..lengthMax.
func checkLength(header []byte, lengthMax uint32) error {
	if n := le.Uint32(header); n < 4 || n > lengthMax {
		return galgo.Errorf(galgo.CodeInvalidCommand, "the request has an invalid length of %d bytes, want 4..%d", n, lengthMax)
	}
	return nil
}

// DecodeRequestHeader reads the header of a request. Command and body may have lengthMax bytes together, and the body
// of any request except SendRequest at most [BodyMax]. An error has CodeInvalidCommand. The caller may send it to the
// client, and must then close the connection, because the body stays unread.
func DecodeRequestHeader(header [RequestHeaderSize]byte, lengthMax uint32) (RequestHeader, error) {
	if err := checkLength(header[:], lengthMax); err != nil {
		return RequestHeader{}, err
	}
	h := RequestHeader{Command: wire.Command(le.Uint32(header[4:])), BodySize: int(le.Uint32(header[:])) - 4}
	if h.BodySize > BodyMax && h.Command != wire.CommandSendMessages {
		return RequestHeader{}, galgo.Errorf(galgo.CodeInvalidCommand, "the body of %s is too long: %d bytes, limit %d", h.Command, h.BodySize, BodyMax)
	}
	return h, nil
}

// Reply is the body of a successful response.
type Reply interface {
	// Append appends the body as clients of the generation read it.
	Append(b []byte, g Generation) []byte
}

// AppendReply appends the whole response to a successful request. r is nil for an empty body, which
// most commands have, as do lookups of a resource that does not exist.
//
//	off  size  field
//	  0     4  status   0
//	  4     4  length   of the body
//	  8        body
func AppendReply(b []byte, g Generation, r Reply) []byte {
	start := len(b)
	b = append(b, make([]byte, ReplyHeaderSize)...)
	if r != nil {
		b = r.Append(b, g)
	}
	setReplyLength(b[start:])
	return b
}

// setReplyLength writes the body length into the header of an otherwise complete reply.
func setReplyLength(reply []byte) {
	n := len(reply) - ReplyHeaderSize
	if n == 1 {
		panic("classic: bug: reply with a body of one byte, which clients leave unread")
	}
	if uint64(n) > 1<<32-1 {
		panic(fmt.Sprintf("classic: bug: a reply body of %d bytes is too long to encode", n))
	}
	le.PutUint32(reply[4:], uint32(n))
}

// AppendError appends the whole response to a failed request. It never has a body, which clients
// would read as the next response.
func AppendError(b []byte, s Status) []byte {
	return le.AppendUint32(le.AppendUint32(b, uint32(s)), 0)
}
