package compression

import (
	"context"
	"runtime"
)

const (
	// slotsMax limits the slots of each size class.
	slotsMax = 4
	// SmallMax is the uncompressed size up to which a batch counts as small, and a buffer is kept for reuse.
	SmallMax = 4 << 20

	budgetPerSmallSlot, budgetPerLargeSlot = 8 * SmallMax, 128 << 20
)

// Slots limit how many batches are compressed or decompressed at a time, and so the memory that this takes, however many
// requests there are. Each slot has a T with its buffers. A large batch occupies its slot for a long time, so small
// batches have their own.
type Slots[T any] struct {
	small, large chan *T
	wait         func() (done func())
}

// NewSlots returns a slot of each size class for each CPU, up to a limit, and as far as a budget of memory allows unless that
// is 0. wait is called when a request has to wait.
func NewSlots[T any](budget int64, wait func() (done func())) *Slots[T] {
	class := func(budgetPerSlot int64) chan *T {
		n := min(runtime.GOMAXPROCS(0), slotsMax)
		if budget > 0 {
			n = int(min(int64(n), max(budget/budgetPerSlot, 1)))
		}
		free := make(chan *T, n)
		for range n {
			free <- new(T)
		}
		return free
	}
	return &Slots[T]{class(budgetPerSmallSlot), class(budgetPerLargeSlot), wait}
}

func (s *Slots[T]) class(plainSize int) chan *T {
	if plainSize > SmallMax {
		return s.large
	}
	return s.small
}

// TryAcquire is Acquire without the wait.
func (s *Slots[T]) TryAcquire(plainSize int) *T {
	select {
	case slot := <-s.class(plainSize):
		return slot
	default:
		return nil
	}
}

// Acquire waits for a slot for a batch of the given uncompressed size. It returns nil if the context ends first.
func (s *Slots[T]) Acquire(ctx context.Context, plainSize int) *T {
	free := s.class(plainSize)
	if len(free) == 0 {
		defer s.wait()()
	}
	select {
	case slot := <-free:
		return slot
	case <-ctx.Done():
		return nil
	}
}

// Release frees a slot that was acquired for the given size.
func (s *Slots[T]) Release(slot *T, plainSize int) { s.class(plainSize) <- slot }
