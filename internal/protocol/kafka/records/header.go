// Package records converts between Kafka's record batches (magic 2) and galgo's batches, with all
// four compression codecs and without an allocation per record.
package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"galgo/internal/message/compression"
	"galgo/internal/message/record"
)

// Each error of this package wraps one of these.
var (
	ErrCorrupt  = errors.New("the batch was corrupted in transit")
	ErrInvalid  = errors.New("the batch is not valid")
	ErrTooLarge = errors.New("the batch is too large")
	ErrTime     = errors.New("the batch has a timestamp outside the topic's limits")
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// RecordError is the fault of one record, for which its whole batch is refused.
type RecordError struct {
	Index  int32 // of the record in its batch
	kind   error
	reason string
}

func (e *RecordError) Error() string {
	return fmt.Sprintf("%v: record %d %s", e.kind, e.Index, e.reason)
}

func (e *RecordError) Unwrap() error { return e.kind }

func refuseRecord(kind error, index int32, format string, args ...any) error {
	return &RecordError{index, kind, fmt.Sprintf(format, args...)}
}

// Positions in the header, which is big-endian. The base offset is at 0.
const (
	atLength      = 8 // counts the bytes from atLeaderEpoch on
	atLeaderEpoch = 12
	atMagic       = 16
	atCRC         = 17 // covers the bytes from atAttributes on
	atAttributes  = 21
	atLastDelta   = 23
	atBaseTime    = 27
	atMaxTime     = 35
	atProducer    = 43
	atEpoch       = 51
	atSequence    = 53
	atCount       = 57

	// HeaderSize is the size of a batch without its records.
	HeaderSize = 61
)

const (
	magic = 2

	codecBits        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

var (
	be         = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// Produced is a record batch that a producer has sent.
type Produced struct {
	Producer int64 // negative if the producer is not idempotent
	Epoch    int16
	Sequence int32
	Count    int32
	Codec    compression.Codec

	Transactional bool

	// The caller sets these for Decoder.Measure.
	Bounds         Bounds
	StoredCodec    compression.Codec
	Frames         bool   // uncompressed records must become frames, as those of a part of a batch must
	MayNeedSchemas bool   // the topic may validate schemas
	Screen         Screen // may be nil

	// HasUnknown is where the caller keeps Decoder.HasUnknown.
	HasUnknown bool

	baseTime int64
	records  []byte
}

// Bounds are a topic's limits for each record. The zero value sets no limits.
type Bounds struct {
	Keyed            bool // each record must have a key, which may be empty
	Timed            bool
	Earliest, Latest int64 // ms, if Timed
	Size             int   // maximum for a record in a compressed batch; 0 is unlimited
}

// Screen recognises the records that need no further check.
type Screen interface{ Knows(record.Encoded) bool }

// noTime is the timestamp of a record whose producer set none.
const noTime = -1

func (b *Bounds) check(r *record.Encoded, index int32, codec compression.Codec) error {
	switch {
	case b.Keyed && r.Key == nil:
		return refuseRecord(ErrInvalid, index, "has no key, and the topic is compacted; give it a key, or take compact out of cleanup.policy")
	case b.Size > 0 && codec != compression.None && r.Size > b.Size:
		return refuseRecord(ErrInvalid, index, "has %d bytes, and max.decompressed.message.bytes of the topic is %d", r.Size, b.Size)
	case !b.Timed || r.Time == noTime:
	case r.Time < b.Earliest:
		return refuseRecord(ErrTime, index, "has the timestamp %d, and message.timestamp.before.max.ms allows none before %d", r.Time, b.Earliest)
	case r.Time > b.Latest:
		return refuseRecord(ErrTime, index, "has the timestamp %d, and message.timestamp.after.max.ms allows none after %d", r.Time, b.Latest)
	}
	return nil
}

// Parse validates the header and checksum of exactly one batch, and sets the fields of an empty Produced. On error it still sets
// those that it could read.
func (p *Produced) Parse(b []byte) error {
	p.Producer = -1
	switch {
	case len(b) > atMagic && b[atMagic] != magic:
		return invalid("it has format %d, want 2; if the client has a setting for Kafka's version, set it to 2.8.0", b[atMagic])
	case len(b) < HeaderSize:
		return invalid("it has %d bytes, less than a header", len(b))
	}
	attributes := p.readHeader(b)
	switch length, last := int64(be.Uint32(b[atLength:]))+atLeaderEpoch, int32(be.Uint32(b[atLastDelta:])); {
	case length != int64(len(b)):
		return invalid("its header declares %d bytes, but %d were sent; want exactly one batch", length, len(b))
	case be.Uint32(b[atCRC:]) != crc32.Checksum(b[atAttributes:], castagnoli):
		return fmt.Errorf("%w: its checksum does not match", ErrCorrupt)
	case p.Count < 1 || last != p.Count-1:
		return invalid("it has %d records, and %d as its last offset delta", p.Count, last)
	case attributes&controlBit != 0:
		return invalid("it is a control batch, which only servers write")
	case p.Transactional && p.Producer < 0:
		return invalid("it is transactional, but has no producer id")
	case p.Codec > compression.Zstd:
		return invalid("there is no codec %d", p.Codec)
	case p.Producer >= 0 && (p.Epoch < 0 || p.Sequence < 0):
		return invalid("it has a producer id with epoch %d and sequence %d, and neither may be negative", p.Epoch, p.Sequence)
	}
	return nil
}

func (p *Produced) readHeader(b []byte) (attributes uint16) {
	h := (*[HeaderSize]byte)(b)
	attributes = be.Uint16(h[atAttributes:])
	p.Producer, p.Epoch, p.Sequence = int64(be.Uint64(h[atProducer:])), int16(be.Uint16(h[atEpoch:])), int32(be.Uint32(h[atSequence:]))
	p.Count, p.Codec, p.Transactional = int32(be.Uint32(h[atCount:])), compression.Codec(attributes&codecBits), attributes&transactionalBit != 0
	p.baseTime, p.records = int64(be.Uint64(h[atBaseTime:])), b[HeaderSize:]
	return attributes
}

// TransactionalProducer returns the producer of a transactional batch, without validating the batch.
func TransactionalProducer(b []byte) (id int64, epoch int16, ok bool) {
	if len(b) < HeaderSize || b[atMagic] != magic || be.Uint16(b[atAttributes:])&transactionalBit == 0 {
		return 0, 0, false
	}
	return int64(be.Uint64(b[atProducer:])), int16(be.Uint16(b[atEpoch:])), true
}
