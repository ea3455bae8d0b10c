package data

import (
	"sync/atomic"

	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

// queueMemory shares the memory of a shard among its queues.
type queueMemory struct {
	cfg       *Config
	groups    *groupSet
	retention *retention

	bytes atomic.Uint64 // the sum of queue.Table.Size; written only by the event loop

	count    int    // of queues, once for each partition
	unpacked uint64 // the sum of queue.Table.Unpacked

	byCreator map[uint32]queueUsage // counted only beyond the limit, because that visits all groups
	countedAt int64                 // µs, monotonic
	counted   int                   // count at that time
}

const (
	// creatorsInterval is the age in µs at which queueMemory.byCreator is counted again.
	creatorsInterval = 1e6
	// floorsMin is the least that the floors of all queues share, so that a few small queues go on even beside one from a larger node.
	floorsMin = 1 << 20
	// unpackedFraction is the part of the limit that open pages may take in addition.
	unpackedFraction = 4
)

// queueUsage is the part of a group or a user in the sums of queueMemory.
type queueUsage struct {
	bytes, unpacked uint64
	count           int
}

// measure updates the size of a group's queues.
func (m *queueMemory) measure(g *dataGroup) {
	q, table := &g.queues, &g.machine.Queues
	if q.measuredAt == g.machine.Op() {
		return
	}
	q.measuredAt = g.machine.Op()
	m.resize(g, queueUsage{table.Size(), table.Unpacked(), table.Len()})
	if m.unpacked > m.unpackedMax() {
		m.packAll()
	}
}

func (m *queueMemory) resize(g *dataGroup, now queueUsage) {
	was := &g.queues.queueUsage
	if now.bytes != was.bytes {
		m.bytes.Add(now.bytes - was.bytes)
	}
	m.unpacked += now.unpacked - was.unpacked
	m.count += now.count - was.count
	*was = now
}

func (m *queueMemory) unpackedMax() uint64 { return m.cfg.QueueBytes / unpackedFraction }

// packAll spares no group, so that idle queues do not keep the room from busy ones, which soon open their pages again.
func (m *queueMemory) packAll() {
	for _, g := range m.groups.sorted {
		if g.queues.unpacked > 0 {
			g.machine.Queues.Pack()
			m.unpacked -= g.queues.unpacked
			g.queues.unpacked = 0
		}
	}
}

// packReplayed bounds the open pages of a group that is not measured yet.
func (m *queueMemory) packReplayed(g *dataGroup) {
	if g.machine.Queues.Unpacked() > m.unpackedMax() {
		g.machine.Queues.Pack()
	}
}

// isCrowded reports whether a queue has used up its share. Beyond their limit, the queues share twice as much. A user gets
// three quarters of what the other users leave, and a queue half of what its user's other queues leave of that. So the large
// ones stop while there is still room for the others.
func (m *queueMemory) isCrowded(g *dataGroup, id uint32, now int64) bool {
	limit, used := m.cfg.QueueBytes, m.bytes.Load()
	if used < limit {
		m.byCreator = nil
		return false
	}
	if m.byCreator == nil || now >= m.countedAt+creatorsInterval {
		m.countCreators(now)
	}
	own := min(m.byCreator[m.creatorOf(g, id)].bytes, used)
	allowed := (2*limit - min(2*limit, used-own)) / 4 * 3
	return own+g.machine.Queues.SizeOf(id) >= allowed
}

// floor returns the size that a crowded queue may have all the same. The users divide what is left of twice the limit, and each
// divides its part among its queues. Only queue.FloorMin has no such total, so the limit on the number of queues allows for it.
func (m *queueMemory) floor(g *dataGroup, id uint32) uint64 {
	if !m.cfg.levelHas(schema.QueueFloors) { // A node of 0.5.0 would take an op with a floor as not crowded.
		return queue.FloorMax
	}
	most := 2 * m.cfg.QueueBytes
	left := max(most-min(most, m.bytes.Load()), floorsMin)
	own := m.byCreator[m.creatorOf(g, id)].count + max(m.count-m.counted, 0) // The new ones may all be this user's.
	return left / uint64(max(len(m.byCreator)*own, 1))
}

func (m *queueMemory) countCreators(now int64) {
	m.byCreator, m.countedAt, m.counted = map[uint32]queueUsage{}, now, m.count
	for _, g := range m.groups.sorted {
		for id := range g.machine.Queues.IDs {
			creator := m.creatorOf(g, id)
			sum := m.byCreator[creator]
			m.byCreator[creator] = queueUsage{bytes: sum.bytes + g.machine.Queues.SizeOf(id), count: sum.count + 1}
		}
	}
}

func (m *queueMemory) creatorOf(g *dataGroup, id uint32) uint32 {
	if declared := m.retention.limitsOf(g).Queues; declared != nil {
		return declared.Creator(id)
	}
	return 0
}
