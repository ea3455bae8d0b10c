package disk

import (
	"runtime"
	"sync"
	"testing"
	"unsafe"
	"weak"
)

func TestWritesInTurnShareOneBuffer(t *testing.T) {
	var pool blockPool
	first := pool.take()
	other := pool.take()
	if first == other || uintptr(unsafe.Pointer(first))%uncachedBlock != 0 {
		t.Fatalf("two writes at once get %p and %p; want two aligned buffers", first, other)
	}
	pool.put(first)
	for range 100 {
		var write sync.WaitGroup
		write.Go(func() {
			b := pool.take()
			if b != first {
				t.Error("a write gets a new buffer while one is free")
			}
			pool.put(b)
		})
		write.Wait()
	}
	unused := weak.Make(first)
	first = nil
	runtime.GC()
	if unused.Value() != nil || pool.take() == nil {
		t.Error("the pool keeps an unused buffer, or has none after a collection")
	}
}
