package kafka

import (
	"math/bits"
	"sync"
)

// framePools recycle the frames of Produce requests, in power-of-two sizes up to 8 MiB. Records
// are copied out of their frame at once, so the frame is still in the CPU cache for the next
// request, and creates no garbage.
var framePools [24]sync.Pool

// newFrame returns a buffer for the request. For a Produce request it is valid only until
// production.start returns.
func (r *request) newFrame(size int) []byte {
	class := bits.Len(uint(size))
	if r.production == nil || class >= len(framePools) {
		return make([]byte, size)
	}
	r.frame, _ = framePools[class].Get().(*[]byte)
	if r.frame == nil {
		r.frame = new(make([]byte, 1<<class-1))
	}
	return (*r.frame)[:size]
}

func (r *request) recycleFrame() {
	if r.frame != nil {
		framePools[bits.Len(uint(len(*r.frame)))].Put(r.frame)
	}
}
