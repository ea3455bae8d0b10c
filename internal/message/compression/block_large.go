package compression

import (
	"errors"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// pieceSize is how much of a large block is compressed at a time. Each piece is a frame of zstd, whose decoders join them.
const pieceSize = 1 << 20

// IntoBlock returns the block that takes the place of the batch, with the messages for whose index keep returns true. It empties u.
//
// A BlockBuilder needs several times the size of a batch. This needs the size of its result, for which it passes over the messages
// several times. Smaller blocks are not possible, because the records of a segment must differ in their timestamps.
func (u *Unpacked) IntoBlock(keep func(index uint32) bool) (batch.Batch, error) {
	w := largeBlock{source: u, keep: keep}
	if err := w.count(); err != nil {
		return nil, err
	}
	c := batch.Compressed{Encoding: batch.EncodingBlock, PolledSize: uint32(w.polled), Messages: w.messages}
	var scratch []byte
	size := 0
	w.eachPiece(func(piece []byte) {
		scratch = Zstd.Compress(scratch[:0], piece)
		c.PlainSize, size = c.PlainSize+uint32(len(piece)), size+len(scratch)
	})
	// A reader holds a compressed block in both forms, which is too much for a small node unless one is much smaller.
	if size <= int(c.PlainSize)/2 {
		c.Codec = uint8(Zstd)
	} else {
		size = int(c.PlainSize)
	}
	b := batch.Batch(buffer.GrowFor(buffer.Lead, nil, batch.CompressedHeaderSize+size)[:batch.CompressedHeaderSize])
	w.eachPiece(func(piece []byte) {
		if Codec(c.Codec) == Zstd {
			piece = Zstd.Compress(scratch[:0], piece)
		}
		b = append(b, piece...)
	})
	b = batch.AppendCompressed(b[:0], c, b[batch.CompressedHeaderSize:], 0, u.offsets) // The body is in its place already.
	b.Stamp(u.partition, u.base, u.time)
	*u = Unpacked{} // Its memory is needed for the check.
	return b, checkLargeBlock(b, w.sum)
}

// checkLargeBlock reads a block back, because it is about to become the only copy of its messages.
func checkLargeBlock(b batch.Batch, want uint64) error {
	u, err := Unpack(b, buffer.GrowFor(buffer.Lead, nil, UnpackedSize(b)))
	got := uint64(0)
	if err == nil {
		err = u.Each(func(m *Message, _ uint32) error {
			got = m.addToSum(got)
			return nil
		})
	}
	if err != nil || got != want {
		return errors.Join(errBlockDiffers, err)
	}
	return nil
}

func (m *Message) addToSum(sum uint64) uint64 {
	for _, n := range [...]uint64{m.base, m.time, m.origin, uint64(m.offsetDelta), uint64(m.timestampDelta), xxh3.Hash(m.id[:]), xxh3.Hash(m.Payload), xxh3.Hash(m.UserHeaders)} {
		sum = mix(sum, n)
	}
	return sum
}

// largeBlock writes the body of a block in pieces.
type largeBlock struct {
	source *Unpacked
	keep   func(index uint32) bool

	counts   []uint32 // of the messages of each batch in the block. There are several batches only if the source is a block.
	messages uint32
	polled   int
	sum      uint64
}

func (w *largeBlock) count() error {
	var open batchFields
	return w.source.Each(func(m *Message, index uint32) error {
		if !w.keep(index) {
			return nil
		}
		if w.messages == 0 || m.batchFields != open {
			open, w.counts, w.polled = m.batchFields, append(w.counts, 0), w.polled+batch.HeaderSize
		}
		w.counts[len(w.counts)-1]++
		w.messages, w.polled, w.sum = w.messages+1, w.polled+batch.FrameHeaderSize+len(m.Payload)+len(m.UserHeaders), m.addToSum(w.sum)
		return nil
	})
}

// eachPiece follows count.
func (w *largeBlock) eachPiece(take func([]byte)) {
	var (
		piece, head = make([]byte, 0, pieceSize), []byte(nil)
		previous    batchFields
		counts      = w.counts
		left, delta uint32
	)
	_ = w.source.Each(func(m *Message, index uint32) error { // It has not failed in count.
		if !w.keep(index) {
			return nil
		}
		head = head[:0]
		if left == 0 {
			left, counts, delta = counts[0], counts[1:], 0
			head, previous = m.appendAfter(head, previous, left), m.batchFields
		}
		head = m.appendHead(head, delta)
		left, delta = left-1, m.offsetDelta
		for _, rest := range [...][]byte{head, m.Payload, m.UserHeaders} {
			for len(piece)+len(rest) > pieceSize {
				n := pieceSize - len(piece)
				take(append(piece, rest[:n]...))
				piece, rest = piece[:0], rest[n:]
			}
			piece = append(piece, rest...)
		}
		return nil
	})
	take(piece)
}
