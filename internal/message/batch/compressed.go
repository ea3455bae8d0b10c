package batch

import (
	"bytes"

	"github.com/zeebo/xxh3"
)

// Encoding says what the body of a compressed batch holds after decompression.
type Encoding uint8

const (
	// EncodingFrames is the frames of the batch, unchanged.
	EncodingFrames Encoding = 1
	// EncodingRecords is the records of a Kafka record batch, which package record converts to frames. Their codec
	// may be 0, which compresses nothing.
	EncodingRecords Encoding = 2
	// EncodingBlock is the messages that compaction has kept of several batches; see package compression.
	EncodingBlock Encoding = 3
	// EncodingRecordBlock is a block whose messages are the records of one Kafka record batch; see RecordBlock.
	EncodingRecordBlock Encoding = 4
)

// HasRecords reports whether Kafka's clients can read the body as it is.
func (e Encoding) HasRecords() bool { return e == EncodingRecords || e == EncodingRecordBlock }

func (e Encoding) isBlock() bool { return e == EncodingBlock || e == EncodingRecordBlock }

// Compressed describes a batch that is stored compressed. Such a batch has the usual header, followed
// by the fields below in the place of the first frame header, and then the compressed bytes:
//
//	off  size  field
//	  0     8  checksum    XXH3-64 of all that follows it. The batch checksum covers it like a frame's.
//	  8     8  seed
//	 16     8  base time
//	 24     8  max time
//	 32     4  polled size
//	 36     4  plain size
//	 40     1  encoding    not 0, unlike this byte of a frame
//	 41     1  codec
//	 42     2  reserved
//	 44     4  span, or the messages of a block
//
// Code that reads only batch headers, such as the index, encryption and repair, therefore treats both kinds
// alike. Validate refuses a compressed batch, so clients receive none, and one that they send is decompressed first.
type Compressed struct {
	Encoding   Encoding
	Codec      uint8  // see package compression
	PlainSize  uint32 // of the body after decompression
	PolledSize uint32 // upper bound for the batch as a poll returns it

	Messages uint32 // of a block, whose count in the header is that of the offsets which it covers

	// MaxTime is the time of the newest message in ms, by its producer. Unless the body has records, it is 0 below level 7.
	MaxTime int64

	// The other fields are for EncodingRecords, and BaseTime for EncodingRecordBlock too. Times are in ms.
	Seed     uint64 // of the message ids
	BaseTime int64  // to which the timestamp deltas of the records refer
	Span     uint32 // the timestamps of frames are limited to this time after the origin timestamp
}

const (
	// CompressedHeaderSize is the number of bytes that precede the compressed bytes of a batch.
	CompressedHeaderSize = HeaderSize + FrameHeaderSize

	offPolledSize = HeaderSize + 32
	offEncoding   = HeaderSize + 40
)

// IsCompressed reports whether the batch has the format of compressed batches. So have Kafka's records without a codec.
func (b Batch) IsCompressed() bool { return len(b) >= CompressedHeaderSize && b[offEncoding] != 0 }

// IsBlock reports whether the batch has EncodingBlock or EncodingRecordBlock.
func (b Batch) IsBlock() bool { return b.IsCompressed() && Encoding(b[offEncoding]).isBlock() }

// Messages returns the number of messages in a stored batch. Only in a block can it be less than MessageCount.
func (b Batch) Messages() uint32 {
	if !b.IsBlock() {
		return b.MessageCount()
	}
	c, _ := b.Compressed()
	return c.Messages
}

// Compressed returns the description and the compressed bytes of a batch for which IsCompressed is true.
func (b Batch) Compressed() (Compressed, []byte) {
	h := b[HeaderSize:CompressedHeaderSize]
	c := Compressed{
		Seed: le.Uint64(h[8:]), BaseTime: int64(le.Uint64(h[16:])), MaxTime: int64(le.Uint64(h[24:])),
		PolledSize: le.Uint32(h[32:]), PlainSize: le.Uint32(h[36:]), Encoding: Encoding(h[40]), Codec: h[41], Span: le.Uint32(h[44:]),
	}
	if c.Encoding.isBlock() {
		c.Messages, c.Span = c.Span, 0
	}
	if c.Encoding == EncodingRecordBlock {
		return c, b[min(b.recordsOfBlock(), uint64(len(b))):]
	}
	return c, b[CompressedHeaderSize:]
}

// Codec is that of Compressed.
func (b Batch) Codec() uint8 { return b[offEncoding+1] }

// Body returns what follows the headers: frames, Kafka's records, or compressed bytes.
func (b Batch) Body() []byte {
	if b.IsCompressed() {
		return b[CompressedHeaderSize:]
	}
	return b[HeaderSize:]
}

// NewCompressed returns a compressed batch as a producer would send it. origin is its origin timestamp.
func NewCompressed(c Compressed, compressed []byte, origin uint64, messages uint32) Batch {
	var header [CompressedHeaderSize]byte
	b := Batch(bytes.Join([][]byte{header[:], compressed}, nil)) // Unlike make, it does not clear the memory first.
	b.writeCompressedHeader(&c, origin, messages)
	return b
}

// AppendCompressed appends what NewCompressed returns.
func AppendCompressed(dst []byte, c Compressed, compressed []byte, origin uint64, messages uint32) []byte {
	start := len(dst)
	dst = append(append(dst, make([]byte, CompressedHeaderSize)...), compressed...)
	Batch(dst[start:]).writeCompressedHeader(&c, origin, messages)
	return dst
}

// writeCompressedHeader fills in both headers, which must be zero.
func (b Batch) writeCompressedHeader(c *Compressed, origin uint64, messages uint32) {
	headers := (*[CompressedHeaderSize]byte)(b)
	h := headers[HeaderSize:]
	le.PutUint64(h[8:], c.Seed)
	le.PutUint64(h[16:], uint64(c.BaseTime))
	le.PutUint64(h[24:], uint64(c.MaxTime))
	le.PutUint32(h[32:], c.PolledSize)
	le.PutUint32(h[36:], c.PlainSize)
	h[40], h[41] = uint8(c.Encoding), c.Codec
	le.PutUint32(h[44:], c.Span|c.Messages)
	le.PutUint64(h, xxh3.Hash(b[HeaderSize+8:]))
	le.PutUint64(headers[offBatchOrigin:], origin)
	le.PutUint64(headers[offBatchLength:], uint64(len(b)))
	le.PutUint32(headers[offBatchCount:], messages)
	le.PutUint64(headers[offBatchChecksum:], compressedChecksum(headers[:], h))
}

// compressedChecksum is batchChecksum for a compressed batch, which has a single checksum in the place of those of its frames.
func compressedChecksum(header, described []byte) uint64 {
	var all [offBatchChecksum + 4 + 8]byte
	h := (*[offBatchReserved]byte)(header)
	*(*[offBatchChecksum]byte)(all[:]) = [offBatchChecksum]byte(h[:])
	le.PutUint32(all[offBatchChecksum:], le.Uint32(h[offBatchCount:]))
	le.PutUint64(all[offBatchChecksum+4:], le.Uint64(described))
	return xxh3.Hash(all[:])
}

// SavingMin is the inverse of the part that compression must save. Otherwise a batch stays uncompressed, because every
// read would cost CPU for nothing.
const SavingMin = 16

// WithCompressedBody returns a valid batch without a codec in compressed form, given its Body after compression. It returns b itself
// if that saves too little.
func (b Batch) WithCompressedBody(compressed []byte, codec uint8) Batch {
	if CompressedHeaderSize+len(compressed) > len(b)-len(b)/SavingMin {
		return b
	}
	described := Compressed{Encoding: EncodingFrames, PlainSize: uint32(len(b) - HeaderSize), PolledSize: uint32(len(b))}
	if b.IsCompressed() {
		described, _ = b.Compressed()
	}
	described.Codec = codec
	return NewCompressed(described, compressed, b.OriginTimestamp(), b.MessageCount())
}

// ExpandedSize returns the size that a batch had before WithCompressedBody.
func (b Batch) ExpandedSize() int {
	c, compressed := b.Compressed()
	if c.Encoding == EncodingFrames {
		return HeaderSize + int(c.PlainSize)
	}
	return len(b) - len(compressed) + int(c.PlainSize)
}

// WriteExpandedHeaders completes the inverse of WithCompressedBody, and keeps the stamp. b has the ExpandedSize of the compressed
// batch, and ends with the decompressed body. The error is an *Error.
func (b Batch) WriteExpandedHeaders(compressed Batch) error {
	c, body := compressed.Compressed()
	origin, count := compressed.OriginTimestamp(), compressed.MessageCount()
	if c.Encoding == EncodingFrames {
		b.WriteStampedHeader(compressed.PartitionID(), compressed.BaseOffset(), compressed.BaseTimestamp(), origin, count)
		return b.ValidateLayout()
	}
	c.Codec = 0
	clear(b[:CompressedHeaderSize])
	copy(b[CompressedHeaderSize:], compressed[CompressedHeaderSize:len(compressed)-len(body)]) // A block of records has a table there.
	b.writeCompressedHeader(&c, origin, count)
	b.Stamp(compressed.PartitionID(), compressed.BaseOffset(), compressed.BaseTimestamp())
	return nil
}

// WithPlainFrames is the inverse of WithCompressedBody. It returns nil if the frames have no valid layout.
func (b Batch) WithPlainFrames(frames []byte) Batch {
	plain := Batch(bytes.Join([][]byte{b[:HeaderSize], frames}, nil))
	le.PutUint64(plain[offBatchLength:], uint64(len(plain)))
	if plain.ValidateLayout() != nil {
		return nil
	}
	plain.WriteHeader(b.OriginTimestamp(), b.MessageCount())
	return plain
}

// PolledSize returns the size of the batch as a poll returns it, or an upper bound.
func (b Batch) PolledSize() int {
	if !b.IsCompressed() {
		return len(b)
	}
	return int(le.Uint32(b[offPolledSize:]))
}

// ValidateStored is Validate for a batch that may be compressed. It does not decompress it.
func (b Batch) ValidateStored() error {
	if !b.IsCompressed() {
		return b.Validate()
	}
	if err := b.ValidateStoredLayout(); err != nil {
		return err
	}
	if got, want := le.Uint64(b[HeaderSize:]), xxh3.Hash(b[HeaderSize+8:]); got != want {
		return headerFault(faultChecksum, got, want)
	}
	if got, want := b.Checksum(), b.checksum(); got != want {
		return headerFault(faultChecksum, got, want)
	}
	return nil
}

// ValidateStoredLayout is ValidateLayout for a batch that may be compressed.
func (b Batch) ValidateStoredLayout() error {
	if !b.IsCompressed() {
		return b.ValidateLayout()
	}
	if err := b.validateHeader(); err != nil {
		return err
	}
	encoding := Encoding(b[offEncoding])
	if encoding > EncodingRecordBlock {
		return headerFault("encoding", uint64(encoding), uint64(EncodingRecordBlock))
	}
	if b.Messages() > b.MessageCount() {
		return headerFault("messages in a block", uint64(b.Messages()), uint64(b.MessageCount()))
	}
	if reserved := le.Uint16(b[offEncoding+2:]); reserved != 0 {
		return headerFault("reserved bytes are not zero", uint64(reserved), 0)
	}
	if encoding == EncodingRecordBlock {
		return b.validateRecordBlock()
	}
	return nil
}
