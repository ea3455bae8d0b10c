// Package recordbatch reads and changes the header of a Kafka record batch in place. The benchmark does not use galgo's
// own codec, so that a change of galgo changes neither the client nor the bare server.
package recordbatch

import (
	"encoding/binary"
	"hash/crc32"
)

// The positions of the fields in a header.
const (
	lengthAt    = 8
	checksumAt  = 17
	checkedFrom = 21
	lastDeltaAt = 23
	firstTimeAt = 27
	lastTimeAt  = 35
	sequenceAt  = 53
	countAt     = 57

	// HeaderSize is the number of bytes before the records.
	HeaderSize = 61
)

// Castagnoli is the table of a batch's checksum.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Batch has at least a header.
type Batch []byte

// Cut returns the first batch of b, or nil if that is incomplete.
func Cut(b []byte) (first Batch, rest []byte) {
	if len(b) < HeaderSize {
		return nil, b
	}
	size := lengthAt + 4 + int(binary.BigEndian.Uint32(b[lengthAt:]))
	if size < HeaderSize || size > len(b) {
		return nil, b
	}
	return b[:size], b[size:]
}

// Offset is that of the first record.
func (b Batch) Offset() int64 { return int64(binary.BigEndian.Uint64(b)) }

// SetOffset leaves the checksum valid.
func (b Batch) SetOffset(offset int64) { binary.BigEndian.PutUint64(b, uint64(offset)) }

// Count is the number of records.
func (b Batch) Count() int64 { return int64(binary.BigEndian.Uint32(b[countAt:])) }

// End is the offset after the last record. A batch for a share consumer may lack its first records, and keep their Offset.
func (b Batch) End() int64 { return b.Offset() + int64(binary.BigEndian.Uint32(b[lastDeltaAt:])) + 1 }

// Intact reports whether the checksum is right.
func (b Batch) Intact() bool {
	return binary.BigEndian.Uint32(b[checksumAt:]) == crc32.Checksum(b[checkedFrom:], Castagnoli)
}

// Seal completes a header for records that are in another buffer.
func (b Batch) Seal(records []byte, sequence int32, unixMilli int64) {
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(HeaderSize-lengthAt-4+len(records)))
	binary.BigEndian.PutUint64(b[firstTimeAt:], uint64(unixMilli))
	binary.BigEndian.PutUint64(b[lastTimeAt:], uint64(unixMilli))
	binary.BigEndian.PutUint32(b[sequenceAt:], uint32(sequence))
	binary.BigEndian.PutUint32(b[checksumAt:], crc32.Update(crc32.Checksum(b[checkedFrom:HeaderSize], Castagnoli), Castagnoli, records))
}
