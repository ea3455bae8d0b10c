package client

import (
	"context"
	"sync"
)

// SendsInFlightMax is how many sends of a client may wait for an answer at the same time,
// and how far apart their numbers may be. A galgo server remembers the last 64 sends of a
// client in a partition. Of the sends that are stored after one that waits, at most 31 have
// higher numbers and 31 lower ones, so the server still remembers it when it is repeated.
const SendsInFlightMax = 32

// window gives sends their numbers, from 1 on. A number is less than SendsInFlightMax
// above the lowest one that is in use.
type window struct {
	mu       sync.Mutex
	low      uint64 // lowest number in use; next if there is none
	next     uint64
	returned [SendsInFlightMax]bool // whether number n is not in use any more, at n modulo the length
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

// release ends the use of a number: its send is not repeated any more.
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
