package records

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo/internal/batch"
	"galgo/internal/codec"
	"galgo/internal/record"
)

// The range of timestamps, in ms, that a stored message can hold. An origin time of 0 means that the producer set none.
const (
	timeMin = 1
	timeMax = 253402300799999 // the end of the year 9999
	spanMax = math.MaxUint32 / 1000
)

// Decoder converts produced records to a batch in two steps, Measure and Build, so that the caller
// can wait for memory in between. It is reusable.
type Decoder struct {
	from           Produced // its records are decompressed
	size           int
	oldest, newest int64 // ms: the range of timestamps that this batch's frames store
	plain, scratch []byte
}

// Measure validates all records and returns the size of the batch that Build will allocate, at most
// limit.
func (d *Decoder) Measure(p Produced, limit int) (size int, err error) {
	if p.Codec != None {
		d.plain, err = p.Codec.decompress(d.plain[:0], p.records, limit)
		if err != nil {
			return 0, err
		}
		p.records = d.plain
	}
	d.from, d.size, d.oldest, d.newest = p, batch.HeaderSize, timeMax, 0
	all, earliest, latest := cursor{rest: p.records}, int64(math.MaxInt64), int64(math.MinInt64)
	for i := int32(0); i < p.Count && d.size <= limit; i++ {
		r := all.record(p.baseTime, i)
		if err := d.measureRecord(&r, i); err != nil {
			return 0, err
		}
		earliest, latest = min(earliest, r.time), max(latest, r.time)
	}
	d.oldest = max(d.oldest, d.newest-spanMax)
	if earliest < d.oldest || latest > d.newest {
		d.size += int(p.Count) * record.TimeSize
	}
	switch {
	case d.size > limit:
		return 0, tooLarge(limit)
	case len(all.rest) > 0:
		return 0, invalid("%d bytes follow its last record", len(all.rest))
	}
	return d.size, nil
}

func tooLarge(limit int) error {
	return fmt.Errorf("%w: without compression it takes more than %d bytes; send less at a time, or raise message_bus.max_message_size", ErrTooLarge, limit)
}

// headersMax limits the stored size of key and headers. It leaves space for a timestamp header.
const headersMax = codec.UserHeadersMax - record.TimeSize

func (d *Decoder) measureRecord(r *produced, index int32) error {
	size := len(r.key) + len(r.headers.rest) // a lower bound of the stored size
	if size <= headersMax {
		d.scratch = r.appendHeaders(d.scratch[:0], false)
		size = len(d.scratch)
	}
	switch {
	case r.headers.bad:
		return invalid("record %d is malformed, or has a wrong offset delta", index)
	case size > headersMax:
		return fmt.Errorf("%w: key and headers of record %d take more than %d bytes; move some into the value", ErrTooLarge, index, headersMax)
	case r.time >= timeMin && r.time <= timeMax:
		d.oldest, d.newest = min(d.oldest, r.time), max(d.newest, r.time)
	}
	d.size += batch.FrameHeaderSize + len(r.value) + size
	return d.from.Bounds.check(r, index, d.from.Codec)
}

// Build returns the measured records as a newly allocated batch. Message ids are derived from seed
// and the record's position. now, in ms, is the origin time if no record has a timestamp.
func (d *Decoder) Build(seed uint64, now int64) batch.Batch {
	if d.newest == 0 {
		d.oldest, d.newest = now, now
	}
	id := [16]byte{atIDCodec: byte(d.from.Codec)}
	copy(id[atIDMark:], idMark)
	binary.LittleEndian.PutUint64(id[8:], seed)
	b, all := make([]byte, batch.HeaderSize, d.size), cursor{rest: d.from.records}
	for i := range d.from.Count {
		r, start := all.record(d.from.baseTime, i), len(b)
		held := min(max(r.time, d.oldest), d.newest)
		b = append(b[:start+batch.FrameHeaderSize], r.value...)
		payloadEnd := len(b)
		b = r.appendHeaders(b, held != r.time)
		binary.LittleEndian.PutUint32(id[:], uint32(i)+1)
		batch.Frame(b[start:]).WriteHeader(id, uint32(i), uint32(held-d.oldest)*1000, uint32(len(b)-payloadEnd))
	}
	batch.Batch(b).WriteHeader(uint64(d.oldest)*1000, uint32(d.from.Count))
	return b
}

// keepMax bounds the buffer that a Decoder keeps for its next use.
const keepMax = 4 << 20

// Reset drops the references to the records.
func (d *Decoder) Reset() {
	d.from = (Produced{})
	if cap(d.plain) > keepMax {
		d.plain = nil
	}
}

// produced is a record whose headers are not parsed yet. headers.bad is set if any part of the
// record is malformed.
type produced struct {
	size       int
	time       int64
	key, value []byte
	headers    cursor
}

func (r *produced) appendHeaders(b []byte, timed bool) []byte {
	w, c := record.Writer{Bytes: b}, &r.headers
	n := c.number()
	for ; n > 0 && !c.bad; n-- {
		name := c.bytes()
		c.bad = c.bad || name == nil
		w.Header(name, c.bytes())
	}
	c.bad = c.bad || n < 0 || len(c.rest) > 0
	if r.value == nil {
		w.Null()
	}
	if timed {
		w.Time(r.time)
	}
	w.Key(r.key)
	return w.Bytes
}

// cursor reads the fields of records. Once bad is set, its results are meaningless.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) record(baseTime int64, index int32) produced {
	body := c.bytes()
	if len(body) == 0 {
		return produced{headers: cursor{bad: true}}
	}
	in := cursor{rest: body[1:]} // skips the record's attributes, which are unused
	r := produced{size: len(body), time: baseTime + in.number()}
	if in.number() != int64(index) {
		in.bad = true
	}
	r.key, r.value = in.bytes(), in.bytes()
	r.headers = in
	return r
}

func (c *cursor) number() int64 {
	v, n := binary.Varint(c.rest)
	if n <= 0 {
		c.bad = true
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

// bytes returns nil for null.
func (c *cursor) bytes() (b []byte) {
	switch n := c.number(); {
	case n < -1 || n > int64(len(c.rest)):
		c.bad = true
	case n >= 0:
		b, c.rest = c.rest[:n], c.rest[n:]
	}
	return b
}
