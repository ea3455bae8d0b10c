package client

import (
	"context"
	"sync"
)

// SendsInFlightMax is the maximum number of produce requests that a client has in flight, and the
// width of the window of their request numbers.
//
// A galgo server deduplicates a client's last 64 produce requests in each partition. While one
// request is unacknowledged, at most 31 requests with higher numbers and 31 with lower numbers can
// be stored after it, so the server still remembers that request when it is retried.
const SendsInFlightMax = 32

// window is a sliding window of request numbers for produce requests, starting at 1. It only
// assigns numbers that are less than SendsInFlightMax above the lowest one in use.
type window struct {
	mu       sync.Mutex
	low      uint64 // lowest number in use; next if there is none
	next     uint64
	returned [SendsInFlightMax]bool // whether number n was released, at index n modulo the length
	moved    chan struct{}          // closed when low grows; nil while nobody waits
}

func newWindow() *window { return &window{low: 1, next: 1} }

// acquire waits for a number. It returns 0 if ctx ends or done is closed first.
func (w *window) acquire(ctx context.Context, done <-chan struct{}) uint64 {
	for {
		number, moved := w.try()
		if number != 0 {
			return number
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return 0
		case <-done:
			return 0
		}
	}
}

func (w *window) try() (number uint64, moved <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next >= w.low+SendsInFlightMax {
		if w.moved == nil {
			w.moved = make(chan struct{})
		}
		return 0, w.moved
	}
	w.next++
	return w.next - 1, nil
}

// release frees the number of a produce request that will not be retried.
func (w *window) release(number uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.returned[number%SendsInFlightMax] = true
	from := w.low
	for w.low < w.next && w.returned[w.low%SendsInFlightMax] {
		w.returned[w.low%SendsInFlightMax] = false
		w.low++
	}
	if w.low != from && w.moved != nil {
		close(w.moved)
		w.moved = nil
	}
}
