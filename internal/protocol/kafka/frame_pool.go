package kafka

import (
	"math/bits"
	"sync"
)

// framePools keep the frames of pipelined requests, by powers of two up to 8 MiB. Records are copied out of their
// frame at once, so it is still in the processor's cache for the next request, and makes no garbage.
var framePools [24]sync.Pool

// newFrame returns memory for the request. That of a pipelined one is valid until its start has returned.
func (r *request) newFrame(size int) []byte {
	class := bits.Len(uint(size))
	if r.api.start == nil || class >= len(framePools) {
		return make([]byte, size)
	}
	if r.frame, _ = framePools[class].Get().(*[]byte); r.frame == nil {
		r.frame = new(make([]byte, 1<<class-1))
	}
	return (*r.frame)[:size]
}

func (r *request) recycleFrame() {
	if r.frame != nil {
		framePools[bits.Len(uint(len(*r.frame)))].Put(r.frame)
	}
}
