package cache

import (
	"time"

	"galgo/internal/partition"
	memory "galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// The cache holds no oversize batch, because each reader would add its copy or its text. A reader loads one for itself and in
// its turn, as from a file. kept.go serves the reader that must not wait for that.

// turnWait is as long as the wait of a poll for a batch in a file.
const turnWait = 5 * time.Second

func (e *entry) isOversize() bool { return e.block != theMap && memory.IsOversize(int(e.bytes)) }

// loadForReader returns the load of an entry that stays absent. It gets one long attempt, because replication may wait for its turn.
func (c *Cache) loadForReader(e *entry) *load {
	l := &load{cache: c, key: e.key, entries: []*entry{e}, blocks: e.parent.blocks, timeout: timeoutFactor * c.timeoutFor(e.bytes)}
	e.parent, e.pins = nil, 1
	return l
}

// runForReader returns the batch, or an error of Cache.Block. It waits, and so needs the lock to be free.
func (l *load) runForReader() ([]byte, error) {
	c, size := l.cache, int(l.entries[0].bytes) // That includes more than the overhead of a stored block.
	c.mu.Lock()
	c.misses++
	c.mu.Unlock()
	l.memory = memory.Admit(memory.Serve, size, turnWait).Make()
	if l.memory == nil {
		return nil, memory.NoMemory(size)
	}
	// A read of a mount that hangs cannot be interrupted.
	err, ended := clock.Await(c.life, c.o.Clock, c.o.Clock.Now().Add(l.timeout), func(done func(error)) {
		c.o.Clock.Go(func() { done(l.request(1)) })
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case ended && err == nil:
		c.hits, c.failure = c.hits+1, nil
		return l.results[0].batches, nil
	case ended && l.lost:
		return nil, err
	}
	return nil, &partition.Pending{Cause: c.currentFailure()}
}
