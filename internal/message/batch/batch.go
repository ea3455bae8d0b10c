package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/codec"
)

var le = binary.LittleEndian

// ErrCorrupt is wrapped by every error for a batch that fails validation. Such an error also
// carries CodeInvalidFormat.
var ErrCorrupt = errors.New("batch: corrupt")

var invalidFormat = &galgo.Error{Code: galgo.CodeInvalidFormat}

// HeaderSize and FrameHeaderSize are the lengths in bytes of the headers of a
// batch and of a message in it.
const (
	HeaderSize      = 256
	FrameHeaderSize = 48
)

// Batch is one batch of messages, in the form in which it is sent, replicated, stored and polled: a
// header followed by one frame per message. The accessors need a complete header, so untrusted
// input must pass Validate or ValidateProduced first.
//
//	off  size  field
//	  0     8  partition
//	  8     8  base offset       of frame 0 of the stored batch
//	 16     8  base timestamp    µs, when the server appended it
//	 24     8  origin timestamp  µs, the smallest of the producer's
//	 32     8  length            of header and frames
//	 40     8  checksum          see Checksum
//	 48     4  message count     at least 1
//	 52   204  reserved
//	256        frames, see Frame
//
// A producer leaves the first three fields zero, and the server stamps them.
type Batch []byte

const (
	offBatchPartition     = 0
	offBatchBaseOffset    = 8
	offBatchBaseTimestamp = 16
	offBatchOrigin        = 24
	offBatchLength        = 32
	offBatchChecksum      = 40
	offBatchCount         = 48
	offBatchReserved      = 52
)

// PartitionID is the partition the batch is stored in.
func (b Batch) PartitionID() uint64 { return le.Uint64(b[offBatchPartition:]) }

// BaseOffset is the offset to which the frames' offset deltas are added.
func (b Batch) BaseOffset() uint64 { return le.Uint64(b[offBatchBaseOffset:]) }

// BaseTimestamp is the server's timestamp for all messages of the batch, in µs.
func (b Batch) BaseTimestamp() uint64 { return le.Uint64(b[offBatchBaseTimestamp:]) }

// OriginTimestamp is the time to which the frames' timestamp deltas are added, in µs.
func (b Batch) OriginTimestamp() uint64 { return le.Uint64(b[offBatchOrigin:]) }

// Length is the length field of the header: the bytes of header and frames.
func (b Batch) Length() uint64 { return le.Uint64(b[offBatchLength:]) }

// Checksum is the checksum field of the header: the XXH3-64 of the header's bytes 0..40 and 48..52,
// followed by the checksums of all frames in order.
func (b Batch) Checksum() uint64 { return le.Uint64(b[offBatchChecksum:]) }

// MessageCount is the count field of the header: the number of frames.
func (b Batch) MessageCount() uint32 { return le.Uint32(b[offBatchCount:]) }

// Error describes why a batch is invalid.
type Error struct {
	Reason string
	Frame  int // index of the frame, or -1 if the error concerns the whole batch
	Got    uint64
	Want   uint64
}

// Error names the frame, the reason, and the actual and expected values.
func (e *Error) Error() string {
	what := e.Reason
	if e.Frame >= 0 {
		what = fmt.Sprintf("frame %d: %s", e.Frame, e.Reason)
	}
	if e.Reason == faultChecksum {
		return fmt.Sprintf("batch: %s: %016x, want %016x", what, e.Got, e.Want)
	}
	return fmt.Sprintf("batch: %s: %d, want %d", what, e.Got, e.Want)
}

// faultChecksum is the one reason whose numbers are shown in hexadecimal.
const faultChecksum = "checksum"

// Unwrap returns ErrCorrupt and a galgo.Error with CodeInvalidFormat.
func (e *Error) Unwrap() []error { return []error{ErrCorrupt, invalidFormat} }

func headerFault(reason string, got, want uint64) error {
	return &Error{Reason: reason, Frame: -1, Got: got, Want: want}
}

// Validate checks a complete batch, which may be the result of Slice: reserved bytes are zero,
// there are MessageCount frames and at least one, they fill exactly Length bytes, and every
// checksum matches. The error is an *Error.
func (b Batch) Validate() error { return b.validate(false) }

// ValidateProduced is Validate for a batch from a producer. It also checks that the offset delta of
// each frame equals its index, because offsets would otherwise repeat or have gaps.
func (b Batch) ValidateProduced() error { return b.validate(true) }

func (b Batch) validate(dense bool) error {
	if err := b.validateHeader(); err != nil {
		return err
	}
	it := b.Frames()
	for it.Next() {
		f := it.Frame()
		if dense && uint64(f.OffsetDelta()) != uint64(it.Index()) {
			return &Error{Reason: "offset delta", Frame: it.Index(), Got: uint64(f.OffsetDelta()), Want: uint64(it.Index())}
		}
		if got, want := f.Checksum(), xxh3.Hash(f[8:]); got != want {
			return &Error{Reason: faultChecksum, Frame: it.Index(), Got: got, Want: want}
		}
	}
	if err := it.fault(); err != nil {
		return err
	}
	if got, want := b.Checksum(), b.checksum(); got != want {
		return headerFault(faultChecksum, got, want)
	}
	return nil
}

// ValidateLayout is Validate without the checksums. It is for bytes whose integrity is already
// established.
func (b Batch) ValidateLayout() error {
	if err := b.validateHeader(); err != nil {
		return err
	}
	it := b.Frames()
	for it.Next() {
	}
	return it.fault()
}

func (b Batch) validateHeader() error {
	if len(b) < HeaderSize {
		return headerFault("bytes of the header", uint64(len(b)), HeaderSize)
	}
	if got := b.Length(); got != uint64(len(b)) {
		return headerFault("length", got, uint64(len(b)))
	}
	if !codec.AllZero(b[offBatchReserved:HeaderSize]) {
		return headerFault("reserved bytes are not zero", 1, 0)
	}
	if b.MessageCount() == 0 {
		return headerFault("message count", 0, 1)
	}
	return nil
}

// checksumChunk is how many frame checksums are gathered before they are hashed.
const checksumChunk = 128

// checksum computes the correct value of Checksum. The frames must have a valid layout.
func (b Batch) checksum() uint64 {
	return batchChecksum(b[:HeaderSize], b[HeaderSize:])
}

// batchChecksum hashes a header and the checksums of its frames, which need not follow it in
// memory. It does not allocate.
func batchChecksum(header, frames []byte) uint64 {
	if len(frames) < FrameHeaderSize || frames[offEncoding-HeaderSize] == 0 {
		return checksumWith(Producer{}, header, frames)
	}
	return compressedChecksum(header, frames)
}

func checksumWith(p Producer, header, frames []byte) uint64 {
	var h xxh3.Hasher
	var chunk [8 * checksumChunk]byte
	n := copy(chunk[:], header[:offBatchChecksum])
	n += copy(chunk[n:], header[offBatchCount:offBatchReserved])
	n = len(p.appendChecksummed(chunk[:n]))
	if len(frames) >= FrameHeaderSize && frames[offEncoding-HeaderSize] != 0 { // see Compressed
		n += copy(chunk[n:], frames[:8])
	}
	it := FrameIterator{rest: frames}
	for it.Next() {
		if len(chunk)-n < 8 {
			h.Write(chunk[:n])
			n = 0
		}
		n += copy(chunk[n:], it.frame[:8])
	}
	h.Write(chunk[:n])
	return h.Sum64()
}

// Stamp writes the partition, offset and timestamp that the server assigns, and updates the
// checksum. It does not modify the frames. The batch must be valid.
func (b Batch) Stamp(partition, baseOffset, baseTimestamp uint64) {
	h := (*[HeaderSize]byte)(b)
	le.PutUint64(h[offBatchPartition:], partition)
	le.PutUint64(h[offBatchBaseOffset:], baseOffset)
	le.PutUint64(h[offBatchBaseTimestamp:], baseTimestamp)
	le.PutUint64(h[offBatchChecksum:], b.checksum())
}

// Slice selects the frames from..to-1 of a valid batch, without copying them. It writes a header
// for these frames into header, which must have HeaderSize bytes. Together, header and frames form
// the batch that a poll returns. Offset deltas still refer to the base offset of the whole batch.
// The range must be within the batch, and not empty.
func (b Batch) Slice(from, to uint32, header []byte) (frames []byte) {
	count := b.MessageCount()
	if from >= to || to > count {
		panic(fmt.Sprintf("batch: bug: slice %d..%d of a batch of %d messages", from, to, count))
	}
	start := skipFrames(b[HeaderSize:], from)
	end := start + skipFrames(b[HeaderSize+start:], to-from)
	frames = b[HeaderSize+start : HeaderSize+end : HeaderSize+end]
	header = header[:HeaderSize]
	copy(header, b)
	resize(header, frames, to-from)
	return frames
}

// Resize updates the length, count and checksum of a header that was copied from another batch, so that they
// match the frames that follow it in b.
func (b Batch) Resize(messages uint32) { resize(b[:HeaderSize], b[HeaderSize:], messages) }

func resize(header, frames []byte, messages uint32) {
	le.PutUint64(header[offBatchLength:], uint64(HeaderSize+len(frames)))
	le.PutUint32(header[offBatchCount:], messages)
	le.PutUint64(header[offBatchChecksum:], batchChecksum(header, frames))
}

// skipFrames returns the length in bytes of the first n frames.
func skipFrames(frames []byte, n uint32) int {
	it := FrameIterator{rest: frames}
	for range n {
		if !it.Next() {
			panic(fmt.Sprintf("batch: bug: the batch ends before frame %d of %d", it.index+1, n))
		}
	}
	return len(frames) - len(it.rest)
}

// Split returns the first of several concatenated batches, as in a poll response or a segment, and
// the remaining bytes. It validates only the length in the header. The error is an *Error.
func Split(records []byte) (b Batch, rest []byte, err error) {
	if len(records) < HeaderSize {
		return nil, nil, headerFault("bytes of the header", uint64(len(records)), HeaderSize)
	}
	n := Batch(records).Length()
	if n < HeaderSize || n > uint64(len(records)) {
		return nil, nil, headerFault("length, with bytes left", n, uint64(len(records)))
	}
	return Batch(records[:n:n]), records[n:], nil
}

// All iterates over concatenated batches whose lengths are known to be valid.
func All(batches []byte) iter.Seq[Batch] {
	return func(yield func(Batch) bool) {
		for len(batches) > 0 {
			n := Batch(batches).Length()
			if !yield(batches[:n:n]) {
				return
			}
			batches = batches[n:]
		}
	}
}
