package data

import "container/list"

// tailCache is what the partitions of a shard hold in memory. Each keeps its newest
// batches for readers; over thousands of partitions that adds up, so the shard has a
// bound for all of them: see Data.limitMemory.
type tailCache struct {
	*env
	segments *segmentWriter
	limit    int64 // Config.TailsBytes

	bytes   int64     // of batches, of all groups
	holders list.List // *dataGroup that hold any, the one written to longest ago first
}

// tailUsage is what one group has of it.
type tailUsage struct {
	bytes   int64         // as last measured
	element *list.Element // in tailCache.holders; nil while the group holds nothing
}

// measure takes account of what a group holds now.
func (u *tailCache) measure(g *dataGroup) {
	now := int64(g.machine.Stats().Snapshot().Resident)
	grown := now > g.memory.bytes
	u.bytes += now - g.memory.bytes
	g.memory.bytes = now
	switch {
	case now == 0:
		u.remove(g)
	case g.memory.element == nil:
		g.memory.element = u.holders.PushBack(g)
	case grown:
		u.holders.MoveToBack(g.memory.element)
	}
}

// remove takes a group out of the account.
func (u *tailCache) remove(g *dataGroup) {
	u.bytes -= g.memory.bytes
	if g.memory.element != nil {
		u.holders.Remove(g.memory.element)
	}
	g.memory = tailUsage{}
}

// evict has groups drop their batches while all together hold too much, beginning
// with the one that was written to longest ago. A batch that is in no segment yet is
// written first; its group comes by here again when that is done. No more groups are
// asked than are needed, counting those whose writes are under way.
func (u *tailCache) evict() {
	leaving := int64(0)
	for e := u.holders.Front(); e != nil && u.bytes-leaving > u.limit; {
		g := e.Value.(*dataGroup)
		e = e.Next()
		if g.pause == 0 {
			u.segments.write(g, true)
		}
		g.machine.Store().Evict(0)
		u.measure(g)
		if g.pause == 0 {
			leaving += g.memory.bytes
		}
	}
}
