package records

import (
	"errors"
	"fmt"
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
)

// The range of timestamps, in ms, that a stored message can hold. An origin time of 0 means that the producer set none.
const (
	timeMin = 1
	timeMax = 253402300799999 // the end of the year 9999
	spanMax = math.MaxUint32 / 1000
)

// uncompressedMax is the size up to which uncompressed records are stored as they came. It is Kafka's default limit for a batch.
// Larger batches become frames, which a read can divide.
const uncompressedMax = 1 << 20

// Decoder converts produced records to a batch in two steps, Measure and Build, so that the caller
// can wait for memory in between. It is reusable.
type Decoder struct {
	from           Produced // its records are decompressed
	size           int      // of the batch as frames
	oldest, newest int64    // ms: the range of timestamps that this batch's frames store
	maxTime        int64
	stored         []byte // the records as they are stored; nil if they become frames
	unknown        bool

	plain, scratch []byte
}

// Measure validates all records and returns the size of the batch that Build will allocate. Without
// compression, the batch must not exceed limit.
func (d *Decoder) Measure(produced *Produced, limit int) (size int, err error) {
	d.from, d.stored, d.unknown = *produced, produced.records, false
	p, portable := &d.from, true
	if p.Codec != compression.None {
		p.records, portable, err = p.decompress(&d.plain, limit)
	}
	if err == nil && !d.measureUsual(limit) {
		err = d.measureRecords(limit)
	}
	if err != nil {
		return 0, err
	}
	switch {
	case d.stored == nil:
	case p.StoredCodec == compression.None:
		if d.stored = p.records; p.Frames || len(p.records) > uncompressedMax {
			d.stored = nil
		}
	case p.StoredCodec != p.Codec || !portable:
		d.scratch = p.StoredCodec.Compress(d.scratch[:0], p.records)
		d.stored = d.scratch
	}
	if size = batch.CompressedHeaderSize + len(d.stored); d.stored == nil || size > d.size { // so a stored batch never exceeds the limit
		d.stored, size = nil, d.size
	}
	return size, nil
}

// decompress returns the records, in the buffer if they have a codec. portable means that all clients can read them as they came.
func (p *Produced) decompress(buffer *[]byte, limit int) (plain []byte, portable bool, err error) {
	if p.Codec == compression.None {
		return p.records, true, nil
	}
	*buffer, portable, err = p.Codec.DecompressProduced((*buffer)[:0], p.records, limit)
	switch {
	case errors.Is(err, compression.ErrTooLarge) && p.Count == 1:
		return nil, false, recordTooLarge(0, limit)
	case errors.Is(err, compression.ErrTooLarge):
		return nil, false, tooLarge(limit)
	case err != nil:
		return nil, false, invalid("%v", err)
	}
	return *buffer, portable, nil
}

// HasUnknown reports whether the measured batch has a record that its Screen does not know.
func (d *Decoder) HasUnknown() bool { return d.unknown }

// measureUsual does what measureRecords does for a batch of usual records that is within all limits. It reports whether it did.
func (d *Decoder) measureUsual(limit int) bool {
	p, bounds := &d.from, &d.from.Bounds
	if p.Screen != nil || bounds.Size > 0 && len(p.records) > bounds.Size || p.baseTime < timeMin || p.baseTime > timeMax {
		return false
	}
	u, ok := record.ScanUsual(p.records, uint32(p.Count))
	size, earliest, latest := batch.HeaderSize+u.FramesSize, p.baseTime+u.Earliest, p.baseTime+u.Latest
	switch {
	case !ok, size > limit-record.TimeSize, earliest < max(timeMin, latest-spanMax), latest > timeMax:
		return false
	case bounds.Keyed && u.AnyKeyless, bounds.Timed && (earliest < bounds.Earliest || latest > bounds.Latest):
		return false
	}
	d.size, d.oldest, d.newest, d.maxTime = size, earliest, latest, latest
	return true
}

// measureRecords sets no limit for keys and headers beside that of the batch. Iggy's SDKs refuse to send more than
// codec.UserHeadersMax bytes of user headers, but they and all releases of galgo read any amount.
func (d *Decoder) measureRecords(limit int) error {
	p, frameMax := &d.from, limit-batch.HeaderSize-record.TimeSize
	d.size, d.oldest, d.newest, d.maxTime = batch.HeaderSize, timeMax, 0, math.MinInt64
	all, earliest := record.NewScanner(p.records, p.baseTime), int64(math.MaxInt64)
	for i := range p.Count { // also beyond the limit, because a later record may be too large by itself
		r := all.Next()
		if p.Screen != nil && !d.unknown {
			d.unknown = !p.Screen.Knows(r)
		}
		size := batch.FrameHeaderSize + len(r.Value) + r.MeasureHeaders()
		switch {
		case r.Malformed():
			return refuseRecord(ErrInvalid, i, "is malformed, or has a wrong offset delta")
		case size > frameMax:
			return recordTooLarge(i, limit)
		case r.Time >= timeMin && r.Time <= timeMax:
			d.oldest, d.newest = min(d.oldest, r.Time), max(d.newest, r.Time)
		}
		err := p.Bounds.check(&r, i, p.Codec)
		if err != nil {
			return err
		}
		if r.Attributes != 0 { // Python's clients read this byte as a varint, so they must not get it.
			d.stored = nil
		}
		d.size += size
		earliest, d.maxTime = min(earliest, r.Time), max(d.maxTime, r.Time)
	}
	d.oldest = max(d.oldest, d.newest-spanMax)
	if earliest < d.oldest || d.maxTime > d.newest {
		d.size += int(p.Count) * record.TimeSize
	}
	switch {
	case d.size > limit:
		return tooLarge(limit)
	case all.Remaining() > 0:
		return invalid("%d bytes follow its last record", all.Remaining())
	}
	return nil
}

func tooLarge(limit int) error {
	return fmt.Errorf("%w: without compression it takes more than %d bytes", ErrTooLarge, limit)
}

func recordTooLarge(index int32, limit int) error {
	return refuseRecord(ErrTooLarge, index, "alone takes more than %d bytes without compression", limit)
}

// Build appends the measured records to b as a batch, and allocates it if b is nil. Message ids are derived from seed
// and the record's position. now, in ms, is the origin time if no record has a timestamp.
func (d *Decoder) Build(b []byte, seed uint64, now int64) batch.Batch {
	if d.newest == 0 {
		d.oldest, d.newest = now, now
	}
	p, origin := &d.from, uint64(d.oldest)*1000
	if d.stored != nil {
		c := batch.Compressed{
			Encoding: batch.EncodingRecords, Codec: uint8(p.StoredCodec), PlainSize: uint32(len(p.records)), PolledSize: uint32(d.size),
			Seed: seed, BaseTime: p.baseTime, MaxTime: d.maxTime, Span: uint32(d.newest - d.oldest),
		}
		if b == nil {
			return batch.NewCompressed(c, d.stored, origin, uint32(p.Count))
		}
		return batch.AppendCompressed(b, c, d.stored, origin, uint32(p.Count))
	}
	converter := record.Converter{Seed: seed, Codec: uint8(p.Codec), Oldest: d.oldest, Newest: d.newest}
	start, all := len(b), record.NewScanner(p.records, p.baseTime)
	if cap(b) < start+d.size {
		b = append(make([]byte, 0, 2*start+d.size), b...)
	}
	b = b[:start+batch.HeaderSize]
	for range p.Count {
		r := all.Next()
		b = converter.AppendFrame(b, &r)
	}
	batch.Batch(b[start:]).WriteHeader(origin, uint32(p.Count))
	return b
}

// Reset drops the references to the records, and the buffers of a large batch.
func (d *Decoder) Reset() {
	d.from, d.stored = Produced{}, nil
	if max(cap(d.plain), cap(d.scratch)) > compression.SmallMax {
		d.plain, d.scratch = nil, nil
	}
}
