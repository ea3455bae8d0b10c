package records

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/buffer"
)

const (
	// runBytes is the size at which a run ends.
	runBytes = 1 << 20
	// holeMax limits the offsets that may be absent before a batch. No checksum covers a base offset, and no gap of galgo is as large.
	holeMax = 1 << 40
)

// Target is the end of a mirrored partition.
type Target struct {
	Partition uint32
	EpochBase uint64 // the source's offset that is 0 here
	Next      uint64 // without EpochBase
	Time, Now uint64 // µs; Time is the last stamp
	Seed      uint64 // of the message ids; it may be the same for all responses of a partition
	Limit     int    // the node's largest batch
	// Compress returns a batch as it is to be stored, which may be the same. It may be nil.
	Compress func([]byte) []byte
}

// Run is the body of one OpImport: about 1 MiB at most, or one larger batch.
type Run struct {
	Batches    []byte // newly allocated
	Next, Time uint64 // of the Target that follows
	Epoch      int32  // the leader epoch of all its source batches
	Holes      bool   // one of its offsets is absent at the source, as opposed to a marker or an aborted record
}

// Skip returns the empty blocks up to an offset. The run ends earlier only if that is more than 10¹³ offsets away.
func Skip(to Target, next uint64) Run {
	r := Run{Next: to.Next, Time: to.Time, Epoch: source.NoEpoch, Holes: next > to.Next}
	r.skipTo(to.Partition, min(next, to.Next+runBytes/batch.CompressedHeaderSize*math.MaxUint32))
	return r
}

func (r *Run) skipTo(partition uint32, next uint64) {
	for r.Next < next {
		start, offsets := len(r.Batches), uint32(min(next-r.Next, math.MaxUint32))
		r.Batches = batch.AppendCompressed(r.Batches, batch.Compressed{Encoding: batch.EncodingBlock}, nil, 0, offsets)
		r.stamp(r.Batches[start:], partition, r.Time+1)
	}
}

func (r *Run) stamp(b batch.Batch, partition uint32, time uint64) {
	b.Stamp(uint64(partition), r.Next, time)
	r.Next, r.Time = r.Next+uint64(b.MessageCount()), time
}

// Copier converts what a mirror has fetched from one partition to batches with the same offsets, by the rules M1 to M3 of
// decision 51. The last offset of a block has a message unless the block is empty, so the headers tell where the messages end.
// A Copier is reusable.
type Copier struct {
	from response
	to   Target // The offsets from run.Next to to.Next are read and have no message. They wait to share one block.
	run  Run

	decoder Decoder
	native  nativeCopy
	block   compression.BlockBuilder
	// These hold a batch that cannot keep its bytes: its records with consecutive deltas, their true offsets, and their frames.
	renumbered []byte
	offsets    []uint64
	frames     []byte
}

// Reset begins with a response, which it does not change. It drops the previous one, and the buffers of a large batch.
func (c *Copier) Reset(records []byte, aborted []source.Aborted, to Target) {
	c.from.reset(records, aborted, to.Limit)
	c.from.native = true
	c.decoder.Reset()
	c.native.reset()
	if c.to = to; max(cap(c.renumbered), cap(c.frames)) > compression.SmallMax {
		c.block, c.renumbered, c.offsets, c.frames = compression.BlockBuilder{}, nil, nil, nil
	}
}

// Next returns the next run, which has no batches at the end of the response. It returns an error only after all that precedes
// the faulty batch.
func (c *Copier) Next() (_ Run, err error) {
	begin := c.to.Next
	c.run = Run{Next: begin, Time: c.to.Time, Epoch: source.NoEpoch}
	for added := true; added && c.from.more(); {
		begun := c.to.Next > begin
		if begun && (len(c.run.Batches)+sizeOfFirst(c.from.rest) > runBytes || int32(be.Uint32(c.from.rest[atLeaderEpoch:])) != c.run.Epoch) {
			break
		}
		if added, err = c.add(); err != nil && !begun {
			return Run{Next: begin, Time: c.to.Time, Epoch: source.NoEpoch}, c.from.located(err)
		}
	}
	c.run.skipTo(c.to.Partition, c.to.Next)
	run := c.run
	if cap(run.Batches) > 2*len(run.Batches) { // Much was aborted or compressed. The partition keeps the memory, and counts only the length.
		run.Batches = bytes.Clone(run.Batches)
	}
	c.run, c.to.Time = Run{}, run.Time
	return run, nil
}

// NextSize returns the bytes of the next batch in the response. After an error, that is the faulty one.
func (c *Copier) NextSize() int { return sizeOfFirst(c.from.rest) }

// add adds the next batch to the run, if it fits. After an error the run is unchanged.
func (c *Copier) add() (added bool, _ error) {
	b, err := c.from.peek()
	next := c.to.EpochBase + c.to.Next
	switch {
	case err != nil:
		return false, err
	case b.end <= next:
		c.from.pop(&b)
		return true, nil
	case b.base > next+holeMax:
		return false, invalid("the previous one ends at %d, which is too far away", next)
	}
	first := max(b.base, next)
	present := b.end - first
	if !b.hidden {
		messages, size, whole, err := c.measure(&b, first)
		switch start := first - c.to.EpochBase; {
		case err != nil:
			return false, err
		case messages == 0:
		case len(c.run.Batches)+size > runBytes && len(c.run.Batches) > 0:
			return false, nil
		case size > runBytes && start > c.run.Next: // With an empty block, it might exceed the size of an op.
			c.advance(&b, first, 0)
			return false, nil
		case whole:
			c.appendWhole(start, size)
		default:
			if err := c.appendBlock(); err != nil {
				return false, err
			}
			if end := c.to.EpochBase + c.run.Next; len(c.run.Batches) > runBytes && end < b.end { // The same holds for one behind it.
				c.advance(&b, end, uint64(messages))
				return false, nil
			}
		}
		present = uint64(messages)
	}
	c.advance(&b, b.end, present)
	c.from.pop(&b)
	return true, nil
}

// advance moves to an offset of the source, which has some of the offsets on the way.
func (c *Copier) advance(b *fetchedBatch, offset, present uint64) {
	next := offset - c.to.EpochBase
	c.run.Epoch, c.run.Holes, c.to.Next = b.leaderEpoch, c.run.Holes || present < next-c.to.Next, next
}

// measure gives the decoder the records of a batch from an offset on. whole means that it has all offsets of the batch.
func (c *Copier) measure(b *fetchedBatch, first uint64) (messages int32, size int, whole bool, err error) {
	if c.native.batch = nil; b.native {
		return c.measureNative(b, first)
	}
	p, whole := b.Produced, first == b.base && uint64(b.Count) == b.end-first
	if !whole || b.appendTime {
		p, err = c.renumber(b, first)
	}
	if err != nil || p.Count == 0 {
		return 0, 0, false, err
	}
	if p.Frames = !whole; whole {
		p.StoredCodec = b.Codec
	}
	size, err = c.decoder.Measure(&p, c.to.Limit)
	c.decoder.from.Codec = b.Codec // The ids of frames have it, so that a fetch compresses them as their producer did.
	return p.Count, size, whole, err
}

// renumber returns the records from an offset on as a producer would send them, with the times that a consumer sees.
func (c *Copier) renumber(b *fetchedBatch, first uint64) (Produced, error) {
	out, all := c.renumbered[:0], c.from.recordsOf(b)
	for c.offsets = c.offsets[:0]; all.scan(); {
		if all.Offset < first {
			continue
		}
		if len(c.offsets) > c.to.Limit/batch.FrameHeaderSize {
			return Produced{}, tooLarge(c.to.Limit)
		}
		time, index := all.Time-b.maxTime, int64(len(c.offsets))
		out = append(binary.AppendVarint(out, int64(1+numberSize(time)+numberSize(index)+len(all.fields))), 0)
		out = append(binary.AppendVarint(binary.AppendVarint(out, time), index), all.fields...)
		c.offsets = append(c.offsets, all.Offset-c.to.EpochBase)
	}
	c.renumbered = out
	return Produced{Count: int32(len(c.offsets)), baseTime: b.maxTime, records: out}, all.err
}

// stampAfter returns the stamp of the measured batch (M3).
func (c *Copier) stampAfter(previous uint64) uint64 {
	if c.native.batch != nil {
		return max(previous+1, min(c.native.time, c.to.Now))
	}
	if newest := c.decoder.maxTime; newest >= 0 && uint64(newest) <= c.to.Now/1000 {
		return max(previous+1, uint64(newest)*1000)
	}
	return max(previous+1, c.to.Now)
}

// build appends the measured batch, whose first message has the given offset.
func (c *Copier) build(b []byte, offset uint64) []byte {
	if c.native.batch != nil {
		return append(b, c.native.batch...)
	}
	const spread = 0x9e3779b97f4a7c15 // It is odd, so no two offsets give the same ids.
	return c.decoder.Build(b, c.to.Seed+offset*spread, max(int64(c.to.Now/1000), timeMin))
}

func (c *Copier) appendWhole(offset uint64, size int) {
	r := &c.run
	c.allocate(size)
	r.skipTo(c.to.Partition, offset)
	start := len(r.Batches)
	r.Batches = c.build(r.Batches, offset)
	if c.to.Compress != nil {
		stored := c.to.Compress(r.Batches[start:])
		if start+len(stored) < len(r.Batches) {
			r.Batches = append(r.Batches[:start], stored...)
		}
	}
	r.stamp(r.Batches[start:], c.to.Partition, c.stampAfter(r.Time))
}

// appendBlock appends a block that covers the offsets from the end of the run to the last renumbered record.
func (c *Copier) appendBlock() error {
	c.allocate(0)
	r, first, end := c.run, c.offsets[0], c.offsets[len(c.offsets)-1]+1
	if end-r.Next > math.MaxUint32 {
		r.skipTo(c.to.Partition, first)
	}
	c.frames = c.build(c.frames[:0], first)
	frames, time := batch.Batch(c.frames), c.stampAfter(r.Time)
	for it := frames.Frames(); it.Next(); {
		f := it.Frame()
		f.WriteHeader(f.ID(), uint32(c.offsets[it.Index()]-first), f.TimestampDelta(), uint32(len(f.UserHeaders())))
	}
	frames.Stamp(uint64(c.to.Partition), first, time)
	c.block.Add(frames, func(uint32) bool { return true })
	block, err := c.block.Finish(uint64(c.to.Partition), r.Next, uint32(end-r.Next), time)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %v", ErrCorrupt, err)
	case len(block) > c.to.Limit:
		return tooLarge(c.to.Limit)
	}
	c.run.Batches, c.run.Next, c.run.Time = append(r.Batches, block...), end, time
	return nil
}

// allocate gives the run its memory before its first messages, which take at least the given size. That suffices if all
// batches keep their bytes.
func (c *Copier) allocate(first int) {
	if c.run.Batches != nil {
		return
	}
	size, next, epoch := 0, c.to.EpochBase+c.run.Next, be.Uint32(c.from.rest[atLeaderEpoch:])
	for rest := c.from.rest; ; {
		n := sizeOfFirst(rest)
		if n < HeaderSize || size > 0 && size+n > runBytes || be.Uint32(rest[atLeaderEpoch:]) != epoch {
			break
		}
		if size += batch.CompressedHeaderSize + n - HeaderSize; be.Uint64(rest) > next {
			size += batch.CompressedHeaderSize
		}
		next, rest = be.Uint64(rest)+uint64(be.Uint32(rest[atLastDelta:]))+1, rest[n:]
	}
	c.run.Batches = buffer.Make(max(size, first))[:0]
}
