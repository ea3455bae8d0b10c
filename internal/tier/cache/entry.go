package cache

import (
	"container/list"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// queueTimeout is how long an entry keeps its place in the queue while no reader waits or asks for it.
	queueTimeout = time.Second
	// claimTimeout is how long a loaded entry is kept for its reader, while other loads may wait for the memory.
	claimTimeout = partition.PendingPauseMax + 50*time.Millisecond
	// claimLinger is how long the entry stays after that, for others that have waited, and for a request that reads twice.
	claimLinger = 20 * time.Millisecond

	// The memory of an entry without its content, and that of a block in a map, in bytes.
	entryBytes, mapBlockBytes = 512, 80
)

type key struct {
	upload partition.Upload
	block  int // or theMap
}

const theMap = -1

type state uint8

const (
	absent  state = iota // not in Cache.entries
	loading              // or queued
	loaded
	unreadable
)

// entry is a map or a block. Cache.mu guards it.
type entry struct {
	key
	content
	cache *Cache
	pool  *pool
	bytes int64
	state state
	err   error // why it is unreadable

	// An entry is pinned by its load, by its reservation and by each reader. A block that is pinned pins its map.
	pins        int
	parent      *entry
	reservation clock.Timer   // nil unless a reader has yet to come for it
	idle        *list.Element // while it is loaded and not pinned

	asked    int  // how often readers have missed it
	taken    bool // by any reader
	finished bool // its last reader has reached its end
	usedAt   time.Time
	watches  []*func()
}

// content is the result of a load.
type content struct {
	blocks  *archive.Map
	batches []byte
	buffer  *buffer // has the batches, unless it is nil
}

// mapEntry returns the entry of a map, which may be absent.
func (c *Cache) mapEntry(s partition.ColdSegment) *entry {
	k := key{s.Upload, theMap}
	if e := c.entries[k]; e != nil {
		return e
	}
	most := 2*s.Size/s.Upload.Layout.BlockSize() + 1 // Two neighbours exceed the size of a block.
	return &entry{key: k, cache: c, pool: &c.maps, bytes: entryBytes + mapBlockBytes*int64(most)}
}

// blockEntry returns the entry of a block of a loaded map, which may be absent.
func (c *Cache) blockEntry(m *entry, i int) *entry {
	k := key{m.upload, i}
	e := c.entries[k]
	if e == nil {
		e = &entry{key: k, cache: c, pool: &c.blocks, bytes: entryBytes + int64(bufferSize(m.blocks.Blocks[i].Bytes))}
	}
	e.parent = m // The map may have been dropped and loaded again, but not while the block was pinned.
	return e
}

// add enters an absent entry, with the pin of its load.
func (c *Cache) add(e *entry) {
	c.entries[e.key], e.state = e, loading
	e.pin()
}

func (c *Cache) remove(e *entry) {
	delete(c.entries, e.key)
	e.buffer.free()
	e.state, e.content = absent, content{}
}

func (e *entry) pin() {
	if e.pins++; e.pins == 1 && e.parent != nil {
		e.parent.pin()
	}
	e.pool.removeIdle(e)
}

func (e *entry) unpin() {
	if e.pins--; e.pins > 0 {
		return
	}
	if e.state == loaded {
		e.usedAt = e.cache.o.Clock.Now()
		e.pool.addIdle(e)
	}
	if e.parent != nil {
		e.parent.unpin()
	}
}

// Release gives up a pin, for a caller without the lock.
func (e *entry) Release() {
	e.cache.mu.Lock()
	defer e.cache.mu.Unlock()
	e.unpin()
	e.cache.startQueued()
}

// reserve keeps an entry that has just been loaded for its reader. Otherwise the next load in the queue would take its memory.
//
// The time of a reader that does not wait counts from its last question. Readers that have given up would otherwise add up their
// times, and so make more readers give up.
func (e *entry) reserve(waited bool) {
	left := claimTimeout
	if !waited {
		left = max(claimTimeout-e.cache.o.Clock.Now().Sub(e.usedAt).Abs(), 0)
	}
	e.pin()
	e.reservation = e.cache.o.Clock.AfterFunc(left, e.Release)
}

func (e *entry) claim() {
	if e.reservation != nil && e.reservation.Stop() {
		e.reservation.Reset(claimLinger)
	}
	e.reservation, e.taken = nil, true
}

// watch is partition.Pending.Watch.
func (e *entry) watch(wake func()) (stop func()) {
	c := e.cache
	c.mu.Lock()
	waits := e.state == loading
	if waits {
		e.watches = append(e.watches, &wake)
	}
	c.mu.Unlock()
	if !waits {
		wake()
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if e.watches = slices.DeleteFunc(e.watches, func(w *func()) bool { return w == &wake }); e.state == loading {
			e.usedAt = c.o.Clock.Now()
		}
	}
}
