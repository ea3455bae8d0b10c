package compression

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// A block of records is a block whose messages all came as Kafka's records. They stay records, with the offset deltas and
// timestamp deltas of one record batch, so that a fetch sends the stored bytes. All that other readers need besides is in the
// table of batch.RecordBlock, which has for each batch that still has messages, as varints unless a size is given:
//
//	base offset, timestamp, origin timestamp and number of messages, as in a block;
//	span, in ms; codec of the producer, 1 byte; seed, 8 bytes

// RecordBlockBuilder builds blocks of records.
type RecordBlockBuilder struct {
	encodeAtEntry func(dst, src []byte) []byte

	table, records, scratch []byte
	previous                batchFields
	left                    uint32 // records that the last row of the table still expects
	described               batch.Compressed
	first, last             uint64 // offsets
	sum                     uint64 // see addRecordToSum
}

// NewRecordBlockBuilder returns an empty builder. See Limits for reproducible.
func NewRecordBlockBuilder(reproducible bool) *RecordBlockBuilder {
	return &RecordBlockBuilder{encodeAtEntry: encoderAtEntry(reproducible)}
}

// Size returns the size of the block so far, without compression.
func (k *RecordBlockBuilder) Size() int { return len(k.table) + len(k.records) }

// Add adds the messages of a batch that HasRecords for whose index keep returns true.
func (k *RecordBlockBuilder) Add(u *Unpacked, keep func(index uint32) bool) error {
	err := u.eachRecord(func(r *storedRecord, index uint32) bool {
		if !keep(index) {
			return true
		}
		if k.left == 0 {
			k.beginBatch(r, index, keep)
		}
		return k.add(r)
	})
	if err == nil && k.left != 0 {
		return errMalformed
	}
	return err
}

// beginBatch adds the row for the first record that stays of its batch.
func (k *RecordBlockBuilder) beginBatch(r *storedRecord, index uint32, keep func(uint32) bool) {
	for i := range r.left {
		if keep(index + i) {
			k.left++
		}
	}
	k.table = appendConverter(r.appendAfter(k.table, k.previous, k.left), &r.converter)
	k.previous = r.batchFields
	k.described.PolledSize += batch.HeaderSize
	// Producers leave the batches uncompressed that would not shrink, so any codec among the batches is that of the block.
	if k.described.Codec == uint8(None) {
		k.described.Codec = r.converter.Codec
	}
}

// add reports whether the record is valid.
func (k *RecordBlockBuilder) add(r *storedRecord) bool {
	c := &k.described
	if c.Messages == 0 {
		k.first, c.BaseTime, c.MaxTime = r.offset, r.Time, r.Time
	}
	e := r.Parse(uint32(r.offset - r.base))
	c.Messages, c.MaxTime, c.PolledSize = c.Messages+1, max(c.MaxTime, r.Time), c.PolledSize+uint32(r.converter.FrameSize(&e))
	moved := record.Sparse{Time: r.Time, OffsetDelta: int64(r.offset - k.first), Fields: r.Fields}
	k.records = moved.Append(k.records, c.BaseTime)
	k.last, k.left, k.sum = r.offset, k.left-1, addRecordToSum(k.sum, r)
	return !e.Malformed()
}

func appendConverter(b []byte, c *record.Converter) []byte {
	b = binary.AppendUvarint(b, uint64(c.Newest-c.Oldest))
	return binary.LittleEndian.AppendUint64(append(b, c.Codec), c.Seed)
}

func readConverter(from *varints, origin uint64) record.Converter {
	c := batch.Compressed{Span: from.uint32()}
	fixed := from.take(1 + 8)
	if !from.bad {
		c.Codec, c.Seed = fixed[0], binary.LittleEndian.Uint64(fixed[1:])
	}
	return converterOf(&c, int64(origin/1000))
}

// addRecordToSum adds all to a checksum that a message is made from.
func addRecordToSum(sum uint64, r *storedRecord) uint64 {
	c := &r.converter
	for _, n := range [...]uint64{r.base, r.time, r.origin, c.Seed, uint64(c.Codec), uint64(c.Newest), r.offset, uint64(r.Time), xxh3.Hash(r.Fields)} {
		sum = mix(sum, n)
	}
	return sum
}

// Finish is that of a BlockBuilder. The builder must have messages, and the offsets must not exceed batch.RecordBlockSpan.
func (k *RecordBlockBuilder) Finish(partition, base uint64, offsets uint32, time uint64) (batch.Batch, error) {
	c, records := k.described, k.compress()
	c.Encoding, c.PlainSize = batch.EncodingRecordBlock, uint32(len(k.records))
	switch {
	case !isWorthCompressing(k.records, records):
		c.Codec, records = uint8(None), k.records
	case Codec(c.Codec) == None:
		c.Codec = uint8(AtEntry)
	}
	head := batch.RecordBlock{First: uint32(k.first - base), Last: uint32(k.last - base), Table: k.table}
	b, want := batch.NewCompressed(c, slices.Concat(head.Append(nil), records), 0, offsets), k.sum
	b.Stamp(partition, base, time)
	*k = RecordBlockBuilder{encodeAtEntry: k.encodeAtEntry, table: k.table[:0], records: k.records[:0], scratch: k.scratch}
	k.scratch = slices.Grow(k.scratch[:0], UnpackedSize(b))
	return b, checkRecordBlock(b, k.scratch, want)
}

func (k *RecordBlockBuilder) compress() []byte {
	codec := Codec(k.described.Codec)
	if codec == None {
		k.scratch = k.encodeAtEntry(k.scratch[:cap(k.scratch)], k.records)
	} else {
		k.scratch = codec.Compress(k.scratch[:0], k.records)
	}
	return k.scratch
}

// checkRecordBlock reads a block back, because it is about to become the only copy of its messages.
func checkRecordBlock(b batch.Batch, space []byte, want uint64) error {
	err := b.ValidateStoredLayout()
	if err != nil {
		return errors.Join(errBlockDiffers, err)
	}
	got := uint64(0)
	u, err := Unpack(b, space)
	if err == nil {
		err = u.eachRecord(func(r *storedRecord, _ uint32) bool {
			got = addRecordToSum(got, r)
			return true
		})
	}
	if err != nil || got != want {
		return errors.Join(errBlockDiffers, err)
	}
	return nil
}
