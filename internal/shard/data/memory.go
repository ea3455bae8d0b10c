package data

import "container/list"

// memoryUse is what the partitions of a shard hold in memory. Each keeps its newest
// batches for readers; over thousands of partitions that adds up, so the shard has a
// bound for all of them: see Data.limitMemory.
type memoryUse struct {
	*env
	segments *segmentWriter
	limit    int64 // Config.TailsBytes

	bytes   int64     // of batches, of all groups
	holders list.List // *dataGroup that hold any, the one written to longest ago first
}

// memoryShare is what one group has of it.
type memoryShare struct {
	bytes int64         // as last measured
	place *list.Element // in memoryUse.holders; nil while the group holds nothing
}

// measure takes account of what a group holds now.
func (u *memoryUse) measure(g *dataGroup) {
	now := int64(g.machine.Stats().Snapshot().Resident)
	grown := now > g.memory.bytes
	u.bytes += now - g.memory.bytes
	g.memory.bytes = now
	switch {
	case now == 0:
		u.remove(g)
	case g.memory.place == nil:
		g.memory.place = u.holders.PushBack(g)
	case grown:
		u.holders.MoveToBack(g.memory.place)
	}
}

// remove takes a group out of the account.
func (u *memoryUse) remove(g *dataGroup) {
	u.bytes -= g.memory.bytes
	if g.memory.place != nil {
		u.holders.Remove(g.memory.place)
	}
	g.memory = memoryShare{}
}

// evict has groups drop their batches while all together hold too much, beginning
// with the one that was written to longest ago. A batch that is in no segment yet is
// written first; its group comes by here again when that is done. No more groups are
// asked than are needed, counting those whose writes are under way.
func (u *memoryUse) evict() {
	leaving := int64(0)
	for e := u.holders.Front(); e != nil && u.bytes-leaving > u.limit; {
		g := e.Value.(*dataGroup)
		e = e.Next()
		if g.pause == 0 {
			u.segments.write(g, true)
		}
		g.machine.Evict(0)
		u.measure(g)
		if g.pause == 0 {
			leaving += g.memory.bytes
		}
	}
}
