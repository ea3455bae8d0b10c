package metadata

import (
	"math"

	"galgo/internal/metadata/schema"
)

// The offsets of a partition begin at 0 again after a purge, and when the partition is removed and added. Kafka's
// clients do not expect that, and many keep nothing but an offset. So from level 3 on each new beginning has the next
// offset epoch, and Kafka's clients see the offsets of each epoch in a range of its own, above all earlier ones.
const (
	// epochOffsets is the distance between the ranges. It is decimal, so that people can read galgo's offset in Kafka's.
	epochOffsets = 1_000_000_000_000
	// epochsMax keeps Kafka's offsets below 2⁶³. The epoch after it has the first range again.
	epochsMax = 9_000_000
)

func baseOfEpoch(epoch uint32) uint64 { return uint64(epoch%epochsMax) * epochOffsets }

// EpochBase is what Kafka's clients see in place of offset 0.
func (p *Partition) EpochBase() uint64 { return baseOfEpoch(p.OffsetEpoch) }

// EpochBaseAt is EpochBase as it was in an earlier generation. It reports false if the base has not moved since.
func (p *Partition) EpochBaseAt(generation uint64) (uint64, bool) {
	if generation >= p.PurgeGeneration || p.PurgeGeneration-generation > uint64(p.OffsetEpoch) {
		return 0, false
	}
	return baseOfEpoch(p.OffsetEpoch - uint32(p.PurgeGeneration-generation)), true
}

// MonotonicOffset is a commit as Kafka's clients see it. They may commit negative numbers, which are no offsets.
func (p *Partition) MonotonicOffset(next int64) int64 {
	if next < 0 {
		return next
	}
	base := int64(p.EpochBase())
	return min(next, math.MaxInt64-base) + base
}

// FromMonotonicOffset is the reverse of CommittedOffset. A commit of an earlier epoch has read nothing of this one.
func (p *Partition) FromMonotonicOffset(next int64) int64 {
	if next < 0 {
		return next
	}
	return max(next-int64(p.EpochBase()), 0)
}

// nextEpoch is the offset epoch of the log that replaces this partition's log.
func (p *Partition) nextEpoch(level schema.Level) uint32 {
	if level < schema.Level3 {
		return 0
	}
	return p.OffsetEpoch + 1
}

// appendEpoch appends an offset epoch to a snapshot. Snapshots below Level3 have none.
func appendEpoch(level schema.Level, b []byte, epoch uint32) []byte {
	if level < schema.Level3 {
		return b
	}
	return le.AppendUint32(b, epoch)
}

func (r *reader) epoch(level schema.Level) uint32 {
	if level < schema.Level3 {
		return 0
	}
	return r.u32()
}
