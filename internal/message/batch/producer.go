package batch

import "math"

// Producer identifies a batch of an idempotent producer of Iggy's protocol 0.12. It travels in the reserved bytes of the
// header. The partition's table of producers keeps it, so it is not stored with the batch.
//
//	off  size  field
//	 52     1  present   1
//	 53     3  zero
//	 56     8  id        at most 2^63-1
//	 64     2  epoch     at most 32767
//	 66     2  zero
//	 68     4  sequence  of the first message, at most 2^31-1
//
// The batch checksum covers present, id, epoch and sequence between the message count and the checksums of the frames.
type Producer struct {
	Present  bool
	ID       int64
	Epoch    int16
	Sequence int32
}

const offProducerEnd = 72

func (p Producer) appendChecksummed(b []byte) []byte {
	if !p.Present {
		return b
	}
	return le.AppendUint32(le.AppendUint16(le.AppendUint64(append(b, 1), uint64(p.ID)), uint16(p.Epoch)), uint32(p.Sequence))
}

// SetProducer writes a producer into a valid batch, as a client does, and updates the checksum.
func (b Batch) SetProducer(p Producer) {
	b[offBatchReserved] = 1
	le.PutUint64(b[56:], uint64(p.ID))
	le.PutUint16(b[64:], uint16(p.Epoch))
	le.PutUint32(b[68:], uint32(p.Sequence))
	le.PutUint64(b[offBatchChecksum:], checksumWith(p, b[:HeaderSize], b[HeaderSize:]))
}

// TakeProducer removes the producer from an untrusted batch, if it has one, and updates the checksum. The caller then
// validates the batch. The error is an *Error.
func (b Batch) TakeProducer() (Producer, error) {
	if len(b) < HeaderSize || b[offBatchReserved] == 0 {
		return Producer{}, nil
	}
	id, epoch, sequence := le.Uint64(b[56:]), le.Uint32(b[64:]), le.Uint32(b[68:])
	if le.Uint32(b[offBatchReserved:]) != 1 || id > math.MaxInt64 || epoch > math.MaxInt16 || sequence > math.MaxInt32 {
		return Producer{}, headerFault("a field of the producer is out of range", 1, 0)
	}
	p := Producer{true, int64(id), int16(epoch), int32(sequence)}
	if got, want := b.Checksum(), checksumWith(p, b[:HeaderSize], b[HeaderSize:]); got != want {
		return Producer{}, headerFault(faultChecksum, got, want)
	}
	clear(b[offBatchReserved:offProducerEnd])
	le.PutUint64(b[offBatchChecksum:], b.checksum())
	return p, nil
}
