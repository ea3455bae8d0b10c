package compression

import (
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// Expander decompresses whole batches for a reader of many, and reuses its buffers. The zero value is ready for use.
type Expander struct{ plain, out []byte }

// Expand returns all messages of a batch that has passed ValidateStored, as the concatenated batches of a poll. They
// are valid until the next call.
func (e *Expander) Expand(b batch.Batch) (batches []byte, err error) {
	if !b.IsCompressed() {
		return b, nil
	}
	if e.plain, err = decompress(e.plain[:0], b); err != nil {
		return nil, err
	}
	if b.IsBlock() {
		e.out, _, err = appendBlock(e.out[:0], b, bodyOf(b, e.plain), BlockSelection{Count: math.MaxUint32, Bytes: math.MaxInt})
	} else {
		e.out, _, err = appendSelected(e.out[:0], b, bodyOf(b, e.plain), Selection{To: b.MessageCount(), Bytes: math.MaxInt})
	}
	return e.out, err
}

// NewestTime returns the highest ProducerTime in a batch that has passed ValidateStored, or math.MinInt64 if it has no message.
func (e *Expander) NewestTime(b batch.Batch) (ms int64, err error) {
	batches, err := e.Expand(b)
	if err != nil {
		return 0, err
	}
	var r record.Record
	ms = math.MinInt64
	for b := range batch.All(batches) {
		for it := b.Frames(); it.Next(); {
			at, _ := ProducerTime(b, it.Frame(), &r)
			ms = max(ms, at)
		}
	}
	return ms, nil
}

// ProducerTime returns the time that its producer has given a decompressed message, or else that of the server, as ms and the µs
// after them. It overwrites scratch.
func ProducerTime(header batch.Batch, f batch.Frame, scratch *record.Record) (ms int64, micros uint64) {
	if scratch.Read(f.UserHeaders()); scratch.Timed {
		return scratch.Time, 0
	}
	µs := header.OriginTimestamp() + uint64(f.TimestampDelta())
	if µs == 0 {
		µs = header.BaseTimestamp()
	}
	return int64(µs / 1000), µs % 1000
}
