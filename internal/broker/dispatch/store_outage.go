package dispatch

import (
	"slices"
	"sync"
	"time"

	"galgo/internal/partition/queue"
)

// Messages that the object store has not delivered stay out of the takes for 1/postponementPart of the outage so far, within these
// bounds. So a store that is only slow or busy hardly delays them, and one that is away hardly delays the local messages.
const (
	postponementMin, postponementMax = 50 * time.Millisecond, 5 * time.Second
	postponementPart                 = 2
)

// storeOutage is a time in which the grants of a source have waited in vain for cold messages. It is safe for concurrent use.
type storeOutage struct {
	mu              sync.Mutex
	since, failedAt time.Time
	offset          uint64    // of the last such wait
	retryAt         time.Time // Until then no grant waits for the store.
}

// extend records a wait for an offset.
func (o *storeOutage) extend(offset uint64, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.failedAt) > 2*postponementMax {
		o.since = now
	}
	o.offset, o.failedAt = offset, now
	o.retryAt = now.Add(min(max(now.Sub(o.since)/postponementPart, postponementMin), postponementMax))
}

// delivered lets grants wait again. The outage goes on unless it is about these cold messages, because it may concern one object.
func (o *storeOutage) delivered(runs []queue.Run) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.retryAt = (time.Time{}); slices.ContainsFunc(runs, func(r queue.Run) bool { return r.From <= o.offset && o.offset < r.To }) {
		o.failedAt = time.Time{}
	}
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
