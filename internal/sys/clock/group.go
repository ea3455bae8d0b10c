package clock

import (
	"context"
	"sync"
	"time"
)

// Group runs a bounded number of tasks at a time, like errgroup.Group. One task calls its methods.
type Group struct {
	clock  Clock
	cancel context.CancelCauseFunc
	limit  int
	ended  Signal

	mu      sync.Mutex
	running int
	err     error
}

// NewGroup returns a group of at most limit concurrent tasks, and a context that ends with the first error or with Wait.
func NewGroup(ctx context.Context, c Clock, limit int) (*Group, context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	return &Group{clock: c, cancel: cancel, limit: limit, ended: NewSignal()}, ctx
}

// Go waits until fewer than limit tasks run, and starts f. After an error it does nothing.
func (g *Group) Go(f func() error) {
	if g.waitBelow(g.limit) != nil {
		return
	}
	g.mu.Lock()
	g.running++
	g.mu.Unlock()
	g.clock.Go(func() {
		err := f()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.running--
		if err != nil && g.err == nil {
			g.err = err
			g.cancel(err)
		}
		g.ended.Notify()
	})
}

// Wait returns the first error, once all tasks have ended.
func (g *Group) Wait() error {
	defer g.cancel(nil)
	return g.waitBelow(1)
}

func (g *Group) waitBelow(n int) error {
	for {
		g.mu.Lock()
		running, err := g.running, g.err
		g.mu.Unlock()
		if running < n {
			return err
		}
		g.clock.Wait(context.Background(), g.ended, time.Time{})
	}
}

// Await calls start, and waits for the value that start passes to done. ok is false if the deadline passes or ctx ends
// first. done may be called at most once, on any goroutine, and also after Await has returned.
func Await[T any](ctx context.Context, c Clock, deadline time.Time, start func(done func(T))) (_ T, ok bool) {
	var result, zero T
	arrived := make(chan struct{})
	start(func(v T) {
		result = v
		close(arrived)
	})
	if !c.Wait(ctx, arrived, deadline) {
		return zero, false
	}
	return result, true
}
