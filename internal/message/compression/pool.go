package compression

import (
	"cmp"
	"context"

	"galgo/internal/sys/buffer"
)

// Limits connects a Pool to the limits of its node.
type Limits struct {
	// Wait is called when a request has to wait for the named resource.
	Wait func(resource string) (done func())
	// Charge adds to the memory in use, or subtracts from it.
	Charge func(bytes int64)
	// Budget is the memory in bytes that the cache and the number of slots follow; 0 if there is no limit.
	Budget int64
	// Reproducible has the codec AtEntry give the same bytes on every CPU, as a simulation needs. That is far slower.
	Reproducible bool
}

// Pool compresses the batches of producers and decompresses those of polls, with separate slots so that neither
// delays the other. Nobody waits for anything while holding a slot.
//
// A Pool is safe for concurrent use. The nil Pool has no limit and no cache, for tools that read one batch at a time.
type Pool struct {
	compressors, decompressors *Slots[[]byte]
	atEntry                    *Slots[[]byte] // so that no plain send waits for a slow codec
	charge                     func(int64)
	cache                      cache
	encodeAtEntry              func(dst, src []byte) []byte
	tries                      [4096]tryRate
}

// NewPool returns the pool of a node.
func NewPool(l Limits) *Pool {
	slots := func(resource string) *Slots[[]byte] {
		return NewSlots[[]byte](l.Budget, func() func() { return l.Wait(resource) })
	}
	p := &Pool{compressors: slots("compression"), decompressors: slots("decompression"), atEntry: slots("compression"), charge: l.Charge, encodeAtEntry: encoderAtEntry(l.Reproducible)}
	p.cache.limit = min(cmp.Or(l.Budget/cacheFraction, cacheBytesMax), cacheBytesMax)
	return p
}

// Cached returns the bytes in the cache. It does not block.
func (p *Pool) Cached() int64 { return p.cache.bytes.Load() }

// with calls work with the empty buffer of a slot. The buffer for a large batch counts as memory in use, and is not kept.
func (p *Pool) with(slots *Slots[[]byte], plainSize int, work func(space *[]byte)) {
	space := slots.Acquire(context.Background(), plainSize)
	defer slots.Release(space, plainSize)
	*space = (*space)[:0]
	if plainSize > SmallMax {
		p.charge(int64(plainSize))
		buffer.MakeRoom(plainSize)
		defer func() { *space = nil; p.charge(-int64(plainSize)) }()
	}
	work(space)
}
