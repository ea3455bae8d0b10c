// Package clock is how the broker and the router read the time, wait and start concurrent work.
//
// Code that uses nothing else for these runs unchanged in the simulator, where time is virtual and
// only one task runs at a time. Such code follows three rules:
//
//   - It blocks only in Wait. Channel sends must not block.
//   - It holds no lock while it waits.
//   - What it does depends on no map order and no global source of randomness.
package clock

import (
	"context"
	"time"
)

// Clock is safe for concurrent use.
type Clock interface {
	Now() time.Time
	// AfterFunc calls f after d, as time.AfterFunc does. f must not wait.
	AfterFunc(d time.Duration, f func()) Timer
	// Go runs f concurrently with the caller.
	Go(f func())
	// Wait receives from signal and returns true. It returns false if the deadline passes or ctx ends
	// first. A nil signal never arrives, and a zero deadline never passes.
	Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool
}

// Timer has the methods of a time.Timer that time.AfterFunc returned.
type Timer interface {
	Stop() bool
	Reset(d time.Duration) bool
}

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, c Clock, d time.Duration) bool {
	c.Wait(ctx, nil, c.Now().Add(d))
	return ctx.Err() == nil
}

// System is the clock of the operating system, with goroutines for concurrency.
type System struct{}

// Now implements Clock.
func (System) Now() time.Time { return time.Now() }

// AfterFunc implements Clock.
func (System) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }

// Go implements Clock.
func (System) Go(f func()) { go f() }

// Wait implements Clock.
func (System) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	// A select costs several times as much.
	if deadline.IsZero() && ctx.Done() == nil {
		<-signal
		return true
	}
	var expired <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		expired = timer.C
	}
	select {
	case <-signal:
		return true
	case <-expired:
	case <-ctx.Done():
	}
	return false
}
