package record

import (
	"encoding/binary"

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
	records  cursor
	baseTime int64
	index    uint32
}

// NewScanner returns a scanner at the first of the uncompressed records.
func NewScanner(records []byte, baseTime int64) Scanner {
	return NewScannerAt(0, records, baseTime)
}

// NewScannerAt is NewScanner for the records of a batch from an index on.
func NewScannerAt(index uint32, records []byte, baseTime int64) Scanner {
	return Scanner{records: cursor{rest: records}, baseTime: baseTime, index: index}
}

// Next returns the next record. After the last one, it returns a malformed record.
func (s *Scanner) Next() Encoded {
	index, body := s.index, s.records.bytes()
	s.index++
	if len(body) == 0 || s.records.bad {
		return Encoded{headers: cursor{bad: true}}
	}
	in := cursor{rest: body[1:]}
	r := Encoded{Size: len(body), Attributes: body[0], Time: s.baseTime + in.int64(), index: index}
	if in.int32() != int64(index) {
		in.bad = true
	}
	r.Key, r.Value = in.bytes(), in.bytes()
	r.headers = in
	return r
}

// Skip passes over n records.
func (s *Scanner) Skip(n uint32) {
	for ; n > 0 && !s.records.bad; n-- {
		s.records.bytes()
		s.index++
	}
}

// Remaining returns the number of bytes that are not read yet.
func (s *Scanner) Remaining() int { return len(s.records.rest) }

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

// isGeneratedID reports whether a Converter has made the id. It checks enough bits that a random id is not taken for one.
func isGeneratedID(id [16]byte) bool {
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

// cursor reads the fields of records. Once bad is set, its results are meaningless.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) int64() int64 {
	v, n := binary.Varint(c.rest)
	if n <= 0 {
		c.bad = true
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

// int32 refuses a number that is padded to more than five bytes, as Kafka does. Consumers may get
// the records unchanged, and Java's fail on it.
func (c *cursor) int32() int64 {
	if b := c.rest; len(b) >= 2 && b[0]&b[1] < 0x80 { // Nearly all numbers have one byte or two.
		u, n := uint64(b[0]), 1
		if u >= 0x80 {
			u, n = u&0x7f|uint64(b[1])<<7, 2
		}
		c.rest = b[n:]
		return int64(u>>1) ^ -int64(u&1)
	}
	before := len(c.rest)
	v := c.int64()
	c.bad = c.bad || before-len(c.rest) > binary.MaxVarintLen32
	return v
}

// bytes returns nil for null.
func (c *cursor) bytes() (b []byte) {
	switch n := c.int32(); {
	case n < -1 || n > int64(len(c.rest)):
		c.bad = true
	case n >= 0:
		b, c.rest = c.rest[:n], c.rest[n:]
	}
	return b
}
