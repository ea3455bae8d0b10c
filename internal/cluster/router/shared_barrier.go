package router

import (
	"sync"

	"galgo/internal/sys/clock"
)

// sharedBarrier lets concurrent callers share the requests for a read index. A caller never gets the index of the run in
// progress, because that may have begun before a write which the caller must see. It does get its failure, so that without a
// quorum it waits for one timeout and not for two.
type sharedBarrier struct {
	clock clock.Clock
	run   func(done func(freshness))

	mu      sync.Mutex
	running bool
	waiting []func(freshness) // for the next run
}

func (b *sharedBarrier) join(done func(freshness)) {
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
	b.run(func(v freshness) {
		b.mu.Lock()
		if !v.ok {
			callers, b.waiting = append(callers, b.waiting...), nil
		}
		b.running = len(b.waiting) > 0
		if b.running {
			b.clock.AfterFunc(0, b.runNext) // Runs that end at once would otherwise recurse for as long as callers arrive.
		}
		b.mu.Unlock()
		for _, done := range callers {
			done(v)
		}
	})
}
