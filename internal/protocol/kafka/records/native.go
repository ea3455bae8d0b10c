package records

import (
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// Kafka's records have no place for the id of a message, the types of its headers, or microseconds. So a mirror that asks gets
// *native* batches: Kafka's header with nativeMagic and no codec, and in place of the records one batch as galgo stores it, but
// no block. The header has the offsets of its first and last message. With appendTimeBit, consumers see the time of the server.
//
// No broker stores such a magic byte, whereas a producer could set an unused attribute.
const nativeMagic = 'g'

// appendNative appends the first stored batch. It appends nothing if the copy could not give its messages the time of the server,
// because Kafka's records carry their own.
func (e *Encoder) appendNative(b []byte, chunks [][]byte, s Style) (_ []byte, rest [][]byte, ok bool) {
	header, frames, rest := batch.CutChunks(chunks)
	isRecords := batch.Batch(chunks[0]).IsCompressed()
	if isRecords && s.AppendTime {
		return b, chunks, false
	}
	e.base, e.count, e.baseTime, e.maxTime = s.Base+int64(header.BaseOffset()), int64(header.MessageCount()), noTime, noTime
	e.last = e.base + e.count - 1
	if isRecords {
		s.Codec = compression.None
	} else if !e.spanFrames(header, frames, s) {
		return b, chunks, false
	} else if s.AsProduced && producedWith(frames) != compression.None {
		s.Codec = producedWith(frames)
	}
	start := len(b)
	b = append(append(append(b, make([]byte, HeaderSize)...), header...), frames...)
	if s.Codec != compression.None {
		e.scratch = s.Codec.Compress(e.scratch[:0], frames)
		stored := batch.Batch(b[start+HeaderSize:]).WithCompressedBody(e.scratch, uint8(s.Codec))
		stored.Stamp(header.PartitionID(), header.BaseOffset(), header.BaseTimestamp())
		b = append(b[:start+HeaderSize], stored...)
	}
	e.writeHeader(b[start:], nil, Style{AppendTime: s.AppendTime})
	b[start+atMagic] = nativeMagic
	return b, rest, true
}

// spanFrames finds the offsets of the first and the last frame, and reports whether they can be sent natively.
func (e *Encoder) spanFrames(header batch.Batch, frames []byte, s Style) bool {
	base := s.Base + int64(header.BaseOffset())
	e.base = base + int64(batch.Frame(frames).OffsetDelta())
	for it := batch.FramesIn(frames); it.Next(); {
		e.last = base + int64(it.Frame().OffsetDelta())
		if !s.AppendTime {
			continue
		}
		e.record.Read(it.Frame().UserHeaders())
		if e.record.Timed {
			return false
		}
	}
	return true
}

// nativeCopy is the native batch that a Copier has measured.
type nativeCopy struct {
	batch    batch.Batch // nil if the measured batch has records
	time     uint64      // when the source has stored it, in µs
	expander compression.Expander
	largest  int // that the expander has had
}

// measureNative is measure for a native batch, which keeps its bytes if it is whole.
func (c *Copier) measureNative(b *fetchedBatch, first uint64) (messages int32, size int, whole bool, _ error) {
	stored := batch.Batch(b.records)
	plain, err := c.native.expand(stored, c.to.Limit)
	if err != nil {
		return 0, 0, false, err
	}
	all, firstDelta := plain.Frames(), batch.Frame(plain[batch.HeaderSize:]).OffsetDelta()
	next, skipped := b.base, 0
	for c.offsets = c.offsets[:0]; all.Next(); {
		offset := b.base + uint64(all.Frame().OffsetDelta()-firstDelta)
		if offset < next || offset >= b.end {
			return 0, 0, false, refuseRecord(ErrInvalid, int32(all.Index()), "has a wrong offset delta")
		}
		if next = offset + 1; offset < first {
			skipped += len(all.Frame())
		} else {
			c.offsets = append(c.offsets, offset-c.to.EpochBase)
		}
	}
	if next != b.end || plain.MessageCount() != uint32(b.Count) {
		return 0, 0, false, invalid("its messages are not those of its header")
	}
	c.native.batch, c.native.time = stored, stored.BaseTimestamp()
	// Readers take the time of the server for a message without one.
	showsServerTime := b.appendTime || plain.OriginTimestamp() == 0 && !c.keepsStamp(first-c.to.EpochBase)
	if first == b.base && firstDelta == 0 && uint64(b.Count) == b.end-b.base && !showsServerTime {
		return b.Count, len(stored), true, nil
	}
	c.renumbered = append(append(c.renumbered[:0], plain[:batch.HeaderSize]...), plain[batch.HeaderSize+skipped:]...)
	c.native.batch = c.renumbered
	c.native.batch.Resize(uint32(len(c.offsets)))
	if showsServerTime {
		setTime(c.native.batch, c.native.time)
	}
	return int32(len(c.offsets)), len(c.renumbered), false, nil
}

// keepsStamp reports whether the measured batch, at an offset, gets the time that it has at the source. The empty blocks before
// it take a µs each.
func (c *Copier) keepsStamp(offset uint64) bool {
	blocks := (offset - c.run.Next + math.MaxUint32 - 1) / math.MaxUint32
	return c.stampAfter(c.run.Time+blocks) == c.native.time
}

func setTime(b batch.Batch, µs uint64) {
	for it := b.Frames(); it.Next(); {
		f := it.Frame()
		f.WriteHeader(f.ID(), f.OffsetDelta(), 0, uint32(len(f.UserHeaders())))
	}
	b.WriteHeader(µs, b.MessageCount())
}

// expand validates all that a reader of the copy will rely on.
func (n *nativeCopy) expand(stored batch.Batch, limit int) (plain batch.Batch, _ error) {
	err := stored.ValidateStored()
	switch {
	case err != nil:
		return nil, invalid("%v", err)
	case stored.IsBlock():
		return nil, invalid("it is a block")
	case compression.IsFromEntry(stored): // This cluster might not have the level for it.
		return nil, invalid("it has a codec that a source expands")
	case max(len(stored), stored.PolledSize()) > limit:
		return nil, tooLarge(limit)
	case !stored.IsCompressed():
		return stored, nil
	}
	described, _ := stored.Compressed()
	if uint64(described.PlainSize) > uint64(limit) {
		return nil, tooLarge(limit)
	}
	n.largest = max(n.largest, stored.PolledSize(), int(described.PlainSize))
	plain, err = n.expander.Expand(stored)
	if err == nil && described.Encoding == batch.EncodingFrames {
		err = plain.Validate()
	}
	switch {
	case err != nil:
		return nil, invalid("%v", err)
	case len(plain) > stored.PolledSize():
		return nil, invalid("it has %d bytes without compression, and declares %d", len(plain), stored.PolledSize())
	case compression.NewestTime(stored) < compression.NewestTime(plain):
		return nil, invalid("it has a message that is later than the newest time which it declares")
	}
	return plain, nil
}

// reset drops the batch, and the buffers of a large one.
func (n *nativeCopy) reset() {
	if n.batch = nil; n.largest > compression.SmallMax {
		*n = nativeCopy{}
	}
}
