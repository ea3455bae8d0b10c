package router

import (
	"sync"

	"galgo/internal/sys/clock"
)

// sharedBarrier lets concurrent callers share the runs of a read barrier. A caller never joins the run in progress, because
// that may have begun before a write which the caller must see.
type sharedBarrier struct {
	clock clock.Clock
	run   func(done func(ok bool))

	mu      sync.Mutex
	running bool
	waiting []func(ok bool) // for the next run
}

func (b *sharedBarrier) join(done func(ok bool)) {
	b.mu.Lock()
	wasIdle := !b.running
	b.running, b.waiting = true, append(b.waiting, done)
	b.mu.Unlock()
	if wasIdle {
		b.runNext()
	}
}

func (b *sharedBarrier) runNext() {
	b.mu.Lock()
	callers := b.waiting
	b.waiting = nil
	b.mu.Unlock()
	b.run(func(ok bool) {
		b.mu.Lock()
		if b.running = len(b.waiting) > 0; b.running {
			b.clock.AfterFunc(0, b.runNext) // Runs that end at once would otherwise recurse for as long as callers arrive.
		}
		b.mu.Unlock()
		for _, done := range callers {
			done(ok)
		}
	})
}
