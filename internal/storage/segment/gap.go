package segment

import (
	"math"

	"galgo/internal/message/batch"
)

// GapBlocks returns the number of blocks that cover a gap of some offsets.
func GapBlocks(offsets uint64) uint64 { return (offsets + math.MaxUint32 - 1) / math.MaxUint32 }

// AppendGap skips the offsets up to a batch, which the caller appends next. Blocks without messages cover them, so segments
// stay consecutive. These take the GapBlocks timestamps before that of the batch, which must all be after Time.
//
// The gap gets a segment of its own, which is as old as the batch. If it expired with the older messages, a consumer that
// has read all of those would be below the first offset, and Kafka's clients would move it to the end.
func (im Importer) AppendGap(before batch.Batch) {
	im.sealActive()
	for left := GapBlocks(before.BaseOffset() - im.next); left > 0; left-- {
		offsets := min(before.BaseOffset()-im.next, math.MaxUint32)
		im.Append(Batch{Body: batch.NewGap(before.PartitionID(), im.next, uint32(offsets), before.BaseTimestamp()-left)})
	}
	im.sealActive()
}

// IsGap reports whether AppendGap has made the segment: it has no messages although no rewrite has produced it. The markers
// of a mirror have none either, but take more blocks than their offsets need.
func (s Info) IsGap() bool {
	return s.Edition == 0 && s.Messages() == 0 && s.Size <= GapBlocks(s.Removed)*batch.CompressedHeaderSize
}

func (im Importer) sealActive() {
	if s := im.segments.active(); s != nil {
		im.Seal(s.base)
	}
}

// isGap reports whether AppendGap has made the batch. No operation has its bytes.
func (r *tailRun) isGap() bool { return r.op == 0 && r.opSize > 0 }
