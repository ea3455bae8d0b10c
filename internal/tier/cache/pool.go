package cache

import (
	"container/list"
	"time"
)

const (
	// queuedMax bounds the loads of a pool that wait for memory or for a request.
	queuedMax = 4096
	// abandonedAfter is the time without a read after which a reader is no longer expected to continue.
	abandonedAfter = 5 * time.Second
)

// pool is a budget of memory and requests. Cache.mu guards it.
type pool struct {
	size, used            int64
	requestsMax, requests int
	queue                 []*entry

	// The idle entries, least recently used first. Finished ones are dropped first, so that a fast replay does not push out
	// the blocks of slow readers.
	finished, unfinished list.List
	idleBytes            int64
}

func (p *pool) listOf(e *entry) *list.List {
	if e.finished {
		return &p.finished
	}
	return &p.unfinished
}

func (p *pool) addIdle(e *entry) { e.idle, p.idleBytes = p.listOf(e).PushBack(e), p.idleBytes+e.bytes }

func (p *pool) removeIdle(e *entry) {
	if e.idle != nil {
		p.listOf(e).Remove(e.idle)
		e.idle, p.idleBytes = nil, p.idleBytes-e.bytes
	}
}

// admits reports whether the load of so many bytes can start now.
func (p *pool) admits(bytes int64) bool {
	pinned := p.used - p.idleBytes
	return p.requests < p.requestsMax && (pinned == 0 || pinned+bytes <= p.size)
}

// leastUseful returns an idle entry. There must be one.
func (p *pool) leastUseful(now time.Time) *entry {
	if u := p.unfinished.Front(); u != nil && (p.finished.Len() == 0 || now.Sub(u.Value.(*entry).usedAt) > abandonedAfter) {
		return u.Value.(*entry)
	}
	return p.finished.Front().Value.(*entry)
}

// startQueued starts loads strictly in order, so that small blocks do not starve a large one.
func (c *Cache) startQueued() {
	for _, p := range [...]*pool{&c.blocks, &c.maps} { // A block that is given up may release its map.
		for ; len(p.queue) > 0 && c.life.Err() == nil; p.queue[0], p.queue = nil, p.queue[1:] {
			if e := p.queue[0]; len(e.watches) == 0 && c.o.Clock.Now().Sub(e.usedAt) > queueTimeout {
				c.remove(e)
				e.unpin()
			} else if p.admits(e.bytes) {
				c.start(e)
			} else {
				break
			}
		}
	}
}

// noteUnread keeps readers that poll from taking each other's memory for ever.
func (c *Cache) noteUnread(e *entry) {
	if len(c.unread) >= queuedMax {
		clear(c.unread)
	}
	c.unread[e.key] = e.usedAt
}

func bytesOf(entries []*entry) (bytes int64) {
	for _, e := range entries {
		bytes += e.bytes
	}
	return bytes
}

// start makes room for the entries of a load that their pool admits, and runs it.
func (c *Cache) start(entries ...*entry) {
	e, p, bytes := entries[0], entries[0].pool, bytesOf(entries)
	for p.used > 0 && p.used+bytes > p.size {
		old := p.leastUseful(c.o.Clock.Now())
		p.removeIdle(old)
		p.used -= old.bytes
		c.remove(old)
		if old.asked > 0 && !old.taken {
			c.noteUnread(old)
		}
	}
	p.used, p.requests = p.used+bytes, p.requests+1
	c.peak.Store(max(c.peak.Load(), c.maps.used+c.blocks.used))
	l := load{cache: c, key: e.key, entries: entries, timeout: c.timeoutFor(bytes)}
	if e.parent != nil {
		l.blocks, l.turn = e.parent.blocks, c.turnOf(bytes)
	}
	c.o.Clock.Go(l.run)
}
