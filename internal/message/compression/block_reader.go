package compression

import (
	"encoding/binary"
	"math"

	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// varints reads the numbers of a block. Once bad is set, its results are meaningless.
type varints struct {
	rest []byte
	bad  bool
}

func (r *varints) take(n uint64) (b []byte) {
	r.bad = r.bad || n > uint64(len(r.rest))
	if !r.bad {
		b, r.rest = r.rest[:n], r.rest[n:]
	}
	return b
}

func (r *varints) difference() uint64 {
	v, n := binary.Varint(r.rest)
	r.bad, r.rest = r.bad || n <= 0, r.rest[max(n, 0):]
	return uint64(v)
}

func (r *varints) uint32() uint32 {
	v, n := binary.Uvarint(r.rest)
	r.bad, r.rest = r.bad || n <= 0 || v > math.MaxUint32, r.rest[max(n, 0):]
	return uint32(v)
}

// blockPosition is the state of a blockReader between two messages. It refers to no bytes, so a cache may keep it.
type blockPosition struct {
	next uint64 // the lowest offset that the next message may have
	left uint32 // messages of the current batch
	batchFields
	offsetDelta uint32

	// These are for a block of records.
	tableAt   int
	converter record.Converter
}

// blockReader iterates over the messages of a decompressed block of either kind.
type blockReader struct {
	varints
	blockPosition
	end uint64 // the offset after the block

	// The current message of a block with batch.EncodingBlock.
	id                      [16]byte
	timestampDelta, headers uint32
	data                    []byte // payload and user headers

	// These are for a block of records, which has a table.
	table    []byte
	first    uint64
	baseTime int64
	record   record.Sparse
}

// newBlockReader returns a reader of a whole body.
func newBlockReader(b batch.Batch, plain []byte) blockReader {
	c, _ := b.Compressed()
	k, _ := b.RecordBlock()
	r := blockReader{end: b.BaseOffset() + uint64(b.MessageCount()), table: k.Table, first: b.BaseOffset() + uint64(k.First), baseTime: c.BaseTime}
	r.rest, r.next = plain, b.BaseOffset()
	return r
}

func (r *blockReader) hasRecords() bool { return r.table != nil }

func (r *blockReader) offset() uint64 { return r.base + uint64(r.offsetDelta) }

// scan moves to the next message, and reports whether there is one. After false, call err.
func (r *blockReader) scan() bool {
	switch {
	case r.left == 0 && len(r.rest) == 0 && r.tableAt == len(r.table):
		return false
	case r.hasRecords():
		r.scanRecord()
	default:
		r.scanMessage()
	}
	r.bad = r.bad || r.left == 0 || r.offset() < r.next || r.offset() >= r.end
	r.left, r.next = r.left-1, r.offset()+1
	return !r.bad
}

// beginBatch reads what batchFields.appendAfter has written.
func (r *blockReader) beginBatch(from *varints) {
	r.base, r.time, r.origin = r.base+from.difference(), r.time+from.difference(), r.origin+from.difference()
	r.left, r.offsetDelta = from.uint32(), 0
}

func (r *blockReader) scanMessage() {
	if r.left == 0 {
		r.beginBatch(&r.varints)
	}
	copy(r.id[:], r.take(uint64(len(r.id))))
	r.offsetDelta, r.timestampDelta, r.headers = r.offsetDelta+r.uint32(), r.uint32(), r.uint32()
	r.data = r.take(uint64(r.headers) + uint64(r.uint32()))
}

func (r *blockReader) scanRecord() {
	if r.left == 0 {
		table := varints{rest: r.table[r.tableAt:]}
		r.beginBatch(&table)
		r.converter = readConverter(&table, r.origin)
		r.tableAt, r.bad = len(r.table)-len(table.rest), r.bad || table.bad
	}
	rest, ok := r.record.Cut(r.rest, r.baseTime)
	delta := r.first + uint64(r.record.OffsetDelta) - r.base
	r.rest, r.offsetDelta, r.bad = rest, uint32(delta), r.bad || !ok || delta > math.MaxUint32
}

// encoded returns the current record of a block of records.
func (r *blockReader) encoded() record.Encoded { return r.record.Parse(r.offsetDelta) }

// frameSize returns how many bytes appendFrame would append.
func (r *blockReader) frameSize() int {
	if !r.hasRecords() {
		return batch.FrameHeaderSize + len(r.data)
	}
	e := r.encoded()
	return r.converter.FrameSize(&e)
}

// appendFrame appends the current message as it was before compaction.
func (r *blockReader) appendFrame(dst []byte) []byte {
	if r.hasRecords() {
		e := r.encoded()
		dst = r.converter.AppendFrame(dst, &e)
		r.bad = r.bad || e.Malformed()
		return dst
	}
	start := len(dst)
	dst = append(append(dst, make([]byte, batch.FrameHeaderSize)...), r.data...)
	batch.Frame(dst[start:]).WriteHeader(r.id, r.offsetDelta, r.timestampDelta, r.headers)
	return dst
}

func (r *blockReader) err() error {
	if r.bad {
		return errMalformed
	}
	return nil
}
