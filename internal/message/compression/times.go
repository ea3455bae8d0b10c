package compression

import (
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/sys/buffer"
)

// These stand in the place of the newest ProducerTime of some messages, in ms.
const (
	NoTime  = math.MinInt64 // there is no message
	AnyTime = math.MaxInt64 // their times are not known
)

// ProducerTime returns the time that its producer has given a decompressed message, or else that of the server, as ms and the µs
// after them. It overwrites scratch.
func ProducerTime(header batch.Batch, f batch.Frame, scratch *record.Record) (ms int64, micros uint64) {
	if record.MayHaveTime(f.UserHeaders()) {
		scratch.Read(f.UserHeaders())
		if scratch.Timed {
			return scratch.Time, 0
		}
	}
	µs := header.OriginTimestamp() + uint64(f.TimestampDelta())
	if µs == 0 {
		µs = header.BaseTimestamp()
	}
	return int64(µs / 1000), µs % 1000
}

// NewestTime returns the highest ProducerTime in a stored batch, without decompressing it. That is AnyTime if the batch does not say.
func NewestTime(b batch.Batch) int64 {
	if !b.IsCompressed() {
		return newestOfFrames(b)
	}
	c, _ := b.Compressed()
	switch {
	case b.Messages() == 0:
		return NoTime
	case c.Encoding.HasRecords():
		return c.MaxTime
	case c.MaxTime == 0:
		return AnyTime
	case c.Encoding == batch.EncodingFrames && b.OriginTimestamp() == 0: // MaxTime was set before the server's time was known.
		return max(c.MaxTime, int64(b.BaseTimestamp()/1000))
	}
	return c.MaxTime
}

func newestOfFrames(b batch.Batch) int64 {
	origin := b.OriginTimestamp()
	delta, longestHeaders := b.MaxTimestampDelta()
	if longestHeaders < uint32(record.TimeSize) && origin > 0 && origin <= math.MaxInt64 {
		return int64((origin + uint64(delta)) / 1000)
	}
	var scratch record.Record
	newest := int64(NoTime)
	for it := b.Frames(); it.Next(); {
		ms, _ := ProducerTime(b, it.Frame(), &scratch)
		newest = max(newest, ms)
	}
	return newest
}

// NoteNewestTime lets NewestTime know a batch that was compressed from a plain one. It changes no batch of records.
func NoteNewestTime(compressed, plain batch.Batch) {
	if compressed.IsCompressed() && !plain.IsCompressed() {
		compressed.SetMaxTime(max(newestOfFrames(plain), 1))
	}
}

// NewestTime is the function of that name, but decompresses a batch that does not say. It returns AnyTime only for one that is
// malformed, or too large for that.
func (e *Expander) NewestTime(b batch.Batch) int64 {
	newest := NewestTime(b)
	if newest != AnyTime || buffer.IsOversize(b.PolledSize()) {
		return newest
	}
	batches, err := e.Expand(b)
	if err != nil {
		return AnyTime
	}
	newest = NoTime
	for plain := range batch.All(batches) {
		newest = max(newest, newestOfFrames(plain))
	}
	return newest
}

// EachTime visits the offset and the ProducerTime of each record in a batch with batch.EncodingRecords, until visit returns false.
// Unlike Append, it converts nothing.
func (p *Pool) EachTime(b batch.Batch, group uint64, visit func(offset uint64, ms int64) bool) error {
	c, _ := b.Compressed()
	return p.withBody(b, group, b.BaseOffset(), func(y body) (inPart bool, _ error) {
		if y.cut {
			return false, errCut
		}
		all := record.NewScanner(y.bytes, c.BaseTime)
		for i := range uint64(b.MessageCount()) {
			r := all.Next()
			if r.Malformed() {
				return false, errMalformed
			}
			if !visit(b.BaseOffset()+i, r.Time) {
				break
			}
		}
		return false, nil
	})
}
