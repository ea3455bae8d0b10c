package partition

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// importedMax bounds imported offsets and timestamps, so that those of later batches cannot overflow.
const importedMax = 1 << 62

// ImportRequest asks the primary of a partition for the next operation of a restore or a mirror.
type ImportRequest struct {
	Group uint64
	After uint64 // the end offset that the partition must have; 0 for its first request
	Seal  bool   // the segment that is active before the request takes no more batches
	// DeleteBelow has the messages of a copy below this offset deleted before the request. It is at most After.
	DeleteBelow uint64
	// SourceVersion is the Source.Version that the partition must have; 0 for a restore.
	SourceVersion uint64

	// One of these is set. Batches are valid, stamped and consecutive, and the partition keeps them.
	Batches []byte
	Adopt   *Adoption
	Queue   *queue.Part
	End     *ImportEnd
	Source  *Source

	// Thinned may come with a Source. The copy will lack messages below this offset, which retention has taken from between
	// the pinned ones. Its readers then learn of that as those of the source do.
	Thinned uint64
}

// IsOfCopy reports whether the request comes from a mirror.
func (r *ImportRequest) IsOfCopy() bool { return r.Source != nil || r.SourceVersion > 0 }

// Operation returns the operation of the request, and its body.
func (r *ImportRequest) Operation() (operation uint8, body []byte) {
	if r.Source != nil && r.Thinned > 0 {
		return OpSource, binary.LittleEndian.AppendUint64(r.Source.Append(nil), r.Thinned)
	}
	if r.Source != nil {
		return OpSource, r.Source.Append(nil)
	}
	if r.Adopt != nil {
		return OpAdopt, r.Adopt.Append(nil)
	}
	if r.Queue != nil {
		return OpImportQueue, r.Queue.Append(nil)
	}
	if r.End != nil {
		return OpImported, r.End.Append(nil)
	}
	return OpImport, r.Batches
}

// ImportEnd is the body of OpImported.
//
//	off  size  field
//	  0     8  first  the messages below this offset are deleted
//	  8     8  next   the end of the partition, which may have no batch
//	 16     8  time   later batches get a higher timestamp, µs
//	 24        only for a copy, unless both are 0: a byte 255, complete u8, the end of the source u64
//	           from level 7, only if it is not 0: a byte 254, thinned u64
//	           only if messages are aborted: a zero byte, and their offsets as Ranges.Append says
//	           not for a copy: stored offsets, ascending, 13 bytes each: kind u8, key u32, offset u64
type ImportEnd struct {
	First, Next, Time uint64
	Thinned           uint64 // see Losses; not for a copy
	Aborted           Ranges
	Offsets           []StoreOffset // only Kind, Key and Offset count

	// Complete says that a copy has all of its source. SourceEnd is the last known end of that source.
	Complete  bool
	SourceEnd uint64
}

func (e *ImportEnd) isOfCopy() bool { return e.Complete || e.SourceEnd > 0 }

const (
	importEndSize      = 24
	importedOffsetSize = 13
	copyEndSize        = 10
	copyEndMark        = 255
	thinnedSize        = 9
	thinnedMark        = 254
)

// Append encodes the operation as the body of a log entry, and appends it to b.
func (e *ImportEnd) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, e.First), e.Next), e.Time)
	if e.isOfCopy() {
		b = le.AppendUint64(append(b, copyEndMark, boolByte(e.Complete)), e.SourceEnd)
	}
	if e.Thinned > 0 {
		b = le.AppendUint64(append(b, thinnedMark), e.Thinned)
	}
	if len(e.Aborted) > 0 {
		b = e.Aborted.Append(append(b, 0))
	}
	for _, o := range e.Offsets {
		b = le.AppendUint64(le.AppendUint32(append(b, byte(o.Kind)), o.Key), o.Offset)
	}
	return b
}

// DecodeImportEnd reads the body of OpImported.
func DecodeImportEnd(b []byte) (*ImportEnd, error) {
	if len(b) < importEndSize {
		return nil, fmt.Errorf("partition: the end of an import has %d bytes, want at least %d", len(b), importEndSize)
	}
	le := binary.LittleEndian
	e := &ImportEnd{First: le.Uint64(b), Next: le.Uint64(b[8:]), Time: le.Uint64(b[16:])}
	if e.First > e.Next || e.Next > importedMax || e.Time > importedMax {
		return nil, fmt.Errorf("partition: the end of an import has the offsets %d to %d and the time %d, which are out of range", e.First, e.Next, e.Time)
	}
	if b = b[importEndSize:]; len(b) >= copyEndSize && b[0] == copyEndMark && b[1] <= 1 {
		if e.Complete, e.SourceEnd = b[1] == 1, le.Uint64(b[2:]); e.isOfCopy() {
			b = b[copyEndSize:]
		}
	}
	if len(b) >= thinnedSize && b[0] == thinnedMark {
		e.Thinned, b = le.Uint64(b[1:]), b[thinnedSize:]
		if e.Thinned == 0 || e.Thinned > e.Next || e.isOfCopy() {
			return nil, fmt.Errorf("partition: the end of an import is thinned below %d, which is 0, beyond the end at %d, or in a copy", e.Thinned, e.Next)
		}
	}
	if len(b) > 0 && b[0] == 0 {
		var err error
		if e.Aborted, b, err = segment.CutRanges(b[1:], e.Next); err != nil || len(e.Aborted) == 0 {
			return nil, fmt.Errorf("partition: the end of an import has no valid list of aborted offsets below %d", e.Next)
		}
	}
	if len(b)%importedOffsetSize != 0 || len(b) > ConsumersMax*importedOffsetSize {
		return nil, fmt.Errorf("partition: the end of an import has %d bytes of offsets, want %d for each of at most %d", len(b), importedOffsetSize, ConsumersMax)
	}
	var previous storedOffset
	for ; len(b) > 0; b = b[importedOffsetSize:] {
		o := storedOffset{kind: galgo.ConsumerKind(b[0]), key: le.Uint32(b[1:]), offset: le.Uint64(b[5:])}
		if checkKind(o.kind) != nil || compareConsumer(previous, o) >= 0 || o.offset >= e.Next && o.kind != galgo.ConsumerExternal {
			return nil, fmt.Errorf("partition: the imported offset %d of consumer %d of kind %d is out of order, or not below the end at %d", o.offset, o.key, o.kind, e.Next)
		}
		e.Offsets, previous = append(e.Offsets, StoreOffset{Kind: o.kind, Key: o.key, Offset: o.offset}), o
	}
	return e, nil
}

// Import is a decoded OpImport, OpAdopt, OpImportQueue, OpImported or OpSource.
type Import struct {
	importSpan
	body    []byte      // of OpImport
	adopt   *Adoption   // of OpAdopt
	queue   *queue.Part // of OpImportQueue
	end     *ImportEnd  // of OpImported
	source  *Source     // of OpSource
	thinned uint64      // likewise
}

// Source returns what an OpSource says.
func (op *Import) Source() (_ *Source, thinned uint64) { return op.source, op.thinned }

// isOnlyForRestores reports whether the op brings state that a copy keeps by itself.
func (op *Import) isOnlyForRestores() bool {
	return op.adopt != nil || op.end != nil && (op.end.First > 0 || len(op.end.Offsets) > 0)
}

// importSpan says where an import starts, and the times that it covers.
type importSpan struct{ base, firstTime, lastTime uint64 }

// Time returns the lowest timestamp that the prepare may have, in µs. Later prepares, and so later batches, are then
// newer than the imported ones, whatever the clock says.
func (op *Import) Time() uint64 { return op.lastTime }

func (op *Import) batches() iter.Seq[batch.Batch] { return batch.All(op.body) }

// DecodeImport reads the body of an Import for a partition. It checks the headers of batches, but not their
// checksums.
func DecodeImport(operation uint8, body []byte, partition uint32) (Import, error) {
	if operation == OpSource {
		return decodeSourceOp(body)
	}
	if operation == OpAdopt {
		a, err := DecodeAdoption(body)
		if err != nil {
			return Import{}, err
		}
		return Import{importSpan: importSpan{a.Segments[0].Base, a.Segments[0].Time, a.last().Time}, adopt: a}, nil
	}
	if operation == OpImportQueue {
		part, err := queue.DecodePart(body)
		return Import{queue: part}, err
	}
	if operation == OpImported {
		end, err := DecodeImportEnd(body)
		if err != nil {
			return Import{}, err
		}
		blocks := segment.GapBlocks(max(end.history().ResumeAt, end.Next) - end.Next) // Each needs a timestamp.
		return Import{importSpan: importSpan{end.Next, math.MaxUint64, end.Time + blocks}, end: end}, nil
	}
	if len(body) < batch.HeaderSize || len(body) > segment.RecordMax {
		return Import{}, fmt.Errorf("partition: an import has %d bytes, want %d to %d", len(body), batch.HeaderSize, segment.RecordMax)
	}
	op := Import{importSpan: importSpan{base: batch.Batch(body).BaseOffset(), firstTime: batch.Batch(body).BaseTimestamp()}, body: body}
	for next, rest := op.base, body; len(rest) > 0; {
		b, after, err := batch.Split(rest)
		switch {
		case err != nil:
			return Import{}, fmt.Errorf("partition: the imported batch at offset %d: %w", next, err)
		case b.PartitionID() != uint64(partition):
			return Import{}, fmt.Errorf("partition: a batch of partition %d cannot be imported into partition %d", b.PartitionID(), partition)
		case b.BaseOffset() != next || b.BaseTimestamp() <= op.lastTime:
			return Import{}, fmt.Errorf("partition: an imported batch has offset %d and time %d, want offset %d and a time above %d", b.BaseOffset(), b.BaseTimestamp(), next, op.lastTime)
		case b.MessageCount() == 0 || b.Messages() > b.MessageCount() || next > importedMax || b.BaseTimestamp() > importedMax:
			return Import{}, fmt.Errorf("partition: the imported batch at offset %d has a count, an offset or a time that is out of range", next)
		}
		next, op.lastTime, rest = next+uint64(b.MessageCount()), b.BaseTimestamp(), after
	}
	return op, nil
}
