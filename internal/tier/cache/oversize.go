package cache

import (
	"time"

	"galgo/internal/partition"
	memory "galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// The cache holds no oversize batch, because each reader would add its copy or its text. A reader loads one for itself and in
// its turn, as from a file.

// turnWait is as long as the wait of a poll for a batch in a file.
const turnWait = 5 * time.Second

func (e *entry) isOversize() bool { return e.block != theMap && memory.IsOversize(int(e.bytes)) }

// loadForReader returns the load of an entry that stays absent. It gets one long attempt, because replication may wait for its turn.
func (c *Cache) loadForReader(e *entry) *load {
	l := &load{cache: c, key: e.key, entries: []*entry{e}, blocks: e.parent.blocks, timeout: timeoutFactor * c.timeoutFor(e.bytes)}
	e.parent, e.pins = nil, 1
	c.misses++
	return l
}

// runForReader returns the batch, or an error of Cache.Block. It waits, and so needs the lock to be free.
func (l *load) runForReader() ([]byte, error) {
	c, size := l.cache, int(l.entries[0].bytes) // That includes more than the overhead of a stored block.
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

// WithoutWaits returns the cache for a poll that commits its offset. That must not wait for the store, because its client may
// give up meanwhile and would skip the messages. So it gets partition.ErrNoMemory for an oversize batch.
func (c *Cache) WithoutWaits() partition.ColdSource { return withoutWaits{c} }

type withoutWaits struct{ *Cache }

func (c withoutWaits) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	b, own, err := c.find(q)
	if own == nil {
		return b, err
	}
	err = memory.NoMemory(int(own.blocks.Blocks[own.block].Bytes))
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Clock.Now()
	if now.Sub(c.refusedAt) > failureAge && c.o.Log != nil {
		c.refusedAt = now
		c.o.Log.Warn("a poll that commits automatically cannot get a cold batch of a larger node; commit after the poll instead, or add memory",
			"group", q.Upload.Group, "offset", b.First, "error", err)
	}
	return partition.ColdBlock{}, err
}
