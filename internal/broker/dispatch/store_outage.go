package dispatch

import (
	"sync"
	"time"
)

// Messages that the object store has not delivered stay out of the takes for 1/postponementPart of the outage so far, within these
// bounds. So a store that is only slow or busy hardly delays them, and one that is away hardly delays the local messages.
const (
	postponementMin, postponementMax = 50 * time.Millisecond, 5 * time.Second
	postponementPart                 = 2
)

// storeOutage is a time in which the grants of a source have got no cold message. It is safe for concurrent use.
type storeOutage struct {
	mu      sync.Mutex
	since   time.Time
	retryAt time.Time // Until then no grant waits for the store.
}

// extend records a wait that was in vain.
func (o *storeOutage) extend(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.retryAt) > postponementMax {
		o.since = now
	}
	o.retryAt = now.Add(min(max(now.Sub(o.since)/postponementPart, postponementMin), postponementMax))
}

func (o *storeOutage) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.retryAt = time.Time{}
}

// pause returns the time until a grant waits for the store again.
func (o *storeOutage) pause(now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if left := o.retryAt.Sub(now); 0 < left && left <= postponementMax { // Otherwise the clock was set back.
		return left
	}
	return 0
}
