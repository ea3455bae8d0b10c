package storetest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"galgo/internal/storage/objstore"
)

// Unmounted is a store that looks empty to some consecutive reads and lists, as a directory does whose mount goes and returns.
type Unmounted struct {
	objstore.Store
	first, end int64
	requests   atomic.Int64
}

// WithEachUnmount runs a test for each loss of the mount that begins and ends within so many reads and lists. The loss
// counts from the call of Unmounted.Begin.
func WithEachUnmount(t *testing.T, requests int64, test func(*testing.T, *Unmounted)) {
	for first := range requests {
		for end := first + 1; end <= requests; end++ {
			t.Run(fmt.Sprintf("unmounted in requests %d to %d", first, end-1), func(t *testing.T) {
				s := &Unmounted{first: first, end: end}
				s.requests.Store(end)
				test(t, s)
			})
		}
	}
}

// Begin makes the next read or list the first one. Before that the store is mounted.
func (s *Unmounted) Begin() { s.requests.Store(0) }

func (s *Unmounted) isEmpty() bool {
	n := s.requests.Add(1) - 1
	return s.first <= n && n < s.end
}

// Get implements objstore.Store.
func (s *Unmounted) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	if s.isEmpty() {
		return nil, objstore.ErrNotFound
	}
	return s.Store.Get(ctx, name, limit)
}

// ReadAt implements objstore.Store.
func (s *Unmounted) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	if s.isEmpty() {
		return objstore.ErrNotFound
	}
	return s.Store.ReadAt(ctx, name, offset, into...)
}

// List implements objstore.Store.
func (s *Unmounted) List(ctx context.Context, dir string) ([]objstore.Entry, error) {
	if s.isEmpty() {
		return nil, nil
	}
	return s.Store.List(ctx, dir)
}
