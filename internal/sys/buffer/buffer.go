// Package buffer reuses the memory of large batches, which would otherwise be most of a server's garbage.
//
// A Buffer counts its holders, and is reused after the last one has released it. To forget a release is harmless, because
// the garbage collector then takes the memory. So a holder that cannot tell when its use ends never releases, and neither does
// one that has failed. The only fault is to use the bytes without holding them, and Poison reveals that.
package buffer

import (
	"bytes"
	"math/bits"
	"sync"
	"sync/atomic"
)

const (
	// Smaller sizes cost the garbage collector less than they would cost here, and larger ones are rare.
	sizeMin = 8 << 10
	sizeMax = 1 << sizeBits

	sizeBits = 23
	// stepBits divides each doubling of the size into 16 classes, so that at most a sixteenth of a buffer is unused.
	stepBits = 4
)

// Buffer is memory from Take. A nil one stands for memory that is never reused. It is safe for concurrent use.
type Buffer struct {
	bytes   []byte
	holders atomic.Int64 // Forgotten releases would overflow 32 bits.
	class   int32
}

// free has the buffers that nobody holds. It gives them up to the garbage collector, so an idle server keeps none.
var free [(sizeBits+1)<<stepBits + 1]sync.Pool

var poisons atomic.Bool

// Poison makes this process overwrite each buffer at its last release, so that a later use fails a checksum. Small sizes then
// get a Buffer too. It is for tests and simulations.
func Poison() { poisons.Store(true) }

// classOf returns the least class whose buffers have a size, and their capacity.
func classOf(size int) (class, capacity int) {
	shift := max(bits.Len(uint(size-1))-1-stepBits, 0)
	steps := (size-1)>>shift + 1
	return shift<<stepBits + steps, steps << shift
}

// Reuses reports whether Take returns a Buffer for a size.
func Reuses(size int) bool { return size <= sizeMax && (size >= sizeMin || size > 0 && poisons.Load()) }

// Take returns size bytes with any content, and their Buffer, which the caller holds.
func Take(size int) ([]byte, *Buffer) {
	if !Reuses(size) {
		return Make(size), nil
	}
	class, capacity := classOf(size)
	b, _ := free[class].Get().(*Buffer)
	if b == nil {
		b = &Buffer{bytes: Make(capacity), class: int32(class)}
	}
	b.holders.Store(1)
	return b.bytes[:size:size], b
}

// Join is bytes.Join without a separator, into memory from Take.
func Join(parts ...[]byte) ([]byte, *Buffer) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	if !Reuses(size) {
		MakeRoom(size)
		return bytes.Join(parts, nil), nil // Unlike make, it does not clear the memory first.
	}
	joined, b := Take(size)
	at := 0
	for _, part := range parts {
		at += copy(joined[at:], part)
	}
	return joined, b
}

// Size returns the bytes that a holder keeps in memory.
func (b *Buffer) Size() int { return len(b.bytes) }

// Hold adds a holder. Another one must hold the buffer during the call.
func (b *Buffer) Hold() {
	if b != nil && b.holders.Add(1) < 2 {
		panic("buffer: bug: memory is held after its last release")
	}
}

// Release removes a holder.
func (b *Buffer) Release() {
	if b != nil && b.holders.Add(-1) <= 0 {
		b.recycle()
	}
}

func (b *Buffer) recycle() {
	if b.holders.Load() < 0 {
		panic("buffer: bug: memory is released more often than it was held")
	}
	if poisons.Load() {
		b.bytes[0] = 0xdb
		for done := 1; done < len(b.bytes); done *= 2 {
			copy(b.bytes[done:], b.bytes[:done])
		}
	}
	free[b.class].Put(b)
}

// Holds are the buffers of one holder. The zero value is empty. It must not be copied while both copies are used.
type Holds []*Buffer

// Add holds another buffer, unless that is nil.
func (h *Holds) Add(b *Buffer) {
	if b != nil {
		b.Hold()
		*h = append(*h, b)
	}
}

// Release releases all.
func (h *Holds) Release() {
	for i, b := range *h {
		b.Release()
		(*h)[i] = nil
	}
	*h = (*h)[:0]
}
