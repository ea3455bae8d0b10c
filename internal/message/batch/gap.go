package batch

// gapSeed is the Compressed.Seed of a gap. The blocks of compaction have none.
const gapSeed = 1

// NewGap returns a stamped block that covers offsets which the partition has skipped.
func NewGap(partition, base uint64, offsets uint32, time uint64) Batch {
	b := NewCompressed(Compressed{Encoding: EncodingBlock, Seed: gapSeed}, nil, 0, offsets)
	b.Stamp(partition, base, time)
	return b
}

// IsGap reports whether the batch comes from NewGap. Unlike an empty block of compaction, it has never had messages.
func (b Batch) IsGap() bool {
	if !b.IsBlock() {
		return false
	}
	c, _ := b.Compressed()
	return c.Encoding == EncodingBlock && c.Seed == gapSeed
}
