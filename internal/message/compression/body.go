package compression

import (
	"errors"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// body is the decompressed body of a batch from some message on.
type body struct {
	bytes []byte
	from  uint64 // no message of the batch at or after this offset precedes bytes
	cut   bool   // bytes end before the batch does, possibly within a message

	index uint32        // of the first message, unless the batch is a block
	block blockPosition // before the first message, if it is one
}

// errCut means that a read needs more than a body has that was cut.
var errCut = errors.New("the read continues beyond the cached bytes")

func bodyOf(b batch.Batch, plain []byte) body {
	return body{bytes: plain, from: b.BaseOffset(), block: blockPosition{next: b.BaseOffset()}}
}

func (y *body) blockReader(b batch.Batch) blockReader {
	r := newBlockReader(b, y.bytes)
	r.blockPosition = y.block
	return r
}

// skipTo drops the messages before an offset from a whole body that has been read without an error up to there.
func (y *body) skipTo(b batch.Batch, offset uint64) {
	switch c, _ := b.Compressed(); c.Encoding {
	case batch.EncodingBlock, batch.EncodingRecordBlock:
		for r := y.blockReader(b); r.scan() && r.offset() < offset; {
			y.block, y.bytes = r.blockPosition, r.rest
		}
	case batch.EncodingFrames:
		for it := batch.FramesIn(y.bytes); y.from+uint64(y.index) < offset && it.Next(); y.index++ {
			y.bytes = y.bytes[len(it.Frame()):]
		}
	default:
		all := record.NewScanner(y.bytes, 0)
		y.index = uint32(offset - y.from)
		all.Skip(y.index)
		y.bytes = y.bytes[len(y.bytes)-all.Remaining():]
	}
	y.from = offset
}

// clone returns a copy of at most limit bytes.
func (y body) clone(limit int) body {
	y.bytes, y.cut = slices.Clone(y.bytes[:min(len(y.bytes), limit)]), len(y.bytes) > limit
	return y
}
