package cache

import (
	"slices"
	"sort"
	"time"

	"galgo/internal/partition"
)

const (
	replaysMax = 1024
	// The window of a replay grows by this factor whenever its reader had to wait, so a slow reader keeps a small one.
	windowGrowth = 4
	// windowBlocksMax bounds a window, in blocks of full size.
	windowBlocksMax = 64
)

// replay is a reader that has finished a block, and is expected at an offset.
type replay struct {
	group, next uint64
	window      int64 // the bytes that are loaded ahead of it
	continued   bool  // it has finished more than one block
	at          time.Time
}

// Advance implements partition.ColdSource.
func (c *Cache) Advance(finished partition.ColdBlock, next uint64, ahead []partition.ColdSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := finished.Pin.(*entry)
	blockSize := int64(e.upload.Layout.BlockSize())
	r, sharing := replay{group: e.upload.Group, next: next, window: blockSize, at: c.o.Clock.Now()}, int64(1)
	c.replays = slices.DeleteFunc(c.replays, func(old replay) bool {
		if old.group == r.group && finished.First <= old.next && old.next <= next {
			r.window, r.continued = max(r.window, old.window), r.continued || old.continued || old.next < next
			return true
		}
		if old.continued {
			sharing++
		}
		return r.at.Sub(old.at) > abandonedAfter
	})
	if r.continued && e.asked > 0 {
		r.window *= windowGrowth
	}
	e.finished, e.asked = true, 0
	r.window = min(r.window, windowBlocksMax*blockSize, c.blocks.size/4*3/sharing)
	c.replays = append(c.replays[len(c.replays)/replaysMax:], r)
	c.readAhead(r, ahead)
}

// readAhead loads the blocks in the window. It loads maps twice as far, because their blocks can only follow them.
func (c *Cache) readAhead(r replay, ahead []partition.ColdSegment) {
	distance := int64(0)
	for _, s := range ahead {
		if s.Next <= r.next {
			continue
		}
		m := c.mapEntry(s)
		if distance > 2*r.window || !c.startAhead(m) {
			return
		}
		if m.state != loaded {
			distance += int64(s.Size)
			continue
		}
		blocks := m.blocks.Blocks
		for i := sort.Search(len(blocks), func(i int) bool { return blocks[i].Next > r.next }); i < len(blocks) && distance <= 2*r.window; i++ {
			if distance += int64(max(blocks[i].Bytes, min(bufferSize(blocks[i].Bytes), s.Upload.Layout.BlockSize()))); distance <= r.window {
				c.startAhead(c.blockEntry(m, i))
			}
		}
	}
}

// startAhead reports whether an entry is present or on its way. It leaves some requests to readers that wait, and never passes one.
func (c *Cache) startAhead(e *entry) bool {
	if p := e.pool; e.state == absent && len(p.queue) == 0 && p.requests < p.requestsMax/8*7 && p.admits(e) && c.life.Err() == nil {
		c.add(e)
		c.start(e)
	}
	return e.state != absent
}
