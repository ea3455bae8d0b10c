package segment

import (
	"errors"
	"fmt"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// Decompression says how a read treats compressed batches. The zero value decompresses all of them.
type Decompression struct {
	Pool *compression.Pool
	// PassThrough holds the codecs that the reader's client decompresses itself. A batch of records with one of them is returned
	// whole and compressed, even if that exceeds the requested count or includes messages before the wanted one.
	PassThrough compression.Codecs
	// Memory is asked before a batch is decompressed, because no estimate from stored sizes foresees how much a reply
	// then takes. It may be nil if the reader has reserved all the bytes that its query allows.
	Memory Reserver
}

// Reserver accounts for the memory of a reply.
type Reserver interface {
	// Reserve returns the size that the reply may have, which is less than the wanted size if memory is short.
	Reserve(wanted int) int
}

// errUndecodable marks a batch that has valid checksums but cannot be decompressed. Other replicas have the
// same bytes, so a repair does not help.
var errUndecodable = errors.New("the batch cannot be decompressed")

// decompressedMin is the least capacity of a buffer for decompressed batches, so that small ones share a buffer.
const decompressedMin = 256 << 10

// passesThrough reports whether a compressed batch is returned as it is stored. One with deleted messages is not.
func (p *Plan) passesThrough(b batch.Batch) bool {
	c, _ := b.Compressed()
	return p.takesRecords(b, compression.Codec(c.Codec))
}

// takesRecords reports whether the reader would take a batch whole, as Kafka's records, if that had a codec.
func (p *Plan) takesRecords(b batch.Batch, codec compression.Codec) bool {
	c, _ := b.Compressed()
	taken := p.Decompression.PassThrough
	if c.Encoding == batch.EncodingRecordBlock && (taken&compression.Blocks == 0 || p.want.byTime) {
		return false
	}
	return c.Encoding.HasRecords() && taken.Has(codec) && b.BaseOffset() >= p.First
}

// appendWhole appends a batch that passesThrough, and reports whether it has fit.
func (r *Reply) appendWhole(p *Plan, b batch.Batch) (fits bool) {
	if r.Count > 0 && len(b) > p.bytes-r.Bytes {
		return false
	}
	r.append(b)
	return true
}

// appendCompressed appends the messages from..to-1 of a compressed batch, and returns the end of those that it has appended.
func (r *Reply) appendCompressed(p *Plan, b batch.Batch, from, to uint32) (uint32, error) {
	if p.passesThrough(b) {
		if !r.appendWhole(p, b) {
			return from, nil
		}
		return b.MessageCount(), nil
	}
	if compression.IsFromEntry(b) && r.takesAsSent(p, b, from, to) {
		fits, err := r.appendAsSent(p, b, to-from < b.MessageCount())
		if !fits {
			return from, err
		}
		return b.MessageCount(), nil
	}
	space := r.reserve(p, b, to-from)
	out, n, err := p.Decompression.Pool.Append(r.decompressed, b, compression.Selection{Group: p.cfg.Group, From: from, To: to, Bytes: space, AtLeastOne: r.Count == 0})
	if err != nil {
		return from, p.undecodable(b, err)
	}
	r.appendDecompressed(out)
	return from + n, nil
}

// appendBlock appends the wanted messages of a block, and reports whether the reply is full.
func (r *Reply) appendBlock(p *Plan, b batch.Batch) (full bool, err error) {
	if b.Messages() == 0 {
		return false, nil
	}
	if p.passesThrough(b) || compression.IsFromEntry(b) && p.takesRecords(b, compression.None) {
		return r.appendRecordBlock(p, b)
	}
	want := compression.BlockSelection{Group: p.cfg.Group, Offset: p.want.offset(), Count: p.count - r.Count, AtLeastOne: r.Count == 0}
	if want.Bytes = r.reserve(p, b, min(want.Count, b.Messages())); p.want.byTime {
		want.Time = p.want.value
	}
	out, got, err := p.Decompression.Pool.AppendBlock(r.decompressed, b, want)
	if got.Messages > 0 {
		r.appendDecompressed(out)
		r.count(got.Messages, got.First, got.Last)
	}
	return got.More || r.Count >= p.count, p.undecodable(b, err)
}

// appendRecordBlock is appendBlock for a reader that takes the block whole.
func (r *Reply) appendRecordBlock(p *Plan, b batch.Batch) (full bool, err error) {
	k, _ := b.RecordBlock()
	first, last := b.BaseOffset()+uint64(k.First), b.BaseOffset()+uint64(k.Last)
	var fits bool
	switch {
	case last < p.want.offset():
		return false, nil
	case p.passesThrough(b):
		fits = r.appendWhole(p, b)
	default:
		fits, err = r.appendAsSent(p, b, false)
	}
	if fits {
		r.count(b.Messages(), max(first, p.want.offset()), last)
	}
	return !fits || r.Count >= p.count, err
}

// space returns the bytes that the messages of a compressed batch may take.
func (r *Reply) space(p *Plan, b batch.Batch) int {
	space, memory := min(b.PolledSize(), p.bytes-r.Bytes), p.Decompression.Memory
	if memory == nil {
		return space
	}
	return min(space, memory.Reserve(r.Bytes+space)-r.Bytes)
}

// reserve prepares Reply.decompressed for some messages of a compressed batch, and returns their space.
func (r *Reply) reserve(p *Plan, b batch.Batch, messages uint32) (space int) {
	space = r.space(p, b)
	// The buffer has room for twice the mean size of the wanted messages, and grows if they are larger.
	likely := min(space, 2*batch.HeaderSize+int(2*uint64(b.PolledSize())*uint64(messages)/uint64(b.Messages())))
	if cap(r.decompressed) < likely {
		r.decompressed = r.buffer(max(likely, min(r.Bytes, decompressedMin)))[:0]
	}
	return space
}

// appendDecompressed appends the batches that were written to Reply.decompressed.
func (r *Reply) appendDecompressed(out []byte) {
	for b := range batch.All(out) {
		r.append(b)
	}
	r.decompressed = out[len(out):]
}

// undecodable converts an error of the decompression of a batch, which may be nil.
func (p *Plan) undecodable(b batch.Batch, err error) error {
	if err == nil {
		return nil
	}
	return &CorruptionError{Kind: errUndecodable, Group: p.cfg.Group, File: Dir(p.cfg.Group), Reason: fmt.Sprintf("offset %d: %v", b.BaseOffset(), err)}
}
