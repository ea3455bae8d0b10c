package router

import "sync"

// sharedBarrier lets concurrent callers share the runs of a read barrier. A caller never joins the run in progress, because
// that may have begun before a write which the caller must see.
type sharedBarrier struct {
	run func(done func(ok bool))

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
	b.running, b.waiting = len(callers) > 0, nil
	b.mu.Unlock()
	if len(callers) == 0 {
		return
	}
	b.run(func(ok bool) {
		for _, done := range callers {
			done(ok)
		}
		b.runNext()
	})
}
