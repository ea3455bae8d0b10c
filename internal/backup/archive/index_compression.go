package archive

import (
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// A checksum does not keep anybody from forging an index, so the memory that one takes is bounded by its size in the
// store. It may expand to expansionFloor bytes, or to expansionMax times that size.
const (
	expansionFloor = 1 << 20
	expansionMax   = 32
)

var (
	compressor = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest)) // The options are valid.
		return e
	})
	decompressor = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true))
		return d
	})
)

func expansionLimit(compressed int) uint64 {
	return min(max(expansionFloor, expansionMax*uint64(compressed)), indexMax)
}

// compressIndex pads an index that compresses better than expandIndex allows. plain must be below indexMax.
func compressIndex(plain []byte) []byte {
	const skippableFrame = 0x184d2a50 // RFC 8878, section 3.1.2
	b := compressor().EncodeAll(plain, nil)
	if uint64(len(plain)) <= expansionLimit(len(b)) {
		return b
	}
	padding := len(plain)/expansionMax - len(b)
	return append(le.AppendUint32(le.AppendUint32(b, skippableFrame), uint32(padding)), make([]byte, padding)...)
}

func expandIndex(b []byte) ([]byte, error) {
	const sizeOmittedBelow = 256 // The encoder states the size of anything larger.
	var h zstd.Header
	if err := h.Decode(b); err != nil {
		return nil, err
	}
	if limit := expansionLimit(len(b)); h.FrameContentSize > limit {
		return nil, fmt.Errorf("its %d bytes expand to %d, and the limit for an index of that size is %d", len(b), h.FrameContentSize, limit)
	}
	return decompressor().DecodeAll(b, make([]byte, 0, max(h.FrameContentSize, sizeOmittedBelow)))
}
