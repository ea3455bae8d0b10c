package compression

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/batch"
	"galgo/internal/record"
)

// A batch stays uncompressed unless compression saves at least 1/savingMin of it, because every read would cost CPU for nothing.
const savingMin = 16

// Compress returns a valid batch from a producer in compressed form, or b itself if it does not compress well.
func (p *Pool) Compress(b batch.Batch, c Codec) (stored batch.Batch) {
	if p == nil {
		return compress(new([]byte), b, c)
	}
	p.with(p.compressors, len(b), func(buffer *[]byte) { stored = compress(buffer, b, c) })
	return stored
}

func compress(buffer *[]byte, b batch.Batch, c Codec) batch.Batch {
	frames := b[batch.HeaderSize:]
	*buffer = c.Compress(*buffer, frames)
	if batch.CompressedHeaderSize+len(*buffer) > len(b)-len(b)/savingMin {
		return b
	}
	described := batch.Compressed{Encoding: batch.EncodingFrames, Codec: uint8(c), PlainSize: uint32(len(frames)), PolledSize: uint32(len(b))}
	return batch.NewCompressed(described, *buffer, b.OriginTimestamp(), b.MessageCount())
}

// Selection selects messages of a compressed batch.
type Selection struct {
	Group    uint64 // of the partition that stores the batch
	From, To uint32 // the messages From..To-1, by their index in the batch
	Bytes    int    // limits the size of the result
	// AtLeastOne includes the first message even if it exceeds Bytes.
	AtLeastOne bool
}

// Append decompresses the selected messages of a batch that has passed ValidateStored, and appends them to dst as a
// batch for a poll. It returns how many have fit. If none has, it appends nothing.
func (p *Pool) Append(dst []byte, b batch.Batch, want Selection) (_ []byte, messages uint32, err error) {
	err = p.withPlain(b, want.Group, func(plain []byte) (inPart bool, err error) {
		dst, messages, err = appendSelected(dst, b, plain, want)
		return want.From+messages < b.MessageCount(), err
	})
	return dst, messages, err
}

// withPlain calls read with the decompressed body of a batch. The body is cached if read has used it only in part.
func (p *Pool) withPlain(b batch.Batch, group uint64, read func(plain []byte) (inPart bool, err error)) (err error) {
	if p == nil {
		plain, err := decompress(nil, b)
		if err == nil {
			_, err = read(plain)
		}
		return err
	}
	c, _ := b.Compressed()
	p.with(p.decompressors, int(c.PlainSize), func(buffer *[]byte) {
		key, inPart := cacheKey{group, b.BaseTimestamp(), b.Checksum()}, false
		if plain := p.cache.get(key); plain != nil {
			_, err = read(plain)
			return
		}
		if *buffer, err = decompress(*buffer, b); err != nil {
			return
		}
		if inPart, err = read(*buffer); err == nil && inPart {
			p.cache.put(key, *buffer)
		}
	})
	return err
}

// appendSelected is Append for a batch whose body is decompressed.
func appendSelected(dst []byte, b batch.Batch, plain []byte, want Selection) (_ []byte, messages uint32, err error) {
	out := output{Selection: want, start: len(dst), bytes: append(dst, b[:batch.HeaderSize]...)}
	if c, _ := b.Compressed(); c.Encoding == batch.EncodingFrames {
		err = out.copyFrames(plain)
	} else {
		err = out.convertRecords(plain, c, int64(b.OriginTimestamp()/1000))
	}
	if err != nil || out.messages == 0 {
		return dst, 0, err
	}
	batch.Batch(out.bytes[out.start:]).Resize(out.messages)
	return out.bytes, out.messages, nil
}

// decompress writes the body of a compressed batch into buffer, which must be empty.
func decompress(buffer []byte, b batch.Batch) (plain []byte, err error) {
	c, body := b.Compressed()
	switch codec, size := Codec(c.Codec), int(c.PlainSize); {
	case codec == None && b.IsBlock():
		plain = append(buffer, body...)
	case codec == None || codec > Zstd:
		return nil, fmt.Errorf("there is no codec %d", codec)
	default:
		plain, err = codec.Decompress(slices.Grow(buffer, size+zstdSlack), body, size)
	}
	if err == nil && len(plain) != int(c.PlainSize) {
		err = fmt.Errorf("it has %d bytes after decompression, want %d", len(plain), c.PlainSize)
	}
	return plain, err
}

var errMalformed = errors.New("its messages are malformed after decompression")

// output is a batch that is being appended to a buffer.
type output struct {
	Selection
	bytes    []byte
	start    int // of the batch
	messages uint32
}

func (o *output) complete() bool { return o.From+o.messages == o.To }

func (o *output) fits(frame int) bool {
	return len(o.bytes)-o.start+frame <= o.Bytes || o.AtLeastOne && o.messages == 0
}

func (o *output) copyFrames(frames []byte) error {
	for it := batch.FramesIn(frames); !o.complete(); {
		switch {
		case !it.Next():
			return errMalformed
		case uint32(it.Index()) < o.From:
		case !o.fits(len(it.Frame())):
			return nil
		default:
			o.bytes, o.messages = append(o.bytes, it.Frame()...), o.messages+1
		}
	}
	return nil
}

func (o *output) convertRecords(records []byte, c batch.Compressed, oldest int64) error {
	converter := record.Converter{Seed: c.Seed, Codec: c.Codec, Oldest: oldest, Newest: oldest + int64(c.Span)}
	all := record.NewScanner(records, c.BaseTime)
	for all.Skip(o.From); !o.complete(); o.messages++ {
		r := all.Next()
		if !o.fits(batch.FrameHeaderSize + len(r.Value)) { // This spares the buffer a large value that is removed again.
			break
		}
		longer := converter.AppendFrame(o.bytes, &r)
		if r.Malformed() {
			return errMalformed
		}
		if !o.fits(len(longer) - len(o.bytes)) {
			break
		}
		o.bytes = longer
	}
	return nil
}
