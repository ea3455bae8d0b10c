package compression

import (
	"encoding/binary"
	"errors"
	"math"

	"galgo/internal/message/batch"
)

// A block is a compressed batch that holds the messages which compaction has kept of several batches. Its header
// describes what it replaces: the base offset and the count give the offsets that it covers, and the timestamp is that
// of the last batch among them. The records of a segment therefore cover all its offsets, with or without compaction.
//
// The body has the batches that still have messages, in order. All numbers are varints:
//
//	batch    base offset, timestamp and origin timestamp, each as the signed difference from
//	         the previous batch, or from 0; number of messages; the messages
//	message  id, 16 bytes; offset delta, as the difference from the previous message of the batch;
//	         timestamp delta; length of the user headers; length of the payload; payload; user headers
//
// Checksums do not compress, so they are left out. A read computes the same ones again.

// BlockBuilder builds blocks. The zero value is ready for use.
type BlockBuilder struct {
	plain, scratch []byte
	previous       batchFields
	messages       uint32
	polled         int    // bytes
	sum            uint64 // see addToSum
	expander       Expander
}

// batchFields are the fields of a batch header that a block keeps.
type batchFields struct{ base, time, origin uint64 }

func fieldsOf(b batch.Batch) batchFields {
	return batchFields{b.BaseOffset(), b.BaseTimestamp(), b.OriginTimestamp()}
}

// Size returns the size of the block so far, without compression.
func (k *BlockBuilder) Size() int { return len(k.plain) }

// Add adds the messages of an uncompressed batch for whose index keep returns true.
func (k *BlockBuilder) Add(b batch.Batch, keep func(index uint32) bool) {
	n := uint32(0)
	for i := range b.MessageCount() {
		if keep(i) {
			n++
		}
	}
	if n == 0 {
		return
	}
	fields := fieldsOf(b)
	k.plain = fields.appendAfter(k.plain, k.previous, n)
	k.previous, k.messages, k.polled = fields, k.messages+n, k.polled+batch.HeaderSize
	delta := uint32(0)
	for it := b.Frames(); it.Next(); {
		f := it.Frame()
		if !keep(uint32(it.Index())) {
			continue
		}
		var m Message
		m.read(f)
		k.plain = append(m.appendHead(k.plain, delta), f[batch.FrameHeaderSize:]...)
		delta, k.polled, k.sum = f.OffsetDelta(), k.polled+len(f), addToSum(k.sum, fields, f)
	}
}

// appendAfter appends the start of a batch in a block.
func (f batchFields) appendAfter(b []byte, previous batchFields, messages uint32) []byte {
	b = binary.AppendVarint(b, int64(f.base-previous.base))
	b = binary.AppendVarint(b, int64(f.time-previous.time))
	b = binary.AppendVarint(b, int64(f.origin-previous.origin))
	return binary.AppendUvarint(b, uint64(messages))
}

// appendHead appends what precedes the payload in a block.
func (m *Message) appendHead(b []byte, previousDelta uint32) []byte {
	b = append(b, m.id[:]...)
	for _, n := range [...]uint32{m.offsetDelta - previousDelta, m.timestampDelta, uint32(len(m.UserHeaders)), uint32(len(m.Payload))} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func mix(sum, n uint64) uint64 { return (sum ^ n) * 0x9e3779b97f4a7c15 }

// addToSum adds all that a consumer sees of a message to a checksum.
func addToSum(sum uint64, b batchFields, f batch.Frame) uint64 {
	for _, n := range [...]uint64{b.base, b.time, b.origin, f.Checksum()} {
		sum = mix(sum, n)
	}
	return sum
}

var errBlockDiffers = errors.New("a new block does not read back as the messages that were added to it")

// Finish returns the block that covers the given number of offsets from base on, and empties the builder. It reads the
// block back first, because the block is about to become the only copy of its messages.
func (k *BlockBuilder) Finish(partition, base uint64, offsets uint32, time uint64) (batch.Batch, error) {
	c := batch.Compressed{Encoding: batch.EncodingBlock, PlainSize: uint32(len(k.plain)), PolledSize: uint32(k.polled), Messages: k.messages}
	body := k.plain
	if k.scratch = Zstd.Compress(k.scratch[:0], k.plain); len(k.scratch) < len(body)-len(body)/batch.SavingMin {
		c.Codec, body = uint8(Zstd), k.scratch
	}
	b, want := batch.NewCompressed(c, body, 0, offsets), k.sum
	b.Stamp(partition, base, time)
	*k = BlockBuilder{plain: k.plain[:0], scratch: k.scratch, expander: k.expander}

	batches, err := k.expander.Expand(b)
	got := uint64(0)
	for one := range batch.All(batches) {
		for it := one.Frames(); it.Next(); {
			got = addToSum(got, fieldsOf(one), it.Frame())
		}
	}
	if err != nil || got != want {
		return nil, errors.Join(errBlockDiffers, err)
	}
	return b, nil
}

// blockReader iterates over the messages of a decompressed block.
type blockReader struct {
	rest      []byte
	next, end uint64 // the next message must have an offset in this range
	left      uint64 // messages of the current batch
	bad       bool

	// The current message.
	batchFields
	id                                   [16]byte
	offsetDelta, timestampDelta, headers uint32
	data                                 []byte // payload and user headers
}

func (r *blockReader) offset() uint64 { return r.base + uint64(r.offsetDelta) }

// scan moves to the next message, and reports whether there is one. After false, call err.
func (r *blockReader) scan() bool {
	if r.left == 0 {
		if len(r.rest) == 0 {
			return false
		}
		r.base, r.time, r.origin = r.base+r.difference(), r.time+r.difference(), r.origin+r.difference()
		r.left, r.offsetDelta = uint64(r.uint32()), 0
	}
	copy(r.id[:], r.take(uint64(len(r.id))))
	r.offsetDelta, r.timestampDelta, r.headers = r.offsetDelta+r.uint32(), r.uint32(), r.uint32()
	r.data = r.take(uint64(r.headers) + uint64(r.uint32()))
	r.bad = r.bad || r.left == 0 || r.offset() < r.next || r.offset() >= r.end
	r.left, r.next = r.left-1, r.offset()+1
	return !r.bad
}

func (r *blockReader) err() error {
	if r.bad {
		return errMalformed
	}
	return nil
}

func (r *blockReader) take(n uint64) (b []byte) {
	if r.bad = r.bad || n > uint64(len(r.rest)); !r.bad {
		b, r.rest = r.rest[:n], r.rest[n:]
	}
	return b
}

func (r *blockReader) difference() uint64 {
	v, n := binary.Varint(r.rest)
	r.bad, r.rest = r.bad || n <= 0, r.rest[max(n, 0):]
	return uint64(v)
}

func (r *blockReader) uint32() uint32 {
	v, n := binary.Uvarint(r.rest)
	r.bad, r.rest = r.bad || n <= 0 || v > math.MaxUint32, r.rest[max(n, 0):]
	return uint32(v)
}

// BlockSelection selects the first messages of a block that are at or after an offset and a time.
type BlockSelection struct {
	Group        uint64 // of the partition that stores the block
	Offset, Time uint64
	Count        uint32
	Bytes        int  // limits the size of the result
	AtLeastOne   bool // includes the first message even if it exceeds Bytes
}

// BlockResult describes the messages that were read from a block.
type BlockResult struct {
	Messages    uint32
	First, Last uint64 // offsets, if there are messages
	More        bool   // a limit has ended the read
}

// AppendBlock appends the selected messages of a block that has passed ValidateStored to dst, as batches for a poll.
func (p *Pool) AppendBlock(dst []byte, b batch.Batch, want BlockSelection) (_ []byte, got BlockResult, err error) {
	err = p.withBody(b, want.Group, max(want.Offset, b.BaseOffset()), func(y body) (inPart bool, err error) {
		dst, got, err = appendBlock(dst, b, y, want)
		return got.More, err
	})
	return dst, got, err
}

func appendBlock(dst []byte, b batch.Batch, y body, want BlockSelection) (_ []byte, got BlockResult, _ error) {
	r, begin := y.blockReader(), len(dst)
	var open batchFields // of the batch that is being appended, at dst[start:]
	start, messages := 0, uint32(0)
	finish := func() {
		if messages > 0 {
			batch.Batch(dst[start:]).WriteStampedHeader(b.PartitionID(), open.base, open.time, open.origin, messages)
		}
	}
	for r.scan() {
		if r.offset() < want.Offset || r.time < want.Time {
			continue
		}
		size, begins := batch.FrameHeaderSize+len(r.data), messages == 0 || r.batchFields != open
		if begins {
			size += batch.HeaderSize
		}
		if got.More = got.Messages == want.Count || len(dst)-begin+size > want.Bytes && !(want.AtLeastOne && got.Messages == 0); got.More {
			break
		}
		if begins {
			finish()
			open, start, messages = r.batchFields, len(dst), 0
			dst = append(dst, make([]byte, batch.HeaderSize)...)
		}
		frame := len(dst)
		dst = append(append(dst, make([]byte, batch.FrameHeaderSize)...), r.data...)
		batch.Frame(dst[frame:]).WriteHeader(r.id, r.offsetDelta, r.timestampDelta, r.headers)
		if got.Messages == 0 {
			got.First = r.offset()
		}
		messages, got.Messages, got.Last = messages+1, got.Messages+1, r.offset()
	}
	if err := r.err(); err != nil {
		return dst[:begin], BlockResult{}, err
	}
	if y.cut && !got.More {
		return dst[:begin], BlockResult{}, errCut
	}
	finish()
	return dst, got, nil
}

// AppendOffsets appends the offsets of the messages in a block that has passed ValidateStored.
func (p *Pool) AppendOffsets(offsets []uint64, b batch.Batch, group uint64) ([]uint64, error) {
	err := p.withBody(b, group, b.BaseOffset(), func(y body) (inPart bool, _ error) {
		if y.cut {
			return false, errCut
		}
		r := y.blockReader()
		for r.scan() {
			offsets = append(offsets, r.offset())
		}
		return true, r.err() // A read of some of the messages follows.
	})
	return offsets, err
}
