// Package cache holds the maps and blocks that the cold reads of a node need, and loads them from the object store.
//
// No call waits for the store. A reader that misses gets a partition.Pending, and asks again later, possibly in another
// request or through another node. So the cache knows no readers: it starts loads in the order in which they were asked for,
// keeps what it has loaded until somebody comes for it, and recognizes a replay by its offsets. oversize.go has the one exception.
package cache

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// The maps have 1/mapsFraction of the memory. A block needs its map, so in one pool they could wait for each other.
	mapsFraction = 8
	// The requests in flight.
	mapRequestsMax, blockRequestsMax = 16, 64
	// failureAge is how long a failure is reported if no request follows it.
	failureAge = time.Minute
)

var errNoStore = errors.New("store.url is not set on this node; set it to the store that has the cold data, and restart the node")

// Options configure a Cache.
type Options struct {
	// Catalog is nil without a store. Its store must not retry.
	Catalog *archive.Catalog
	Clock   clock.Clock
	// Bytes bounds what is held and being loaded. A batch that exceeds it is held alone.
	Bytes int64
	Log   *slog.Logger
	// Unreadable, unless it is nil, learns of each load that finds an object missing or corrupt. It must not block.
	Unreadable func(u partition.Upload, err error)
	// Produced is sched.Budget.Produced. If it is nil, loads never slow down for producers.
	Produced func() uint64
}

// Stats describe a Cache.
type Stats struct {
	Bytes int64 // held or being loaded
	// Hits counts the reads of a block, and Misses the maps and blocks that a reader had to wait for.
	Hits, Misses uint64
	// Failure says why the store cannot be read. It is "" after a success, and if nobody has tried for a minute.
	Failure      string
	FailingSince time.Time
}

// Cache implements partition.ColdSource.
type Cache struct {
	o     Options
	life  context.Context
	end   context.CancelFunc
	notes partition.ColdNotes
	peak  atomic.Int64

	mu           sync.Mutex
	entries      map[key]*entry
	maps, blocks pool
	kept         map[key]*entry    // see kept.go
	unread       map[key]time.Time // dropped before their reader returned, and since when they were idle
	replays      []replay
	pace         pace
	hits, misses uint64
	latency      time.Duration // a moving average of the loads that have succeeded

	failure                error
	failingSince, failedAt time.Time
	warnedAt               time.Time
}

// New returns an empty cache. It makes no request.
func New(o Options) *Cache {
	c := &Cache{o: o, entries: map[key]*entry{}, kept: map[key]*entry{}, unread: map[key]time.Time{}, pace: pace{restraint: speedUpPart}}
	c.maps.size, c.maps.requestsMax = o.Bytes/mapsFraction, mapRequestsMax
	c.blocks.size, c.blocks.requestsMax = o.Bytes-c.maps.size, blockRequestsMax
	c.life, c.end = context.WithCancel(context.Background())
	return c
}

// Close cancels the loads. It does not wait for them, because a read of a mount that hangs cannot be interrupted.
func (c *Cache) Close() { c.end() }

// Stats returns the current numbers.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Stats{Bytes: c.maps.used + c.blocks.used, Hits: c.hits, Misses: c.misses}
	if err := c.currentFailure(); err != nil {
		s.Failure, s.FailingSince = err.Error(), c.failingSince
	}
	return s
}

// Peak returns the most of Options.Bytes that has been in use. It takes no lock.
func (c *Cache) Peak() int64 { return min(c.peak.Load(), c.o.Bytes) }

// Notes implements partition.ColdSource.
func (c *Cache) Notes() *partition.ColdNotes { return &c.notes }

// Block implements partition.ColdSource.
func (c *Cache) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	b, own, err := c.find(q)
	if own != nil {
		b.Batches, err = own.runForReader()
	}
	if err != nil {
		return partition.ColdBlock{}, err
	}
	return b, nil
}

// find is Block, but returns an oversize block without its batches, and the load for them.
func (c *Cache) find(q partition.ColdQuery) (none partition.ColdBlock, own *load, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.o.Catalog == nil {
		c.noteFailure(errNoStore)
		return none, nil, &partition.Pending{Cause: errNoStore}
	}
	defer c.startQueued()
	m := c.mapEntry(q.ColdSegment)
	returned := m.reservation != nil
	if err := c.take(m, q.Optional); err != nil {
		return none, nil, err
	}
	defer m.unpin()
	blocks := m.blocks.Blocks
	i := sort.Search(len(blocks), func(i int) bool { return blocks[i].Next > q.Offset && blocks[i].Last.Time >= q.Time })
	if i == len(blocks) {
		return none, nil, fmt.Errorf("its map ends before offset %d or time %d", q.Offset, q.Time)
	}
	e := c.blockEntry(m, i)
	b := partition.ColdBlock{Position: blocks[i].Position, First: blocks[i].First, Next: blocks[i].Next, Pin: e, Room: int(c.blocks.size / 3)}
	if e.isOversize() && !q.Optional {
		return b, c.loadForReader(e), nil
	}
	if err := c.take(e, q.Optional); err != nil {
		if returned && e.state == loading { // Who has come back for the map will come back for the block, and need both.
			e.asked++
		}
		return none, nil, err
	}
	c.hits, e.finished = c.hits+1, false
	b.Batches = e.batches
	return b, nil, nil
}

// take pins an entry if it is loaded. Otherwise it queues its load, unless that is optional.
func (c *Cache) take(e *entry, optional bool) error {
	switch {
	case e.state == loaded:
		e.pin()
		if !optional || e.block != theMap { // An optional read does not go on to load the block.
			e.claim()
		}
		return nil
	case e.state == unreadable:
		return e.err
	case optional, e.state == absent && len(e.pool.queue) >= queuedMax:
		return &partition.Pending{Cause: c.currentFailure()}
	case e.state == absent:
		c.add(e)
		e.pool.queue = append(e.pool.queue, e)
	}
	if e.asked, e.usedAt = e.asked+1, c.o.Clock.Now(); e.asked == 1 {
		c.misses++
	}
	if e.usedAt.Sub(c.unread[e.key]).Abs() <= claimTimeout { // This reader returns soon enough that the entry can be kept for it.
		delete(c.unread, e.key)
		e.asked++
	}
	return &partition.Pending{Watch: e.watch, Cause: c.currentFailure()}
}

func (c *Cache) currentFailure() error {
	if c.o.Clock.Now().Sub(c.failedAt) > failureAge {
		return nil
	}
	return c.failure
}

func (c *Cache) noteFailure(err error) {
	now := c.o.Clock.Now()
	if c.currentFailure() == nil {
		c.failingSince = now
	}
	if c.failure, c.failedAt = err, now; now.Sub(c.warnedAt) > failureAge && c.o.Log != nil {
		c.warnedAt = now
		c.o.Log.Warn("cannot read cold messages from the store, so their readers wait; run galgo store check", "error", err)
	}
}
