package records

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
	"sync/atomic"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
)

// Style holds the topic settings that affect how messages are encoded as records.
type Style struct {
	Codec      compression.Codec
	AsProduced bool  // each batch keeps the codec that its producer used, instead of Codec
	AppendTime bool  // records have the server's time, not the producer's
	Base       int64 // is added to all offsets
	Share      bool  // records that are stored as Kafka encodes them, and large values, may go to Encoder.Shared instead of being copied

	// From and To, unless To is 0, are the stored offsets that the client wants, without To itself. A batch that is stored as
	// uncompressed records is cut to them.
	From, To uint64

	// With Apart, no stored batch from the offset ApartFrom on is joined to another. A mirror can hide only whole batches (M23).
	Apart     bool
	ApartFrom uint64

	// Native asks for the batches of native.go. With AsProduced, Codec is then that of the messages whose producer has used none.
	Native bool

	// AppendTimeAt, if set, replaces AppendTime for the batch that was stored at a time in µs.
	AppendTimeAt func(stored uint64) bool

	// Memos let encoders of the same chunks share the work for their checksums. They are by chunk, and any may be nil or missing.
	Memos []*atomic.Uint64

	control bool
	memo    *atomic.Uint64 // of one stored batch
}

// of returns the style of one stored batch.
func (s Style) of(header batch.Batch) Style {
	if s.AppendTimeAt != nil {
		s.AppendTime = s.AppendTimeAt(header.BaseTimestamp())
	}
	return s
}

// joinBelow is the size up to which stored batches are merged before compression.
const joinBelow = 64 << 10

// shareFrom is the size from which a copy costs more than another piece in a write.
const shareFrom = 4 << 10

// shareValueFrom is shareFrom for a value, which divides its batch into two more pieces.
const shareValueFrom = 256 << 10

// Shared is a part of a chunk that belongs at a position of an Encoder's output.
type Shared struct {
	At      int
	Records []byte
}

// Encoder converts the chunks of a poll to Kafka record batches. It is reusable.
type Encoder struct {
	Shared []Shared // in order; the caller empties it

	record  record.Record
	scratch []byte

	// State of the record batch being written.
	base, last, count int64
	baseTime, maxTime int64
	sharesValues      bool
}

// Append appends record batches with all messages of the chunks. plain is their size without compression.
func (e *Encoder) Append(b []byte, chunks [][]byte, style Style) (_ []byte, plain int) {
	for all := len(chunks); len(chunks) > 0; {
		start, s := len(b), style.of(chunks[0])
		if s.Native {
			longer, rest, ok := e.appendNative(b, chunks, s)
			if ok {
				b, chunks, plain = longer, rest, plain+len(longer)-start
				continue
			}
		}
		if batch.Batch(chunks[0]).IsCompressed() {
			c, _ := batch.Batch(chunks[0]).Compressed()
			plain += HeaderSize + int(c.PlainSize)
			if i := all - len(chunks); i < len(s.Memos) {
				s.memo = s.Memos[i]
			}
			b, chunks = e.appendCompressed(b, chunks[0], s), chunks[1:]
			continue
		}
		if s.AsProduced {
			_, frames, _ := batch.CutChunks(chunks)
			s.Codec = producedWith(batch.Frame(frames))
		}
		b, e.count = append(b, make([]byte, HeaderSize)...), 0
		before := len(e.Shared)
		e.sharesValues = s.Share && s.Codec == compression.None
		b, chunks = e.appendStored(b, chunks, s)
		for len(chunks) > 0 && len(b)-start < joinBelow && e.joins(chunks, s) {
			b, chunks = e.appendStored(b, chunks, s)
		}
		plain += len(b) - start
		if s.Codec != compression.None {
			e.scratch = s.Codec.Compress(e.scratch[:0], b[start+HeaderSize:])
			b = append(b[:start+HeaderSize], e.scratch...)
		}
		e.sharesValues = false
		if len(e.Shared) > before {
			plain += e.writeHeaderAround(b, start, e.Shared[before:], s)
		} else {
			e.writeHeader(b[start:], nil, s)
		}
	}
	return b, plain
}

// writeHeaderAround is writeHeader for the batch from start on, whose shared values are not in b. It returns their size.
func (e *Encoder) writeHeaderAround(b []byte, start int, values []Shared, s Style) (size int) {
	at := start + HeaderSize
	header := b[start:at]
	e.writeHeader(header, nil, s)
	sum := be.Uint32(header[atCRC:])
	for _, v := range values {
		sum = crc32.Update(crc32.Update(sum, castagnoli, b[at:v.At]), castagnoli, v.Records)
		at, size = v.At, size+len(v.Records)
	}
	be.PutUint32(header[atCRC:], crc32.Update(sum, castagnoli, b[at:]))
	be.PutUint32(header[atLength:], uint32(len(b)-start+size-atLeaderEpoch))
	return size
}

// Prepare sets the memos of the style, so that Append need not read the records that it shares.
func (e *Encoder) Prepare(chunks [][]byte, style Style) {
	var header [HeaderSize]byte
	for i := 0; i < len(style.Memos); {
		if stored := batch.Batch(chunks[i]); stored.IsCompressed() {
			s := style.of(stored)
			s.memo = style.Memos[i]
			e.writeHeaderOf(header[:], stored, s)
			i++
		} else {
			_, _, rest := batch.CutChunks(chunks[i:])
			i = len(chunks) - len(rest)
		}
	}
}

// AppendControl appends a batch with one commit marker at an offset. Clients do not hand it to their program, and go on
// after it. Nothing else takes all of them over a gap at the end of a partition.
func (e *Encoder) AppendControl(b []byte, offset, time int64) []byte {
	const version, commit, coordinatorEpoch = "\x00\x00", "\x00\x01", "\x00\x00\x00\x00"
	start := len(b)
	e.record = record.Record{Key: []byte(version + commit)}
	e.base, e.last, e.count, e.baseTime, e.maxTime = offset, offset, 1, time, time
	b = e.appendRecord(append(b, make([]byte, HeaderSize)...), 0, []byte(version+coordinatorEpoch))
	e.writeHeader(b[start:], nil, Style{control: true})
	return b
}

// joins reports whether the next stored batch may be added to the record batch. To compress the few messages that
// compaction leaves of each batch separately would cost much CPU, and save nothing.
func (e *Encoder) joins(chunks [][]byte, s Style) bool {
	if s.Codec == compression.None || s.AppendTime || s.of(chunks[0]).AppendTime || batch.Batch(chunks[0]).IsCompressed() {
		return false
	}
	header, frames, _ := batch.CutChunks(chunks)
	if s.Apart && header.BaseOffset() >= s.ApartFrom {
		return false
	}
	return (!s.AsProduced || producedWith(frames) == s.Codec) && s.Base+int64(header.BaseOffset())-e.base < math.MaxInt32/2
}

func producedWith(f batch.Frame) compression.Codec {
	if c := compression.Codec(record.CodecInID(f.ID())); c <= compression.Zstd {
		return c
	}
	return compression.None
}

// appendCompressed appends a batch that is stored as records, and gives it only a new header.
func (e *Encoder) appendCompressed(b []byte, stored batch.Batch, s Style) []byte {
	start := len(b)
	b = append(b, make([]byte, HeaderSize)...)
	compressed := e.writeHeaderOf(b[start:], stored, s)
	if !s.Share || len(compressed) < shareFrom {
		return append(b, compressed...)
	}
	e.Shared = append(e.Shared, Shared{len(b), compressed})
	return b
}

// writeHeaderOf writes the header for a batch that is stored as records, and returns those.
func (e *Encoder) writeHeaderOf(b []byte, stored batch.Batch, s Style) []byte {
	c, compressed := stored.Compressed()
	e.base, e.count, e.baseTime, e.maxTime = s.Base+int64(stored.BaseOffset()), int64(stored.MessageCount()), c.BaseTime, c.MaxTime
	e.last = e.base + e.count - 1
	block, isBlock := stored.RecordBlock()
	if isBlock {
		e.base, e.last, e.count = e.base+int64(block.First), e.base+int64(block.Last), int64(c.Messages)
	}
	if s.Codec = compression.Codec(c.Codec); s.AppendTime { // Clients then give every record the maximum time.
		e.maxTime = int64(stored.BaseTimestamp() / 1000)
	}
	first, end := stored.BaseOffset(), stored.BaseOffset()+uint64(e.count)
	if from, to := max(s.From, first), min(s.To, end); s.Codec == compression.None && from < to && to-from < end-first {
		// The records keep their deltas, so the batch looks like one that Kafka has compacted.
		if compressed = skipRecords(compressed, from-first); to < end {
			compressed = compressed[:len(compressed)-len(skipRecords(compressed, to-from))]
		}
		e.count, e.last, s.memo = int64(to-from), s.Base+int64(to)-1, nil
	}
	e.writeHeader(b, compressed, s)
	return compressed
}

// skipRecords returns what follows the first n of some encoded records.
func skipRecords(records []byte, n uint64) []byte {
	for range n {
		size, prefix := binary.Varint(records)
		if prefix <= 0 || uint64(size) > uint64(len(records)-prefix) {
			return nil
		}
		records = records[prefix+int(size):]
	}
	return records
}

// appendStored appends the records of the first stored batch.
func (e *Encoder) appendStored(b []byte, chunks [][]byte, s Style) (_ []byte, rest [][]byte) {
	header, frames, rest := batch.CutChunks(chunks)
	for it := batch.FramesIn(frames); it.Next(); e.count++ {
		offset, time := e.read(header, it.Frame(), s)
		if e.count == 0 {
			e.base, e.baseTime, e.maxTime = offset, time, time
		}
		e.last, e.maxTime = offset, max(e.maxTime, time)
		b = e.appendRecord(b, time-e.baseTime, it.Frame().Payload())
	}
	return b, rest
}

// read fills e.record.
func (e *Encoder) read(header batch.Batch, f batch.Frame, s Style) (offset, time int64) {
	e.record.Read(f.UserHeaders())
	offset = s.Base + int64(header.BaseOffset()) + int64(f.OffsetDelta())
	µs := header.OriginTimestamp() + uint64(f.TimestampDelta())
	switch {
	case e.record.Timed && !s.AppendTime:
		return offset, e.record.Time
	case s.AppendTime || µs == 0:
		µs = header.BaseTimestamp()
	}
	return offset, int64(µs / 1000)
}

func (e *Encoder) appendRecord(b []byte, timeDelta int64, value []byte) []byte {
	r := &e.record
	if r.Null && len(value) == 0 {
		value = nil
	}
	size := 1 + numberSize(timeDelta) + numberSize(e.last-e.base) + bytesSize(r.Key) + bytesSize(value) + numberSize(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += bytesSize(h.Name) + bytesSize(h.Value)
	}
	b = append(binary.AppendVarint(b, int64(size)), 0)
	b = binary.AppendVarint(binary.AppendVarint(b, timeDelta), e.last-e.base)
	b = appendBytes(b, r.Key)
	if len(value) >= shareValueFrom && e.sharesValues {
		b = binary.AppendVarint(b, int64(len(value)))
		e.Shared = append(e.Shared, Shared{len(b), value})
	} else {
		b = appendBytes(b, value)
	}
	b = binary.AppendVarint(b, int64(len(r.Headers)))
	for _, h := range r.Headers {
		b = appendBytes(appendBytes(b, h.Name), h.Value)
	}
	return b
}

// writeHeader writes the header of a record batch that consists of b and rest. Leader epoch, producer id, producer epoch and
// sequence are -1: galgo has no leader epochs, and segments do not store the producer.
func (e *Encoder) writeHeader(b, rest []byte, s Style) {
	attributes := uint16(s.Codec)
	if s.AppendTime {
		attributes |= appendTimeBit
	}
	if s.control {
		attributes |= transactionalBit | controlBit
	}
	be.PutUint64(b, uint64(e.base))
	be.PutUint32(b[atLength:], uint32(len(b)+len(rest)-atLeaderEpoch))
	be.PutUint32(b[atLeaderEpoch:], math.MaxUint32)
	b[atMagic] = magic
	be.PutUint16(b[atAttributes:], attributes)
	be.PutUint32(b[atLastDelta:], uint32(e.last-e.base))
	be.PutUint64(b[atBaseTime:], uint64(e.baseTime))
	be.PutUint64(b[atMaxTime:], uint64(e.maxTime))
	be.PutUint64(b[atProducer:], math.MaxUint64)
	be.PutUint16(b[atEpoch:], math.MaxUint16)
	be.PutUint32(b[atSequence:], math.MaxUint32)
	be.PutUint32(b[atCount:], uint32(e.count))
	be.PutUint32(b[atCRC:], extendChecksum(crc32.Checksum(b[atAttributes:], castagnoli), rest, s.memo))
}

// extendChecksum continues the checksum of a header over its records. The memo holds both checksums, because a change of the
// topic's settings can give the same records another header.
func extendChecksum(header uint32, records []byte, memo *atomic.Uint64) uint32 {
	if memo == nil {
		return crc32.Update(header, castagnoli, records)
	}
	both := memo.Load()
	if both == 0 || uint32(both>>32) != header {
		both = uint64(header)<<32 | uint64(crc32.Update(header, castagnoli, records))
		memo.Store(both)
	}
	return uint32(both)
}

func appendBytes(b, data []byte) []byte {
	if data == nil {
		return binary.AppendVarint(b, -1)
	}
	return append(binary.AppendVarint(b, int64(len(data))), data...)
}

func bytesSize(data []byte) int { return numberSize(int64(len(data))) + len(data) }

func numberSize(n int64) int { return (bits.Len64(uint64(n<<1^n>>63)|1) + 6) / 7 }
