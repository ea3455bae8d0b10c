package compaction

import (
	"fmt"
	"slices"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/buffer"
)

// Source reads the records of a segment. *segment.Scanner implements it.
type Source interface {
	Copy(from segment.Position) (c segment.Copy, corrupt *segment.Position, err error)
}

// CorruptError means that a pass has found a corrupt batch in a segment.
type CorruptError struct{ At segment.Position }

func (e *CorruptError) Error() string {
	return fmt.Sprintf("the batch at offset %d is corrupt, and must be repaired first", e.At.Offset)
}

// input is a segment of a pass. The pass numbers its messages from 0, in the order of their offsets.
type input struct {
	segment.Info
	first, end uint32 // the numbers of its messages
}

// stepBytes limits the uncompressed bytes that one step reads, unless a single batch is larger.
const stepBytes = 8 << 20

// reader reads the records of some segments, in steps.
type reader struct {
	generation uint64
	left       []input          // the first is being read
	at         segment.Position // in that segment
	number     uint32           // of the first message there
	space      []byte           // for unpack
	hasTurn    bool             // the records of this step have the turn of an oversize batch
	bytes      uint64           // read so far
}

// start makes the reader continue with the given segments.
func (r *reader) start(segments []input) {
	if r.left = segments; len(segments) > 0 {
		r.at, r.number = segments[0].Start(r.generation), segments[0].first
	}
}

// step calls visit with the next records, and the number of the first message of each.
func (r *reader) step(from Source, visit func(b batch.Batch, number uint32) error) error {
	c, corrupt, err := from.Copy(r.at)
	switch {
	case err != nil:
		return err
	case corrupt != nil:
		return &CorruptError{*corrupt}
	case len(c.Batches) == 0:
		return fmt.Errorf("the batch at offset %d is corrupt in memory", r.at.Offset)
	}
	s, plain := &r.left[0], 0
	r.hasTurn = buffer.IsOversize(len(c.Batches))
	for b := range batch.All(c.Batches) {
		if !s.Sealed && r.at.Pos >= s.Size { // A forecast reads the active segment too, which may have grown.
			break
		}
		next, pos := uint64(r.number)+uint64(b.Messages()), r.at.Pos+uint64(len(b))
		if next > uint64(s.end) || pos >= s.Size && next < uint64(s.end) {
			return fmt.Errorf("the segment at offset %d does not have the %d messages that the checkpoint says", s.Base, s.Messages())
		}
		if err := visit(b, r.number); err != nil {
			return err
		}
		r.number, r.at.Pos, r.at.Offset = uint32(next), pos, b.BaseOffset()+uint64(b.MessageCount())
		if r.bytes, plain = r.bytes+uint64(len(b)), plain+b.PolledSize(); plain >= stepBytes {
			break
		}
	}
	if r.at.Pos >= s.Size {
		r.start(r.left[1:])
	}
	return nil
}

// turnWait is how long a step waits for the memory of a large batch. The pass is then repeated later.
const turnWait = 5 * time.Second

// unpack decompresses a record of the current step. The result is valid until the next call.
func (r *reader) unpack(stored batch.Batch) (compression.Unpacked, error) {
	var space []byte
	switch size := compression.UnpackedSize(stored); {
	case size < stepBytes:
		r.space = slices.Grow(r.space[:0], size)
		space = r.space
	case r.hasTurn: // A second turn would wait for the first.
		space = buffer.GrowFor(buffer.Lead, nil, size)
	default:
		space = buffer.Admit(buffer.Lead, size, turnWait).Make()
		if space == nil {
			return compression.Unpacked{}, buffer.NoMemory(size)
		}
	}
	u, err := compression.Unpack(stored, space)
	if err != nil {
		err = undecompressed(stored, err)
	}
	return u, err
}

func undecompressed(stored batch.Batch, err error) error {
	return fmt.Errorf("cannot decompress the batch at offset %d: %w", stored.BaseOffset(), err)
}
