package data

import "container/list"

// tailCache limits the total size of the tails of a shard. A tail holds the newest batches of a
// partition in memory for polls, and thousands of them add up.
type tailCache struct {
	*env
	segments *segmentWriter
	limit    int64 // Config.TailsBytes

	bytes   int64     // total size of the tails
	holders list.List // the *dataGroup values with a tail, least recently written first
}

// tailUsage is the tailCache's state for one group.
type tailUsage struct {
	bytes   int64         // as last measured
	element *list.Element // in tailCache.holders; nil while the tail is empty
}

// measure updates the recorded size of a group's tail.
func (tc *tailCache) measure(g *dataGroup) {
	now := int64(g.machine.Stats().Snapshot().Resident)
	grown := now > g.memory.bytes
	tc.bytes += now - g.memory.bytes
	g.memory.bytes = now
	switch {
	case now == 0:
		tc.remove(g)
	case g.memory.element == nil:
		g.memory.element = tc.holders.PushBack(g)
	case grown:
		tc.holders.MoveToBack(g.memory.element)
	}
}

// remove stops counting a group.
func (tc *tailCache) remove(g *dataGroup) {
	tc.bytes -= g.memory.bytes
	if g.memory.element != nil {
		tc.holders.Remove(g.memory.element)
	}
	g.memory = tailUsage{}
}

// evict empties tails until their total is within the limit, starting with the least recently
// written. Batches that are not in a segment yet are written first, and a later call evicts them.
// Their bytes already count as freed, so that no more tails are emptied than necessary.
func (tc *tailCache) evict() {
	leaving := int64(0)
	for e := tc.holders.Front(); e != nil && tc.bytes-leaving > tc.limit; {
		g := e.Value.(*dataGroup)
		e = e.Next()
		if g.pause == 0 {
			tc.segments.write(g, true)
		}
		g.machine.Store().Evict(0)
		tc.measure(g)
		if g.pause == 0 {
			leaving += g.memory.bytes
		}
	}
}
