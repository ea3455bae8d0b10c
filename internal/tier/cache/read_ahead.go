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
	windowBlocksMax = 128
	// A store charges money and time for each request, so one asks for up to runBlocksMax blocks. A connection has a limited
	// rate, so a window is still spread over windowRequestsMin.
	runBlocksMax, windowRequestsMin = 8, 8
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
		distance = c.readBlocksAhead(r, m, distance)
	}
}

// readBlocksAhead is readAhead for one map, at a distance from the reader. It returns the distance that it has reached.
// A run that the end of the window cuts short waits until the window has moved.
func (c *Cache) readBlocksAhead(r replay, m *entry, distance int64) int64 {
	blocks, blockSize := m.blocks.Blocks, m.upload.Layout.BlockSize()
	runBytes := min(r.window/windowRequestsMin, runBlocksMax*int64(blockSize))
	var run []*entry
	for i := sort.Search(len(blocks), func(i int) bool { return blocks[i].Next > r.next }); i < len(blocks) && distance <= 2*r.window; i++ {
		if distance += int64(max(blocks[i].Bytes, min(bufferSize(blocks[i].Bytes), blockSize))); distance > r.window {
			continue
		}
		e := c.blockEntry(m, i)
		if e.state == absent {
			run = append(run, e)
		}
		endsPiece := i+1 == len(blocks) || blocks[i+1].Piece != blocks[i].Piece
		if len(run) > 0 && (e.state != absent || endsPiece || bytesOf(run) >= runBytes) {
			if c.pace.nextTurn(c.o.Clock.Now()) <= aheadWaitMax {
				c.startAhead(run...)
			}
			run = nil
		}
	}
	return distance
}

// startAhead reports whether the entries of a load are present or on their way. It leaves some requests to readers that wait, and
// never passes one.
func (c *Cache) startAhead(entries ...*entry) bool {
	first := entries[0]
	if p := first.pool; first.state == absent && !first.isOversize() && len(p.queue) == 0 && p.requests < p.requestsMax/8*7 && p.admits(bytesOf(entries)) && c.life.Err() == nil {
		for _, e := range entries {
			c.add(e)
		}
		c.start(entries...)
	}
	return first.state != absent
}
