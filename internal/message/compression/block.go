package compression

import (
	"encoding/binary"
	"errors"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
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
	// NotesTime sets batch.Compressed.MaxTime, which needs level 7.
	NotesTime bool

	plain, scratch []byte
	previous       batchFields
	messages       uint32
	polled         int    // bytes
	sum            uint64 // see addToSum
	newest         int64  // see ProducerTime
	record         record.Record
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
		ms, _ := ProducerTime(b, f, &k.record)
		k.newest = max(k.newest, ms, 1)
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
	if k.NotesTime {
		c.MaxTime = k.newest
	}
	body := k.plain
	k.scratch = Zstd.Compress(k.scratch[:0], k.plain)
	if isWorthCompressing(k.plain, k.scratch) {
		c.Codec, body = uint8(Zstd), k.scratch
	}
	b, want := batch.NewCompressed(c, body, 0, offsets), k.sum
	b.Stamp(partition, base, time)
	*k = BlockBuilder{NotesTime: k.NotesTime, plain: k.plain[:0], scratch: k.scratch, expander: k.expander}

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

func isWorthCompressing(plain, compressed []byte) bool {
	return len(compressed) < len(plain)-len(plain)/batch.SavingMin
}
