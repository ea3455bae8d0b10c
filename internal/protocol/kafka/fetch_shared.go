package kafka

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"net"

	"galgo/internal/broker/fetch"
	"galgo/internal/protocol/kafka/records"
)

// sharedRecords lets a fetch response write stored records from where they were read. kmsg would copy them into the
// frame, so it gets a placeholder for them, and the frame is divided there.
type sharedRecords struct {
	messages   []*fetch.Messages // own the records
	held       int64             // bytes of memory that these take
	partitions []net.Buffers     // the records for each placeholder, after their length
}

// placeholder is never sent, so no client can put it into a name or a record.
var placeholder = []byte(rand.Text())

func (s *sharedRecords) keep(m *fetch.Messages, memory int) {
	m.Keep()
	s.messages, s.held = append(s.messages, m), s.held+int64(memory)
}

// add returns the placeholder for the next partition of the response. Its records are encoded[from:] with shared inserted.
func (s *sharedRecords) add(encoded []byte, from int, shared []records.Shared, flexible bool) []byte {
	own, at := bytes.Clone(encoded[from:]), 0
	pieces, size := make(net.Buffers, 1, 2+2*len(shared)), len(own)
	for _, part := range shared {
		pieces = append(pieces, own[at:part.At-from], part.Records)
		at, size = part.At-from, size+len(part.Records)
	}
	pieces[0] = lengthOfBytes(size, flexible)
	s.partitions = append(s.partitions, append(pieces, own[at:]))
	return placeholder
}

func lengthOfBytes(n int, flexible bool) []byte {
	if flexible {
		return binary.AppendUvarint(nil, uint64(n)+1)
	}
	return binary.BigEndian.AppendUint32(nil, uint32(n))
}

// expand returns the pieces of a frame with the records in the places of their placeholders. It corrects the frame's length.
func (s *sharedRecords) expand(frame []byte, flexible bool) (pieces net.Buffers) {
	rest, prefix := frame, len(lengthOfBytes(len(placeholder), flexible))
	for _, records := range s.partitions {
		before, after, _ := bytes.Cut(rest, placeholder)
		pieces, rest = append(append(pieces, before[:len(before)-prefix]), records...), after
	}
	pieces = append(pieces, rest)
	binary.BigEndian.PutUint32(frame, uint32(totalSize(pieces)-lengthSize))
	return pieces
}

func (s *sharedRecords) release() {
	for _, m := range s.messages {
		m.Release()
	}
}
