// Package atomicvalue shares small values between goroutines without a lock.
package atomicvalue

import "sync/atomic"

// Of holds a value that goroutines share, and that seldom changes. It begins as the zero value.
type Of[T comparable] struct{ p atomic.Pointer[T] }

// Load returns the value.
func (a *Of[T]) Load() (v T) {
	if p := a.p.Load(); p != nil {
		return *p
	}
	return v
}

// Store sets the value. It allocates only if that changes.
func (a *Of[T]) Store(v T) {
	if a.Load() != v {
		a.p.Store(new(v))
	}
}

// Update replaces the value by a function of it, which may be called more than once.
func (a *Of[T]) Update(f func(T) T) {
	for {
		var v T
		old := a.p.Load()
		if old != nil {
			v = *old
		}
		if a.p.CompareAndSwap(old, new(f(v))) {
			return
		}
	}
}
