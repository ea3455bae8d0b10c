package kafka

import (
	"math/bits"
	"slices"
	"sync"

	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
)

// bufferPools recycle the memory of Produce requests, in power-of-two sizes up to 2 MiB. It is then still in the CPU cache for
// the next request, and creates no garbage.
var bufferPools [22]sync.Pool

// takeBuffer returns at least size bytes, which must be fewer than the largest pool has.
func takeBuffer(size int) *[]byte {
	class := bits.Len(uint(size))
	b, _ := bufferPools[class].Get().(*[]byte)
	if b == nil {
		b = new(make([]byte, 1<<class-1))
	}
	return b
}

func recycleBuffer(b *[]byte) {
	if b != nil {
		bufferPools[bits.Len(uint(len(*b)))].Put(b)
	}
}

func isPooled(size int) bool { return bits.Len(uint(size)) < len(bufferPools) }

// frameMemory returns about what newFrame takes for a Produce request.
func frameMemory(size int) int {
	if isPooled(size) {
		return 1<<bits.Len(uint(size)) - 1
	}
	return size
}

// newFrame returns a buffer for the request. For a Produce request it is valid only until production.start returns, because
// the records are copied out of it.
func (r *request) newFrame(size int) []byte {
	if r.committing != nil {
		r.committing.frame = slices.Grow(r.committing.frame[:0], size)[:size]
		return r.committing.frame
	}
	if r.production == nil {
		return make([]byte, size)
	}
	r.production.frameSize = size
	if !isPooled(size) {
		var frame []byte
		frame, r.largeFrame = buffer.Take(size)
		return frame
	}
	r.frame = takeBuffer(size)
	return (*r.frame)[:size]
}

// lentMax limits the memory that a request lends to its batches.
const lentMax = 256<<10 - 1

// lend returns empty space for a batch that its partition would copy anyway, or nil. It is valid until the production is reused.
func (p *production) lend(size int) []byte {
	if size >= partition.SharedBatchMax {
		return nil
	}
	if p.lent == nil {
		p.lent = takeBuffer(min(p.frameSize+len(p.deliveries)*batch.CompressedHeaderSize, lentMax))
		p.unlent = *p.lent
	}
	if size > len(p.unlent) {
		return nil
	}
	space := p.unlent[:0:size]
	p.unlent = p.unlent[size:]
	return space
}
