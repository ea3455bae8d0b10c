package compression

import (
	"math"

	"galgo/internal/message/batch"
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
