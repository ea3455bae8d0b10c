package compression

import (
	"bytes"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

func FuzzAnAcceptedBatchCanBePolled(f *testing.F) {
	b := batch.NewBuilder(nil)
	b.Add(&galgo.Message{Payload: make([]byte, 1000)})
	frames := b.Finish()[batch.HeaderSize:]
	for c := Gzip; c <= Zstd; c++ {
		f.Add(uint8(c), uint16(len(frames)), c.Compress(nil, frames))
	}
	pool := NewPool(Limits{})
	f.Fuzz(func(t *testing.T, codec uint8, size uint16, compressed []byte) {
		sent := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingFrames, Codec: codec, PlainSize: uint32(size), PolledSize: uint32(size) + batch.HeaderSize}, compressed, 0, 1)
		if !IsProducedFrames(sent) {
			return
		}
		if plain := pool.ExpandProduced(sent); plain.ValidateProduced() == nil {
			if polled, err := new(Expander).Expand(sent); err != nil || !bytes.Equal(polled, plain) {
				t.Errorf("polled %d bytes of %d: %v", len(polled), len(plain), err)
			}
		}
	})
}
