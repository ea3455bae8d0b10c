package metadata

import (
	"math"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A partition's offsets restart at 0 after a purge, and when the partition is deleted and added
// again. Kafka clients expect offsets to be monotonic, and many store nothing but an offset. So
// from Level3 on each restart increments the partition's offset epoch, and Kafka clients see the
// offsets of each epoch in a separate range, above all earlier ones.
const (
	// epochOffsets is the distance between the ranges. It is a power of ten, so that the stored
	// offset is readable in the monotonic one.
	epochOffsets = 1_000_000_000_000
	// epochsMax keeps monotonic offsets below 2⁶³. Later epochs wrap around to the first range.
	epochsMax = 9_000_000
)

func baseOfEpoch(epoch uint32) uint64 { return uint64(epoch%epochsMax) * epochOffsets }

// EpochBase is the monotonic offset that corresponds to offset 0.
func (p *Partition) EpochBase() uint64 { return baseOfEpoch(p.OffsetEpoch) }

// InEpoch reports whether a monotonic offset is in the range of the partition's current epoch.
func (p *Partition) InEpoch(offset uint64) bool { return offset-offset%epochOffsets == p.EpochBase() }

// InOneOffsetEpoch reports whether no purge lies between two monotonic offsets.
func InOneOffsetEpoch(a, b uint64) bool { return a/epochOffsets == b/epochOffsets }

// EpochBaseAt returns the EpochBase of an earlier purge generation. It returns false if the base
// has not moved since.
func (p *Partition) EpochBaseAt(generation uint64) (uint64, bool) {
	if generation >= p.PurgeGeneration || p.PurgeGeneration-generation > uint64(p.OffsetEpoch) {
		return 0, false
	}
	return baseOfEpoch(p.OffsetEpoch - uint32(p.PurgeGeneration-generation)), true
}

// MonotonicOffset converts a committed offset to the monotonic range. Clients may commit negative
// numbers, which are left unchanged.
func (p *Partition) MonotonicOffset(next int64) int64 {
	if next < 0 {
		return next
	}
	base := int64(p.EpochBase())
	return min(next, math.MaxInt64-base) + base
}

// FromMonotonicOffset is the inverse of MonotonicOffset. An offset from an earlier epoch becomes 0.
func (p *Partition) FromMonotonicOffset(next int64) int64 {
	if next < 0 {
		return next
	}
	return max(next-int64(p.EpochBase()), 0)
}

// nextEpoch is the offset epoch of the log that replaces this partition's log.
func (p *Partition) nextEpoch(level schema.Level) uint32 {
	if !level.Has(schema.OffsetEpochs) {
		return 0
	}
	return p.OffsetEpoch + 1
}

// Nothing that survives a restore or a recovery says how many epochs the lost history has used, so that is estimated. The
// estimate is modest, because JavaScript cannot represent the offsets beyond epoch 9,007.
const (
	// epochsPerLoss is added for each restore and recovery of the cluster, so that a second one passes the epochs of the first.
	epochsPerLoss = 16
	lossesMax     = 64
	// One more epoch is added for each hour of the lost history.
	microsPerHour = 3600_000_000
	lostHoursMax  = 1000
)

// passLostEpochs raises the offset epoch of a topic above those that it may have used between two times, in µs.
// The partitions keep their epochs, and so their messages keep their offsets.
func (t *Topic) passLostEpochs(s *state, since, until uint64) {
	if !s.level.Has(schema.Gaps) {
		return
	}
	losses, hours := s.restore.last.Number+s.applied/counterJump, (until-min(since, until))/microsPerHour
	lost := epochsPerLoss*min(losses, lossesMax) + min(hours, lostHoursMax)
	t.OffsetEpoch, t.LostEpochs = s.catalog.highestEpoch(t)+uint32(lost)+1, true
}

// highestEpoch returns the highest offset epoch of a topic and its partitions.
func (c *catalog) highestEpoch(t *Topic) uint32 {
	highest := t.OffsetEpoch
	for p := range c.Partitions(t) {
		highest = max(highest, p.OffsetEpoch)
	}
	return highest
}

// epochsToSkip returns how many epochs after that of a partition may belong to a lost history.
func (t *Topic) epochsToSkip(p *Partition) uint32 {
	if !t.LostEpochs || t.OffsetEpoch <= p.OffsetEpoch {
		return 0
	}
	return t.OffsetEpoch - p.OffsetEpoch - 1
}

// appendEpoch appends an offset epoch to a snapshot. Snapshots below Level3 have none.
func appendEpoch(level schema.Level, b []byte, epoch uint32) []byte {
	if !level.Has(schema.OffsetEpochs) {
		return b
	}
	return le.AppendUint32(b, epoch)
}

func readEpoch(r *stored.Reader, level schema.Level) uint32 {
	if !level.Has(schema.OffsetEpochs) {
		return 0
	}
	return r.Uint32()
}
