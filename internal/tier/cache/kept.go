package cache

import (
	"errors"
	"time"

	"galgo/internal/partition"
	memory "galgo/internal/sys/buffer"
)

// A poll that commits its offset must not get late messages, because its client may have given up and would skip them. It fails
// instead, and its repeat must find them at once. So an oversize batch is loaded for it in the background, and is kept with its
// turn. Only polls share it, and the memory for responses bounds their copies.

const (
	// keptMax is how long an unused batch stays if nobody else needs the turn.
	keptMax = time.Minute
	// keptLinger replaces that if somebody does, and a poll has had the batch. It is for a request that reads twice.
	keptLinger = 100 * time.Millisecond
)

// WithoutWaits returns the cache for a poll that commits its offset.
func (c *Cache) WithoutWaits() partition.ColdSource { return withoutWaits{c} }

type withoutWaits struct{ *Cache }

func (c withoutWaits) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	b, own, err := c.find(q)
	if own == nil {
		return b, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.kept[own.key]
	if e == nil {
		e = &entry{key: own.key, cache: c.Cache, state: loading}
		c.kept[e.key] = e
		c.o.Clock.Go(func() { c.keep(e, own) })
	}
	switch e.state {
	case loading:
		return partition.ColdBlock{}, &partition.Pending{Watch: e.watch, Cause: c.currentFailure()}
	case unreadable:
		return partition.ColdBlock{}, e.err
	}
	b.Batches, e.taken, e.usedAt = e.batches, true, c.o.Clock.Now()
	return b, nil
}

// keep loads a batch, and wakes its readers. After a failure that may pass, their next read starts another load.
func (c *Cache) keep(e *entry, l *load) {
	batches, err := l.runForReader()
	c.mu.Lock()
	now, woken := c.o.Clock.Now(), e.watches
	e.batches, e.err, e.usedAt, e.watches = batches, err, now, nil
	switch {
	case err == nil:
		e.state = loaded
	case isLost(err):
		e.state = unreadable
	default:
		e.state = absent
		delete(c.kept, e.key) // under the same lock, or a poll would find an entry that has neither bytes nor an error
	}
	isKept := e.state != absent
	c.mu.Unlock()
	if isKept {
		c.expire(e, now)
	}
	for _, wake := range woken {
		(*wake)()
	}
}

// expire drops a kept batch when its time is over.
func (c *Cache) expire(e *entry, loadedAt time.Time) {
	awaited := memory.Awaited()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Clock.Now()
	age, idle := now.Sub(loadedAt), now.Sub(e.usedAt)
	yields := awaited && (age >= memory.HoldTimeout || e.taken && idle >= keptLinger)
	if e.state == loaded && !yields && idle < keptMax && c.life.Err() == nil || e.state == unreadable && age < unreadableAge {
		c.o.Clock.AfterFunc(keptLinger/2, func() { c.expire(e, loadedAt) })
		return
	}
	delete(c.kept, e.key)
	e.batches = nil // A reader that has watched the load still refers to the entry.
}

// isLost reports whether an error of runForReader means that an object is missing or corrupt.
func isLost(err error) bool {
	_, pending := errors.AsType[*partition.Pending](err)
	return !pending && !errors.Is(err, memory.ErrNoMemory)
}
