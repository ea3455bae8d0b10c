package client

import (
	"math/bits"
	"sync"
)

// Frame buffers of 512 bytes to 4 MiB are pooled. A class is the binary logarithm of a size.
const (
	frameClassMin = 9
	frameClassMax = 22
)

// framePool recycles frame buffers by size, so that a small request never holds a large buffer. The zero value is ready
// to use.
type framePool struct{ classes [frameClassMax + 1]sync.Pool }

// get returns an empty buffer with a capacity of at least n bytes.
func (p *framePool) get(n int) []byte {
	class := max(bits.Len(uint(n-1)), frameClassMin)
	if class > frameClassMax {
		return make([]byte, 0, n)
	}
	if b, ok := p.classes[class].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, 1<<class)
}

func (p *framePool) put(b []byte) {
	if class := bits.Len(uint(cap(b))) - 1; class >= frameClassMin && cap(b) <= 1<<frameClassMax {
		p.classes[class].Put(&b)
	}
}
