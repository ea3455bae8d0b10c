package disk

import (
	"sync"
	"unsafe"
	"weak"
)

// blockBuffer is memory that is aligned to uncachedBlock.
type blockBuffer [blockWriteMax]byte

// blockPool has no more buffers than writes have run at once, and gives the unused ones up to the garbage collector. A
// sync.Pool would keep one for each P, because a write that blocks often ends on another P than it began.
type blockPool struct {
	mu   sync.Mutex
	free []weak.Pointer[blockBuffer]
}

var blockBuffers blockPool

func (p *blockPool) take() *blockBuffer {
	reused := p.takeFree()
	if reused != nil {
		return reused
	}
	b := make([]byte, blockWriteMax+uncachedBlock)
	skip := -uintptr(unsafe.Pointer(&b[0])) % uncachedBlock // Go's heap never moves.
	return (*blockBuffer)(b[skip:])
}

func (p *blockPool) takeFree() (b *blockBuffer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for b == nil && len(p.free) > 0 {
		last := len(p.free) - 1
		b, p.free = p.free[last].Value(), p.free[:last]
	}
	return b
}

func (p *blockPool) put(b *blockBuffer) {
	unused := weak.Make(b)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, unused)
}
