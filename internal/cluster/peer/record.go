package peer

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo/internal/vsr"
)

// recordHeadSize is the length of the header of each record on a connection. All integers are
// little-endian.
//
//	off  size  field
//	  0     4  size      of the payload, in bytes
//	  4     1  kind
//	  5     3  reserved  zero
//	  8     8  checksum  XXH3-64 of the payload; 0 for a frame, which has its own
//
// The payload follows, by kind:
//
//	frame     a consensus message (internal/vsr)
//	call      8 id, 1 subject, then the request
//	response  8 id, then the response
//	state     8 boot number, 1 phase of the sender
//	ping      nothing
//	lost      8 id of a request whose response was dropped by a full queue
//	generation  16 disk of the sender, 8 its boot number, 8 generation that is durable on the disk
const recordHeadSize = 16

type recordKind uint8

const (
	recordFrame recordKind = 1 + iota
	recordCall
	recordResponse
	recordState
	recordPing
	recordLost
	recordGeneration
	recordKinds
)

const (
	callHeadSize     = 9
	responseHeadSize = 8
	stateSize        = 9
	generationSize   = 32
	// BodyMax is the maximum size of a request or a response in bytes.
	BodyMax = 64<<20 + 64<<10
)

// Errors in a record from a peer. They close the connection.
var (
	ErrRecord   = errors.New("peer: a record is malformed")
	ErrChecksum = errors.New("peer: a record does not match its checksum")
)

type recordHead struct {
	size     int
	kind     recordKind
	checksum uint64
}

func (h recordHead) put(b []byte) {
	clear(b[:recordHeadSize])
	le := binary.LittleEndian
	le.PutUint32(b, uint32(h.size))
	b[4] = byte(h.kind)
	le.PutUint64(b[8:], h.checksum)
}

// decodeRecordHead decodes a record header. It rejects a size that is invalid for the kind.
func decodeRecordHead(b []byte) (recordHead, error) {
	le := binary.LittleEndian
	h := recordHead{size: int(le.Uint32(b)), kind: recordKind(b[4]), checksum: le.Uint64(b[8:])}
	least, most := 0, 0
	switch h.kind {
	case recordFrame:
		least, most = vsr.EnvelopeSize, vsr.FrameMax
	case recordCall:
		least, most = callHeadSize, callHeadSize+BodyMax
	case recordResponse:
		least, most = responseHeadSize, responseHeadSize+BodyMax
	case recordState:
		least, most = stateSize, stateSize
	case recordLost:
		least, most = responseHeadSize, responseHeadSize
	case recordGeneration:
		least, most = generationSize, generationSize
	case recordPing:
	default:
		return h, fmt.Errorf("%w: unknown kind %d", ErrRecord, b[4])
	}
	if h.size < least || h.size > most || b[5] != 0 || b[6] != 0 || b[7] != 0 {
		return h, fmt.Errorf("%w: invalid size or reserved bytes: kind %d with %d bytes, want %d..%d", ErrRecord, h.kind, h.size, least, most)
	}
	return h, nil
}

// check compares a record with its checksum. A frame has its own, which vsr.DecodeFrame checks.
func (h recordHead) check(body []byte) error {
	if h.kind != recordFrame && xxh3.Hash(body) != h.checksum {
		return h.mismatch()
	}
	return nil
}

func (h recordHead) mismatch() error {
	return fmt.Errorf("%w: kind %d of %d bytes", ErrChecksum, h.kind, h.size)
}

// sumOf returns the checksum of head followed by body.
func sumOf(head, body []byte) uint64 {
	if len(body) == 0 {
		return xxh3.Hash(head)
	}
	h := xxh3.New()
	h.Write(head)
	h.Write(body)
	return h.Sum64()
}

// bulky reports whether messages of a kind have a body. Exactly those use the bulk channels.
func bulky(k vsr.MessageKind) bool {
	return k == vsr.MessagePrepare || k == vsr.MessageRepairPrepare || k == vsr.MessageChunk || k == vsr.MessageCopy || k == vsr.MessageCommitted
}
