package compaction

import (
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
)

const (
	// blockSizeMax is the uncompressed size at which a block ends. A poll decompresses a whole block.
	blockSizeMax = 256 << 10
	// A batch of at least aloneBytes becomes a block of its own, so that no block exceeds segment.RecordMax, and in a way that takes
	// little memory. It is the last of its step.
	aloneBytes = stepBytes
)

// Run rewrites some consecutive segments as one.
type Run struct {
	marker *Marker
	inputs []input
	reader reader

	block     blocks
	blockSize int
	// The block covers the offsets from..end-1, and time is the timestamp of their last batch.
	from, end, time uint64
	partition       uint64

	records []batch.Batch // of the current step
	large   *largeBatch   // that follows them
	left    uint64        // estimate of the bytes that are still to be written
}

// largeBatch is a batch of at least aloneBytes that loses some of its messages.
type largeBatch struct {
	compression.Unpacked
	number uint32 // of its first message
}

// NextRun returns the first run at or after an offset, or nil if there is none. The marks must be complete.
//
// A run has segments that lose messages, and small ones. Without joins, a partition would collect a segment for each
// time that its active segment was sealed.
func (m *Marker) NextRun(from uint64) *Run {
	if m.work.Kind == partition.Thins { // The clean segments were read only for their keys.
		from = max(from, m.inputs[m.work.Clean].Base)
	}
	first, _ := slices.BinarySearchFunc(m.inputs, from, func(in input, from uint64) int {
		if in.Base < from {
			return -1
		}
		return 1
	})
	for left := m.inputs[first:]; len(left) > 0; left = left[1:] {
		n, size := m.joinable(left)
		if n > 1 || m.obsoleteIn(&left[0]) > 0 {
			r := &Run{marker: m, inputs: left[:n], reader: reader{generation: m.work.Generation}, from: left[0].Base, end: left[0].Base, left: size}
			r.block = newBlocks(&m.cfg)
			r.blockSize = int(min(m.work.SegmentSize/partition.SmallFraction, blockSizeMax))
			r.reader.start(r.inputs)
			return r
		}
	}
	return nil
}

func (m *Marker) obsoleteIn(in *input) uint32 { return m.obsolete.count(in.first, in.end) }

// joinable returns how many of the first segments to rewrite together, and an estimate of the result's size.
func (m *Marker) joinable(segments []input) (n int, size uint64) {
	for ; n < min(len(segments), partition.RewriteInputsMax); n++ {
		in := &segments[n]
		lost, all := uint64(m.obsoleteIn(in)), uint64(in.end-in.first)
		kept := in.Size - uint64(float64(in.Size)*float64(lost)/float64(max(all, 1)))
		if lost == 0 && in.Size >= m.work.SegmentSize/partition.SmallFraction {
			break
		}
		if n > 0 && m.work.Pins.BacklogStartsIn(in.Base, in.Last+1) { // A take cancels its run, which must not cost the segments that workers have passed.
			break
		}
		if period := m.work.JoinPeriod; n > 0 && (size+kept > m.work.SegmentSize || period > 0 && in.Time/period != segments[0].Time/period) {
			break
		}
		size += kept
	}
	return n, size
}

// Begin returns the operation that starts the run.
func (r *Run) Begin() partition.Rewrite {
	begin := partition.Rewrite{Generation: r.reader.generation, Base: r.inputs[0].Base, Thins: r.marker.work.Kind == partition.Thins && r.Removed() > 0}
	for _, in := range r.inputs {
		begin.Inputs = append(begin.Inputs, segment.Input{Last: in.Last, Edition: in.Edition})
	}
	return begin
}

// End returns the offset after the run.
func (r *Run) End() uint64 { return r.inputs[len(r.inputs)-1].Last + 1 }

// Removed returns the number of messages that the run removes.
func (r *Run) Removed() uint64 {
	return uint64(r.marker.obsolete.count(r.inputs[0].first, r.inputs[len(r.inputs)-1].end))
}

// Bytes returns the stored bytes that were read.
func (r *Run) Bytes() uint64 { return r.reader.bytes }

// Next returns the position from which Read reads, or false after the last record.
func (r *Run) Next() (segment.Position, bool) { return r.reader.at, len(r.reader.left) > 0 }

// Read reads some messages from the segment that Next has returned. It returns the records of the new segment that
// they complete, which may be none.
func (r *Run) Read(from Source) ([]batch.Batch, error) {
	defer func() { r.records, r.large = nil, nil }() // The next oversize batch would wait for their turn.
	err := r.marker.cfg.CheckSpace(r.left)
	if err == nil {
		err = r.reader.step(from, r.add)
	}
	if err == nil && r.large != nil {
		err = r.emitLarge()
	}
	if err == nil && len(r.reader.left) == 0 {
		err = r.endBlock()
	}
	return r.records, err
}

// add takes the next record. A large one that loses nothing is copied, so that a compressed batch stays as its producer
// has sent it. No record is divided between blocks, because the timestamps of records must differ.
func (r *Run) add(b batch.Batch, number uint32) error {
	obsolete, size := r.marker.obsolete, len(b)
	if b.IsCompressed() {
		c, _ := b.Compressed()
		size = int(c.PlainSize)
	}
	kept := b.Messages() - obsolete.count(number, number+b.Messages())
	copies, end := kept == b.Messages() && size >= r.blockSize/4, b.BaseOffset()+uint64(b.MessageCount())
	copies = copies || kept > 0 && r.marker.isAborted(b) // Reads and passes hide only whole records.
	added := size * int(kept) / int(max(b.Messages(), 1))
	full, alone := r.block.size() > 0 && kept > 0 && r.block.size()+added > r.blockSize, kept > 0 && b.PolledSize() >= aloneBytes
	if copies || full || alone || end-r.from > r.block.offsetsMax() {
		if err := r.endBlock(); err != nil {
			return err
		}
	}
	if kept > 0 && r.block.hasRecords() && !r.block.takesAsRecords(b) {
		err := r.leaveRecords()
		if err != nil {
			return err
		}
	}
	r.end, r.time, r.partition = end, b.BaseTimestamp(), b.PartitionID()
	switch {
	case copies:
		r.emit(b)
	case alone:
		messages, err := r.reader.unpack(b)
		r.large = &largeBatch{messages, number}
		return err
	case kept > 0:
		return r.addToBlock(b, number)
	}
	return nil
}

func (r *Run) addToBlock(stored batch.Batch, number uint32) error {
	keep := func(i uint32) bool { return !r.marker.obsolete.has(number + i) }
	if !r.block.takesAsRecords(stored) {
		return r.block.addAsFrames(stored, keep)
	}
	messages, err := r.reader.unpack(stored)
	if err != nil {
		return err
	}
	return r.block.records.Add(&messages, keep)
}

// leaveRecords prepares a block of records for a batch of another kind. A small one is converted rather than ended, or
// producers of both kinds that take turns would leave a block for each of their batches.
func (r *Run) leaveRecords() error {
	if r.block.size() >= r.blockSize/4 {
		return r.endBlock()
	}
	b, err := r.finishBlock()
	if err != nil {
		return err
	}
	return r.block.addAsFrames(b, func(uint32) bool { return true })
}

func (r *Run) finishBlock() (batch.Batch, error) {
	return r.block.finish(r.partition, r.from, uint32(r.end-r.from), r.time)
}

// emitLarge runs after the step, when the compressed form of the batch is no longer in use, and so makes room for the block.
func (r *Run) emitLarge() error {
	for i, b := range r.records { // A copied record shares its memory with that form.
		r.records[i] = slices.Clone(b)
	}
	b, err := r.large.IntoBlock(func(i uint32) bool { return !r.marker.obsolete.has(r.large.number + i) })
	if err == nil {
		r.emit(b)
	}
	return err
}

// endBlock emits the block, unless it covers no offset.
func (r *Run) endBlock() error {
	if r.end == r.from {
		return nil
	}
	b, err := r.finishBlock()
	if err == nil {
		r.emit(b)
	}
	return err
}

func (r *Run) emit(b batch.Batch) {
	r.records, r.from, r.left = append(r.records, b), r.end, r.left-min(r.left, uint64(len(b)))
}
