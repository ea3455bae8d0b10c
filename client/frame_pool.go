package client

import (
	"sync"

	"galgo/internal/protocol/iggy/wire"
)

// frameKeepMax is the size in bytes of the largest frame buffer that is pooled.
const frameKeepMax = 4 << 20

// framePool recycles frame buffers. The zero value is ready to use.
type framePool struct{ pool sync.Pool }

func (p *framePool) get() []byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, 2*wire.HeaderSize)
}

func (p *framePool) put(b []byte) {
	if cap(b) >= wire.HeaderSize && cap(b) <= frameKeepMax {
		p.pool.Put(&b)
	}
}
