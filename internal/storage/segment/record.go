package segment

import (
	"fmt"

	"galgo/internal/message/batch"
)

// recordHead holds the fields of a batch header that the store needs.
type recordHead struct {
	partition uint64
	base      uint64
	time      uint64 // µs
	length    uint64 // bytes, of header and frames
	count     uint32
}

func (r *recordHead) end() uint64 { return r.base + uint64(r.count) }

// peekRecord decodes the header of a record. It checks only that b is long enough.
func peekRecord(b []byte) (recordHead, error) {
	if len(b) < batch.HeaderSize {
		return recordHead{}, fmt.Errorf("segment: a record of %d bytes is shorter than a batch header of %d", len(b), batch.HeaderSize)
	}
	batch := batch.Batch(b)
	return recordHead{
		partition: batch.PartitionID(),
		base:      batch.BaseOffset(),
		time:      batch.BaseTimestamp(),
		length:    batch.Length(),
		count:     batch.MessageCount(),
	}, nil
}
