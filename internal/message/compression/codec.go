package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codec is a compression codec, numbered as in Kafka.
type Codec uint8

const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
	// AtEntry is snappy under a number of galgo's own. No client sends or gets it; see Pool.CompressAtEntry.
	AtEntry
)

var codecNames = []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"}

// String returns the name that the topic config compression.type has for the codec.
func (c Codec) String() string {
	if c == AtEntry {
		return Snappy.String()
	}
	return codecNames[c]
}

// AsProduced returns the codec that the producer of a stored batch has used.
func (c Codec) AsProduced() Codec {
	if c == AtEntry {
		return None
	}
	return c
}

// Named returns the codec for a value of compression.type. ok is false if the value leaves the choice to the producer.
func Named(name string) (_ Codec, ok bool) {
	i := slices.Index(codecNames, name)
	return Codec(max(i, 0)), i >= 0
}

// Codecs is a set of codecs.
type Codecs uint8

// All is the set of Kafka's codecs.
const All Codecs = 1<<None | 1<<Gzip | 1<<Snappy | 1<<LZ4 | 1<<Zstd

// Blocks, in such a set, says that its reader also takes blocks of records, in which the batches that were sent are joined.
const Blocks Codecs = 1 << 7

// Only returns the set that has only c.
func (c Codec) Only() Codecs { return 1 << c }

// Has reports whether c is in the set.
func (s Codecs) Has(c Codec) bool { return s&c.Only() != 0 }

// ErrTooLarge is the error for bytes that exceed the limit after decompression.
var ErrTooLarge = errors.New("it is too large after decompression")

// zstdWindowMax is the window of zstd's highest compression level.
const zstdWindowMax = 128 << 20

// The options here are constant and valid, so no constructor fails.
var (
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstdReaders = sync.Pool{New: func() any {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindowMax), zstd.WithDecodeAllCapLimit(true))
		return d
	}}
	writers = [...]sync.Pool{
		Gzip: {New: func() any { return gzip.NewWriter(nil) }},
		LZ4: {New: func() any {
			w := lz4.NewWriter(nil)
			_ = w.Apply(lz4.BlockSizeOption(lz4.Block64Kb)) // readers allocate a block for each batch
			return w
		}},
	}
	zstdWriter = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithSingleSegment(true))
		return e
	})
)

// Compress writes into b, which must be empty. The codec is one of Kafka's.
func (c Codec) Compress(b, plain []byte) []byte {
	switch c {
	case Snappy:
		return s2.EncodeSnappy(b[:cap(b)], plain)
	case Zstd: // in one call, so that the frame header has the content size; without it some clients allocate too little
		return zstdWriter().EncodeAll(plain, b)
	}
	w := writers[c].Get().(interface {
		io.WriteCloser
		Reset(io.Writer)
	})
	defer writers[c].Put(w)
	out := bytes.NewBuffer(b)
	w.Reset(out)
	w.Write(plain) // writing to memory does not fail
	w.Close()
	return out.Bytes()
}

// Decompress writes at most limit bytes into b, which must be empty.
func (c Codec) Decompress(b, compressed []byte, limit int) (_ []byte, err error) {
	switch c {
	case Snappy, AtEntry:
		b, err = unsnappy(b, compressed, limit, s2.Decode)
	case Gzip:
		b, err = inflate(&gzipReaders, (*gzip.Reader).Reset, b, bytes.NewReader(compressed), limit)
	case LZ4:
		b, err = inflate(&lz4Readers, func(r *lz4.Reader, in io.Reader) error { r.Reset(in); return nil }, b, bytes.NewReader(compressed), limit)
	case Zstd:
		b, err = unzstd(b, compressed, limit)
	}
	if err != nil && !errors.Is(err, ErrTooLarge) {
		err = fmt.Errorf("it cannot be decompressed with %v: %w", c, err)
	}
	return b, err
}

func inflate[R io.Reader](pool *sync.Pool, reset func(R, io.Reader) error, b []byte, in *bytes.Reader, limit int) ([]byte, error) {
	r, out := pool.Get().(R), bytes.NewBuffer(b)
	if err := reset(r, in); err != nil {
		return b, err
	}
	if _, err := out.ReadFrom(io.LimitReader(r, int64(limit)+1)); err != nil {
		return b, err
	}
	if out.Len() > limit {
		return b, ErrTooLarge
	}
	_ = reset(r, bytes.NewReader(nil)) // The pool must not keep the input alive.
	pool.Put(r)
	return out.Bytes(), nil
}

// zstdSlack is spare capacity for the largest zstd block, and for what the decoder writes beyond
// it.
const zstdSlack = 256 << 10

// unzstd decodes in one call, so that the output serves as the window. A streaming decoder would
// allocate the window that the header declares, up to 128 MiB even for a few records. Frames from
// streaming encoders do not declare their size, so the buffer grows until the records fit.
func unzstd(b, compressed []byte, limit int) ([]byte, error) {
	d := zstdReaders.Get().(*zstd.Decoder)
	defer zstdReaders.Put(d)
	for size := max(8*len(compressed), zstdSlack); ; size = 4 * cap(b) {
		b = slices.Grow(b[:0], min(size, limit)+zstdSlack)
		out, err := d.DecodeAll(compressed, b)
		// The decoder has several errors for a block that does not fit.
		full := errors.Is(err, zstd.ErrDecoderSizeExceeded) || err != nil && cap(b)-len(out) < zstdSlack
		switch {
		case len(out) > limit || full && cap(b) >= limit+zstdSlack:
			return b, ErrTooLarge
		case err == nil:
			return out, nil
		case !full:
			return b, err
		}
	}
}

// snappyRatioMax exceeds snappy's best compression ratio, which is 64 bytes from 3.
const snappyRatioMax = 32

// Java and Sarama use xerial framing for snappy: this magic, two versions, then length-prefixed
// blocks. Other clients write a single bare block.
const (
	xerialMagic  = "\x82SNAPPY\x00"
	xerialHeader = 16
)

func isXerial(b []byte) bool {
	return len(b) >= xerialHeader && bytes.HasPrefix(b, []byte(xerialMagic))
}

type blockDecoder func(dst, block []byte) ([]byte, error)

func unsnappy(b, compressed []byte, limit int, decode blockDecoder) (_ []byte, err error) {
	if !isXerial(compressed) {
		return appendSnappyBlock(b, compressed, limit, decode)
	}
	for rest := compressed[xerialHeader:]; len(rest) > 0 && err == nil; {
		if len(rest) < 4 || uint64(binary.BigEndian.Uint32(rest)) > uint64(len(rest)-4) {
			return b, io.ErrUnexpectedEOF
		}
		end := 4 + int(binary.BigEndian.Uint32(rest))
		b, err = appendSnappyBlock(b, rest[4:end], limit, decode)
		rest = rest[end:]
	}
	return b, err
}

func appendSnappyBlock(b, block []byte, limit int, decode blockDecoder) ([]byte, error) {
	n, err := s2.DecodedLen(block)
	if err != nil {
		return b, err
	}
	if n > limit-len(b) {
		return b, ErrTooLarge
	}
	if n > snappyRatioMax*len(block) {
		return b, s2.ErrCorrupt
	}
	b = slices.Grow(b, n)[:len(b)+n]
	_, err = decode(b[len(b)-n:], block)
	return b, err
}
