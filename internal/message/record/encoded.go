package record

import (
	"encoding/binary"
	"math"

	"galgo/internal/message/batch"
)

// Encoded is a record in the encoding of Kafka's record batches, whose headers are not parsed yet.
type Encoded struct {
	Size       int   // without its length prefix
	Time       int64 // ms
	Key, Value []byte
	Attributes uint8 // unused, and not stored in a frame
	index      uint32
	headers    cursor
}

// Malformed reports whether the record is invalid, or has an offset delta other than its index. The
// headers count only after AppendHeaders or MeasureHeaders.
func (r *Encoded) Malformed() bool { return r.headers.bad }

// AppendHeaders appends the user headers of the message that the record becomes. timed adds the record's
// timestamp. It consumes the record's headers, so only one call of it or of MeasureHeaders is allowed.
func (r *Encoded) AppendHeaders(b []byte, timed bool) []byte {
	w := Writer{Bytes: b}
	r.writeHeaders(&w, timed)
	return w.Bytes
}

// MeasureHeaders returns how many bytes AppendHeaders would append without a timestamp. It needs no
// memory for them, which matters because empty headers grow to some 30 times their size.
func (r *Encoded) MeasureHeaders() int {
	if h := r.headers.rest; len(h) == 1 && h[0] == 0 && r.Value != nil && fits(r.Key) { // the usual record
		r.headers.rest = nil
		return entryOverhead + len(nameKey) + len(r.Key)
	}
	w := Writer{measuring: true}
	r.writeHeaders(&w, false)
	return w.size
}

func (r *Encoded) writeHeaders(w *Writer, timed bool) {
	c := &r.headers
	n := c.int32()
	for ; n > 0 && !c.bad; n-- {
		name := c.bytes()
		c.bad = c.bad || name == nil
		w.Header(name, c.bytes())
	}
	c.bad = c.bad || n < 0 || len(c.rest) > 0
	if r.Value == nil {
		w.Null()
	}
	if timed {
		w.Time(r.Time)
	}
	w.Key(r.Key)
}

// Scanner reads the records of one batch.
type Scanner struct {
	records  []byte
	at       int // becomes invalid at the first record whose length is wrong
	baseTime int64
	index    uint32
}

// NewScanner returns a scanner at the first of the uncompressed records.
func NewScanner(records []byte, baseTime int64) Scanner {
	return NewScannerAt(0, records, baseTime)
}

// NewScannerAt is NewScanner for the records of a batch from an index on.
func NewScannerAt(index uint32, records []byte, baseTime int64) Scanner {
	return Scanner{records: records, baseTime: baseTime, index: index}
}

// Next returns the next record. After the last one, it returns a malformed record.
//
// It runs for every record that a Kafka client sends, so its helpers must stay small enough for the compiler to inline.
func (s *Scanner) Next() (r Encoded) {
	r.index = s.index
	s.index++
	size, at := varintAt(s.records, s.at)
	body, end := bytesAt(s.records, at, size)
	s.at = end
	if len(body) == 0 {
		r.headers.bad = true
		return r
	}
	timeDelta, at := varintAt(body, 1)
	if at == invalid {
		timeDelta, at = longVarintAt(body, 1)
	}
	offsetDelta, at := varintAt(body, at)
	size, at = varintAt(body, at)
	r.Key, at = bytesAt(body, at, size)
	size, at = varintAt(body, at)
	r.Value, at = bytesAt(body, at, size)
	r.Size, r.Attributes, r.Time = len(body), body[0], s.baseTime+timeDelta
	if at == invalid || offsetDelta != int64(r.index) {
		r.headers.bad = true
		return r
	}
	r.headers.rest = body[at:]
	return r
}

// Skip passes over n records.
func (s *Scanner) Skip(n uint32) {
	for ; n > 0 && s.at != invalid; n-- {
		size, at := varintAt(s.records, s.at)
		_, s.at = bytesAt(s.records, at, size)
		s.index++
	}
}

// Remaining returns the number of bytes that are not read yet. After an invalid length there are none.
func (s *Scanner) Remaining() int { return max(len(s.records)-s.at, 0) }

// The id of a message that was a record consists of its 1-based position in the batch (u32), idMark,
// the codec of the batch (u8), and 8 random bytes.
const (
	idMark    = "kfk"
	atIDMark  = 4
	atIDCodec = 7
	atIDSeed  = 8
)

// CodecInID returns the codec of the batch in which a message arrived as a record. It is 0, no
// compression, for other messages.
func CodecInID(id [16]byte) uint8 {
	if string(id[atIDMark:atIDCodec]) != idMark {
		return 0
	}
	return id[atIDCodec]
}

// IsGeneratedID reports whether a Converter has made the id, for a record of Kafka's. It checks enough bits that a random id is not
// taken for one.
func IsGeneratedID(id [16]byte) bool {
	const recordsMax, codecsMax = 1 << 18, 8
	return string(id[atIDMark:atIDCodec]) == idMark && le.Uint32(id[:]) <= recordsMax && id[atIDCodec] < codecsMax
}

// Converter turns the records of one batch into frames. Compressed batches are converted whenever they
// are read, and each read must return the same messages. Its output is therefore part of the stored format.
type Converter struct {
	Seed  uint64
	Codec uint8
	// Frames hold the timestamps from Oldest to Newest, in ms. Any other goes into a header.
	Oldest, Newest int64
}

// AppendFrame appends the frame for a record.
func (c *Converter) AppendFrame(b []byte, r *Encoded) []byte {
	id := [16]byte{atIDCodec: c.Codec}
	le.PutUint32(id[:], r.index+1)
	copy(id[atIDMark:], idMark)
	le.PutUint64(id[atIDSeed:], c.Seed)
	start, held := len(b), min(max(r.Time, c.Oldest), c.Newest)
	b = append(append(b, make([]byte, batch.FrameHeaderSize)...), r.Value...)
	payloadEnd := len(b)
	b = r.AppendHeaders(b, held != r.Time)
	batch.Frame(b[start:]).WriteHeader(id, r.index, uint32(held-c.Oldest)*1000, uint32(len(b)-payloadEnd))
	return b
}

// FrameSize returns how many bytes AppendFrame would append. Like that, it consumes the record's headers.
func (c *Converter) FrameSize(r *Encoded) int {
	size := batch.FrameHeaderSize + len(r.Value) + r.MeasureHeaders()
	if r.Time < c.Oldest || r.Time > c.Newest {
		return size + TimeSize
	}
	return size
}

// invalid is the position after a field that cannot be read. A read from there returns it again, so a series of reads needs
// only one check at its end.
const invalid = math.MaxInt

// varintAt returns a number of 32 bits, and the position after it. It refuses one that is padded to more than five bytes, as
// Kafka does. Consumers may get the records unchanged, and Java's fail on it.
func varintAt(b []byte, at int) (v int64, next int) {
	var u uint64
	for shift := uint(0); uint(at) < uint(len(b)) && shift < 7*binary.MaxVarintLen32; shift += 7 {
		c := b[at]
		u |= uint64(c&0x7f) << shift
		at++
		if c < 0x80 {
			return int64(u>>1) ^ -int64(u&1), at
		}
	}
	return 0, invalid
}

// longVarintAt is varintAt for 64 bits. The position must be valid.
func longVarintAt(b []byte, at int) (v int64, next int) {
	v, n := binary.Varint(b[at:])
	if n <= 0 {
		return 0, invalid
	}
	return v, at + n
}

// bytesAt returns the bytes of a field, and the position after them. The size -1 means null, for which it returns nil.
func bytesAt(b []byte, at int, size int64) (_ []byte, next int) {
	switch {
	case size < -1 || size > int64(len(b)-at):
		return nil, invalid
	case size < 0:
		return nil, at
	}
	return b[at : at+int(size)], at + int(size)
}

// cursor reads the headers of a record. Once bad is set, its results are meaningless.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) moveTo(at int) {
	if at == invalid {
		c.bad = true
	} else {
		c.rest = c.rest[at:]
	}
}

func (c *cursor) int32() int64 {
	v, at := varintAt(c.rest, 0)
	c.moveTo(at)
	return v
}

// bytes returns nil for null.
func (c *cursor) bytes() []byte {
	size, at := varintAt(c.rest, 0)
	b, at := bytesAt(c.rest, at, size)
	c.moveTo(at)
	return b
}
