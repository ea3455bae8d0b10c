package compaction

import (
	"fmt"
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// blocks builds one block at a time, of records if all its messages came as records. At most one of its builders has messages.
type blocks struct {
	frames   compression.BlockBuilder
	records  *compression.RecordBlockBuilder // nil below the level for them
	expander compression.Expander
}

func newBlocks(cfg *Config) (k blocks) {
	k.frames.NotesTime = cfg.Formats.Times
	if cfg.Formats.RecordBlocks {
		k.records = compression.NewRecordBlockBuilder(cfg.Reproducible)
	}
	return k
}

func (k *blocks) hasRecords() bool { return k.records != nil && k.records.Size() > 0 }

// size returns the size of the block so far, without compression.
func (k *blocks) size() int {
	if k.hasRecords() {
		return k.records.Size()
	}
	return k.frames.Size()
}

// takesAsRecords reports whether the messages of a batch would stay records in the block.
func (k *blocks) takesAsRecords(stored batch.Batch) bool {
	return k.records != nil && k.frames.Size() == 0 && compression.HasRecords(stored)
}

// offsetsMax returns how many offsets a block may cover.
func (k *blocks) offsetsMax() uint64 {
	if k.records != nil {
		return batch.RecordBlockSpan
	}
	return math.MaxUint32
}

// addAsFrames adds the messages of any batch for whose index keep returns true. The block must have no records.
func (k *blocks) addAsFrames(stored batch.Batch, keep func(index uint32) bool) error {
	batches, err := k.expander.Expand(stored)
	messages := uint64(0)
	for b := range batch.All(batches) {
		messages += uint64(b.MessageCount())
	}
	if err == nil && messages != uint64(stored.Messages()) {
		err = fmt.Errorf("it has %d messages, want %d", messages, stored.Messages())
	}
	if err != nil {
		return undecompressed(stored, err)
	}
	index := uint32(0)
	for b := range batch.All(batches) {
		k.frames.Add(b, func(i uint32) bool { return keep(index + i) })
		index += b.MessageCount()
	}
	return nil
}

// finish returns the block that covers some offsets, and begins the next.
func (k *blocks) finish(partition, base uint64, offsets uint32, time uint64) (batch.Batch, error) {
	if k.hasRecords() {
		return k.records.Finish(partition, base, offsets, time)
	}
	return k.frames.Finish(partition, base, offsets, time)
}
