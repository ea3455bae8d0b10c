package batch

// Frame is one message of a batch: a header, the payload and the user headers. A frame from a
// FrameIterator has exactly the length that its header gives.
//
//	off  size  field
//	  0     8  checksum         XXH3-64 of the frame from byte 8
//	  8    16  id
//	 24     4  offset delta     index in the batch
//	 28     4  timestamp delta  µs after the batch's origin timestamp
//	 32     4  user headers length
//	 36     4  payload length
//	 40     8  reserved
//	 48        payload, user headers
type Frame []byte

// Checksum is the checksum field of the frame.
func (f Frame) Checksum() uint64 { return le.Uint64(f) }

// ID is the producer's id of the message.
func (f Frame) ID() [16]byte { return [16]byte(f[8:24]) }

// OffsetDelta is the offset of the message, relative to the batch's base offset.
func (f Frame) OffsetDelta() uint32 { return le.Uint32(f[24:]) }

// TimestampDelta is the timestamp of the message in µs, relative to the batch's origin timestamp.
func (f Frame) TimestampDelta() uint32 { return le.Uint32(f[28:]) }

func (f Frame) headersLength() uint32 { return le.Uint32(f[32:]) }
func (f Frame) payloadLength() uint32 { return le.Uint32(f[36:]) }

// Payload returns the payload. It shares memory with the frame.
func (f Frame) Payload() []byte {
	end := FrameHeaderSize + int(f.payloadLength())
	return f[FrameHeaderSize:end:end]
}

// UserHeaders returns the encoded user headers, or nil if there are none. They share memory with
// the frame.
func (f Frame) UserHeaders() []byte {
	if f.headersLength() == 0 {
		return nil
	}
	return f[FrameHeaderSize+int(f.payloadLength()):]
}

// FrameIterator walks the frames of a batch without allocating.
//
//	it := batch.Frames()
//	for it.Next() {
//		use(it.Index(), it.Frame())
//	}
type FrameIterator struct {
	rest  []byte
	frame Frame
	index int    // of frame, plus one: 0 before the first
	want  uint32 // number of frames according to the header
	bad   string // why Next stopped early
}

// Frames returns an iterator positioned before the first frame. The batch must have a complete
// header. If it is not valid, Next may stop early.
func (b Batch) Frames() FrameIterator {
	return FrameIterator{rest: b[HeaderSize:], want: b.MessageCount()}
}

// FramesIn returns an iterator over valid frames without their batch header, as Batch.Slice returns
// them.
func FramesIn(frames []byte) FrameIterator { return FrameIterator{rest: frames} }

// Next moves to the next frame and reports whether there is one.
func (it *FrameIterator) Next() bool {
	if len(it.rest) == 0 || it.bad != "" {
		return false
	}
	if len(it.rest) < FrameHeaderSize {
		it.bad = "bytes of the header"
		return false
	}
	f := Frame(it.rest)
	// The sum of two 32-bit lengths cannot overflow 64 bits.
	size := FrameHeaderSize + uint64(f.headersLength()) + uint64(f.payloadLength())
	if size > uint64(len(it.rest)) {
		it.bad = "length passes the end"
		return false
	}
	if le.Uint64(f[40:]) != 0 {
		it.bad = "reserved bytes are not zero"
		return false
	}
	it.frame, it.rest = f[:size:size], it.rest[size:]
	it.index++
	return true
}

// Frame returns the frame that Next moved to. It shares memory with the batch.
func (it *FrameIterator) Frame() Frame { return it.frame }

// Index is the index in this batch of the frame that Next moved to. In a slice of
// a batch it differs from the offset delta.
func (it *FrameIterator) Index() int { return it.index - 1 }

// fault returns an error if the frames do not match the batch header. Call it after Next has
// returned false.
func (it *FrameIterator) fault() error {
	if it.bad != "" {
		return &Error{Reason: it.bad, Frame: it.index, Got: uint64(len(it.rest)), Want: FrameHeaderSize}
	}
	if uint64(it.index) != uint64(it.want) {
		return headerFault("message count", uint64(it.want), uint64(it.index))
	}
	return nil
}
