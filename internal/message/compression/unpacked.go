package compression

import (
	"cmp"
	"fmt"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/sys/buffer"
)

// Unpacked is a stored batch whose body is decompressed. Its messages are read where they are, so unlike an Expander it needs no
// second copy of them. It refers to the batch only if that needed no decompression.
type Unpacked struct {
	batchFields
	partition         uint64
	offsets, messages uint32
	described         batch.Compressed
	plain             []byte
	block             blockReader // at the start, if it is one
}

// UnpackedSize returns the capacity that Unpack needs for a batch, which may be 0.
func UnpackedSize(b batch.Batch) int {
	if !b.IsCompressed() || isPlain(b) {
		return 0
	}
	c, _ := b.Compressed()
	return int(c.PlainSize) + zstdSlack
}

// isPlain reports whether a batch in the format of compressed ones has no codec.
func isPlain(b batch.Batch) bool {
	c, body := b.Compressed()
	return Codec(c.Codec) == None && c.Encoding != batch.EncodingFrames && len(body) == int(c.PlainSize)
}

// Unpack decompresses a batch that has passed ValidateStored into space.
func Unpack(b batch.Batch, space []byte) (u Unpacked, err error) {
	u = Unpacked{batchFields: fieldsOf(b), partition: b.PartitionID(), offsets: b.MessageCount(), messages: b.Messages()}
	if !b.IsCompressed() {
		u.described.Encoding, u.plain = batch.EncodingFrames, b[batch.HeaderSize:]
		return u, nil
	}
	u.described, u.plain = b.Compressed()
	if !isPlain(b) {
		u.plain, err = decompress(space[:0], b)
	}
	if b.IsBlock() {
		u.block = newBlockReader(b, u.plain)
		u.block.table = slices.Clone(u.block.table)
	}
	return u, err
}

// HasRecords reports whether a stored batch keeps its messages as Kafka's records.
func HasRecords(b batch.Batch) bool {
	if !b.IsCompressed() {
		return false
	}
	c, _ := b.Compressed()
	return c.Encoding.HasRecords()
}

// Message is a message of an Unpacked batch, as a poll would return it.
type Message struct {
	batchFields
	id                          [16]byte
	offsetDelta, timestampDelta uint32
	Payload, UserHeaders        []byte
}

// Offset returns the offset of the message.
func (m *Message) Offset() uint64 { return m.base + uint64(m.offsetDelta) }

func (m *Message) read(f batch.Frame) {
	m.id, m.offsetDelta, m.timestampDelta, m.Payload, m.UserHeaders = f.ID(), f.OffsetDelta(), f.TimestampDelta(), f.Payload(), f.UserHeaders()
}

// Each calls visit with each message, which is valid during that call, and its index. It ends at the first error, and may find
// the batch malformed after some calls.
func (u *Unpacked) Each(visit func(m *Message, index uint32) error) (err error) {
	if u.described.Encoding.HasRecords() {
		return u.eachConverted(visit)
	}
	m, next := &Message{batchFields: u.batchFields}, u.cursor()
	for i := uint32(0); i < u.messages && err == nil; i++ {
		if !next(m) {
			return u.malformed()
		}
		err = visit(m, i)
	}
	if err == nil && next(m) {
		return u.tooLong()
	}
	return err
}

func (u *Unpacked) malformed() error {
	return fmt.Errorf("the batch at offset %d: %w", u.base, errMalformed)
}

func (u *Unpacked) tooLong() error {
	return fmt.Errorf("the batch at offset %d has more than its %d messages", u.base, u.messages)
}

// cursor returns a function that reads the next message, and reports whether there is a valid one.
func (u *Unpacked) cursor() func(*Message) bool {
	if u.described.Encoding == batch.EncodingBlock {
		r := u.block
		return func(m *Message) bool {
			if !r.scan() {
				return false
			}
			payload := len(r.data) - int(r.headers)
			*m = Message{r.batchFields, r.id, r.offsetDelta, r.timestampDelta, r.data[:payload], r.data[payload:]}
			return true
		}
	}
	it := batch.FramesIn(u.plain)
	return func(m *Message) bool {
		if !it.Next() {
			return false
		}
		m.read(it.Frame())
		return true
	}
}

// storedRecord is a record of a batch that HasRecords.
type storedRecord struct {
	record.Sparse
	offset uint64
	// These describe the batch that its producer has sent. left counts the record, and those that still follow it there.
	batchFields
	converter record.Converter
	left      uint32
}

// eachRecord calls visit with each record and its index. visit returns false if the record is malformed.
func (u *Unpacked) eachRecord(visit func(r *storedRecord, index uint32) bool) error {
	r := &storedRecord{batchFields: u.batchFields, converter: converterOf(&u.described, int64(u.origin/1000))}
	block, rest := u.block, u.plain
	for i := range u.messages {
		ok := false
		if block.hasRecords() {
			ok = block.scan()
			*r, rest = storedRecord{block.record, block.offset(), block.batchFields, block.converter, block.left + 1}, block.rest
		} else {
			rest, ok = r.Cut(rest, u.described.BaseTime)
			r.offset, r.left, ok = u.base+uint64(i), u.messages-i, ok && r.OffsetDelta == int64(i)
		}
		if !ok || r.left > u.messages-i || !visit(r, i) {
			return u.malformed()
		}
	}
	if len(rest) > 0 || block.tableAt < len(block.table) {
		return u.tooLong()
	}
	return nil
}

// eachParsed is eachRecord for a visitor that needs the key and the value, and may fail.
func (u *Unpacked) eachParsed(visit func(r *storedRecord, e *record.Encoded, index uint32) error) (failure error) {
	var e record.Encoded
	err := u.eachRecord(func(r *storedRecord, index uint32) bool {
		e = r.Parse(uint32(r.offset - r.base))
		if !e.Malformed() {
			failure = visit(r, &e, index)
		}
		return failure == nil && !e.Malformed()
	})
	return cmp.Or(failure, err)
}

// eachConverted converts each record without its value, which may be most of the batch.
func (u *Unpacked) eachConverted(visit func(m *Message, index uint32) error) error {
	var m Message
	var frame []byte
	return u.eachParsed(func(r *storedRecord, e *record.Encoded, index uint32) error {
		value := e.Value
		e.Value = value[:0] // It stays nil in a tombstone.
		if e.Size-len(value) >= buffer.LargeSize {
			measured := *e
			frame = buffer.Grow(frame[:0], batch.HeaderSize+measured.MeasureHeaders())
		}
		frame = r.converter.AppendFrame(frame[:0], e)
		if e.Malformed() {
			return u.malformed()
		}
		m.read(frame)
		m.batchFields, m.Payload = r.batchFields, value
		return visit(&m, index)
	})
}

// Keyed is what compaction needs to know of a message.
type Keyed struct {
	Offset      uint64
	Key         []byte // nil if it has none
	IsTombstone bool
}

// EachKey is Each for a visitor that needs no more, and so converts no record.
func (u *Unpacked) EachKey(visit func(m Keyed, index uint32) error) error {
	if u.described.Encoding.HasRecords() {
		return u.eachParsed(func(r *storedRecord, e *record.Encoded, index uint32) error {
			return visit(Keyed{r.offset, e.Key, e.Value == nil}, index)
		})
	}
	var r record.Record
	return u.Each(func(m *Message, index uint32) error {
		r.Read(m.UserHeaders)
		return visit(Keyed{m.Offset(), r.Key, r.Null && len(m.Payload) == 0}, index)
	})
}
