package classic

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

var le = binary.LittleEndian

// The lengths in bytes of what leads a request and a reply.
const (
	RequestHeaderSize = 8
	ReplyHeaderSize   = 8
)

// BodyMax is the most bytes of the body of a request, messages apart.
const BodyMax = 10 << 20

// RequestHeader leads a request.
//
//	off  size  field
//	  0     4  length   of command and body
//	  4     4  command
//	  8        body
type RequestHeader struct {
	Command  wire.Command
	BodySize int // bytes
}

// IsRequest reports whether a connection whose first bytes are these four speaks this dialect.
// A frame of the other one begins with zeros. lengthMax is as for [DecodeRequestHeader].
func IsRequest(first [4]byte, lengthMax uint32) bool { return checkLength(first[:], lengthMax) == nil }

// RequestSize is the length in bytes of the request that a header leads.
func RequestSize(header []byte) int64 { return 4 + int64(le.Uint32(header)) }

// ReplySize is the length in bytes of the reply that a header leads.
func ReplySize(header []byte) int64 { return ReplyHeaderSize + int64(le.Uint32(header[4:])) }

// checkLength returns an Error unless the length in a header is 4..lengthMax.
func checkLength(header []byte, lengthMax uint32) error {
	if n := le.Uint32(header); n < 4 || n > lengthMax {
		return galgo.Errorf(galgo.CodeInvalidCommand, "request of length %d, want 4..%d", n, lengthMax)
	}
	return nil
}

// DecodeRequestHeader reads the header of a request. Command and body may have lengthMax bytes
// together, and the body of anything but a send at most [BodyMax]. An error has
// CodeInvalidCommand: the client may be told, and then the connection must be closed, since
// nobody reads the body.
func DecodeRequestHeader(header [RequestHeaderSize]byte, lengthMax uint32) (RequestHeader, error) {
	if err := checkLength(header[:], lengthMax); err != nil {
		return RequestHeader{}, err
	}
	h := RequestHeader{Command: wire.Command(le.Uint32(header[4:])), BodySize: int(le.Uint32(header[:])) - 4}
	if h.BodySize > BodyMax && h.Command != wire.CommandSendMessages {
		return RequestHeader{}, galgo.Errorf(galgo.CodeInvalidCommand, "%s with a body of %d bytes, limit %d", h.Command, h.BodySize, BodyMax)
	}
	return h, nil
}

// Reply is what a request that succeeded is answered with.
type Reply interface {
	// Append appends the body as clients of the generation read it.
	Append(b []byte, g Generation) []byte
}

// AppendReply appends the whole answer to a request that succeeded. Most commands are answered
// without a body, and so are those that look for something that does not exist: r is nil then.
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
	sealReply(b[start:])
	return b
}

// sealReply writes the length of the body into a reply whose other bytes are in their place.
func sealReply(reply []byte) {
	n := len(reply) - ReplyHeaderSize
	if n == 1 {
		panic("classic: reply with a body of one byte, which clients leave unread")
	}
	if uint64(n) > 1<<32-1 {
		panic(fmt.Sprintf("classic: reply with a body of %d bytes", n))
	}
	le.PutUint32(reply[4:], uint32(n))
}

// AppendError appends the whole answer to a request that failed. It never has a body: clients
// would take that for the next answer.
func AppendError(b []byte, s Status) []byte {
	return le.AppendUint32(le.AppendUint32(b, uint32(s)), 0)
}
