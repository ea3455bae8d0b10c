package data

import "sync/atomic"

// queueMemory shares the memory of a shard among its queues.
type queueMemory struct {
	cfg       *Config
	groups    *groupSet
	retention *retention

	bytes atomic.Uint64 // the sum of queue.Table.Size; written only by the event loop

	byCreator map[uint32]uint64 // counted only beyond the limit, because that visits all groups
	countedAt int64             // µs, monotonic
}

// creatorsInterval is the age in µs at which queueMemory.byCreator is counted again.
const creatorsInterval = 1e6

// measure updates the size of a group's queues.
func (m *queueMemory) measure(g *dataGroup) {
	if q := &g.queues; q.measuredAt != g.machine.Op() {
		q.measuredAt = g.machine.Op()
		m.resize(g, g.machine.Queues.Size())
	}
}

func (m *queueMemory) resize(g *dataGroup, bytes uint64) {
	if bytes != g.queues.bytes {
		m.bytes.Add(bytes - g.queues.bytes)
		g.queues.bytes = bytes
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
	own := min(m.byCreator[m.creatorOf(g, id)], used)
	allowed := (2*limit - min(2*limit, used-own)) / 4 * 3
	return own+g.machine.Queues.SizeOf(id) >= allowed
}

func (m *queueMemory) countCreators(now int64) {
	m.byCreator, m.countedAt = map[uint32]uint64{}, now
	for _, g := range m.groups.sorted {
		if g.queues.bytes > 0 {
			for id := range g.machine.Queues.IDs {
				m.byCreator[m.creatorOf(g, id)] += g.machine.Queues.SizeOf(id)
			}
		}
	}
}

func (m *queueMemory) creatorOf(g *dataGroup, id uint32) uint32 {
	if declared := m.retention.limitsOf(g).Queues; declared != nil {
		return declared.Creator(id)
	}
	return 0
}
