package kafka

import (
	"bufio"
	"encoding/binary"
	"io"
	"time"

	"galgo/internal/protocol/kafka/records"
)

// A topic may allow larger batches than the node can take. A producer whose connection is closed sends such a batch again
// until it times out, and never learns why. So the node discards the records as they arrive, and refuses them by name.
const (
	oversizedMax = 256 << 20
	strippedMax  = 16 << 10 // of the request without its batches; no memory is reserved for it

	produceFlexibleFrom = 9
	produceTopicIDsFrom = 13
)

// readOversized reads a Produce request without its records.
func readOversized(c *connection, r *request, size int) error {
	c.socket.SetReadDeadline(time.Now().Add(frameTime))
	defer c.socket.SetReadDeadline(time.Time{})
	frame, ok := stripRecords(io.LimitReader(c.in, int64(size)))
	if ok {
		_, err := r.decode(frame)
		ok = err == nil
	}
	if !ok {
		most, why := c.frameMax(r.api.key)
		return faultf("Produce has %d bytes, and may have %d %s", size, most, why)
	}
	r.oversize = size
	return nil
}

// frameCopier copies the fields of a request. After a failure it reads zeros.
type frameCopier struct {
	in               *bufio.Reader
	frame            []byte
	headerBytes      int // of the batches in frame
	flexible, failed bool
}

// stripRecords returns the frame with each batch cut off after its header.
func stripRecords(in io.Reader) (frame []byte, ok bool) {
	s := frameCopier{in: bufio.NewReader(in)}
	s.copy(2) // the key
	version := s.length(2)
	s.copy(4)           // the correlation id
	s.copy(s.length(2)) // the client id
	s.flexible = version >= produceFlexibleFrom
	s.tags()
	if version >= produceBatchesFrom {
		s.copy(s.length(2)) // the transactional id
	}
	s.copy(2 + 4) // acks and the timeout
	for topics := s.length(4); topics > 0 && !s.failed; topics-- {
		if version >= produceTopicIDsFrom {
			s.copy(16)
		} else {
			s.copy(s.length(2))
		}
		for partitions := s.length(4); partitions > 0 && !s.failed; partitions-- {
			s.copy(4)
			s.discardRecords()
			s.tags()
		}
		s.tags()
	}
	s.tags()
	_, err := s.in.ReadByte()
	return s.frame, !s.failed && err == io.EOF
}

func (s *frameCopier) copy(n int) []byte {
	at := len(s.frame)
	if s.failed = s.failed || n > strippedMax+s.headerBytes-at; s.failed {
		return nil
	}
	s.frame = append(s.frame, make([]byte, n)...)
	_, err := io.ReadFull(s.in, s.frame[at:])
	s.failed = err != nil
	return s.frame[at:]
}

func (s *frameCopier) varint() int {
	n, err := binary.ReadUvarint(s.in)
	if s.failed = s.failed || err != nil || n > oversizedMax; s.failed {
		return 0
	}
	s.frame = binary.AppendUvarint(s.frame, n)
	return int(n)
}

// length copies a length that has this width unless the version is flexible. Null counts as 0.
func (s *frameCopier) length(width int) int {
	if s.flexible {
		return max(s.varint()-1, 0)
	}
	switch b := s.copy(width); len(b) {
	case 2:
		return max(int(int16(binary.BigEndian.Uint16(b))), 0)
	case 4:
		return max(int(int32(binary.BigEndian.Uint32(b))), 0)
	}
	return 0
}

func (s *frameCopier) tags() {
	if !s.flexible {
		return
	}
	for n := s.varint(); n > 0 && !s.failed; n-- {
		s.varint()
		s.copy(s.varint())
	}
}

// discardRecords keeps the header of a batch, because unconfirmedSequences needs its producer and sequence number.
func (s *frameCopier) discardRecords() {
	at := len(s.frame)
	size := s.length(4)
	kept := min(size, records.HeaderSize)
	if s.flexible {
		s.frame = binary.AppendUvarint(s.frame[:at], uint64(kept+1))
	} else {
		s.frame = binary.BigEndian.AppendUint32(s.frame[:at], uint32(kept))
	}
	s.headerBytes += kept
	s.copy(kept)
	_, err := s.in.Discard(size - kept)
	s.failed = s.failed || err != nil
}
