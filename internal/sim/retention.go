package sim

import (
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// retain has the client's node apply the retention of topics, as its maintenance job does. Clocks
// that step every few seconds never settle, so a node does not believe them.
func (c *client) retain() {
	n, w := c.node, c.w
	if n.engine == nil {
		return
	}
	pass := engine.Pass{Uptime: func() uint64 { return uint64(w.now) }, Seal: w.plan.work.seals}
	if !w.plan.faults[faultClock] {
		pass.Now = n.Now()
	}
	n.engine.Retain(pass)
}

// takenAt is the true time from which the age of a batch counts that is being applied for the first
// time.
func (m *model) takenAt(p *vsr.Prepare) int64 {
	if m.w.plan.faults[faultClock] {
		return m.w.now
	}
	return int64(p.Timestamp) - epoch
}

// checkExpired fails if a truncation that no client has asked for drops a message before its time, unless the
// partition stays large enough without it.
func (m *model) checkExpired(g *groupModel, op vsr.Op, upTo uint64) {
	for below := range g.deletions { // order-free: any of them will do
		if upTo < below {
			return
		}
	}
	if upTo < g.lowAt(op) { // it was trimmed
		return
	}
	if m.keepsItsQuota(g, op, upTo) {
		m.w.cover.Oversized++
		return
	}
	if upTo+1 == g.next {
		m.w.cover.AllExpired++
	}
	expiry := int64(m.w.plan.work.expiry)
	sends, _ := g.at(op)
	for _, s := range sends {
		if age := m.w.now - s.taken; s.base <= upTo && s.base+uint64(s.send.count) > g.lowAt(op) && (expiry == 0 || age < expiry) {
			m.w.fail("expiry", "op %d of group %d drops offset %d after %d µs, the expiry is %d", op, g.id, s.base, age, expiry)
			return
		}
	}
}

// keepsItsQuota reports whether a truncation leaves three quarters of the smallest share of max_topic_size that a
// partition can have had.
func (m *model) keepsItsQuota(g *groupModel, op vsr.Op, upTo uint64) bool {
	sends, _ := g.at(op)
	left := uint64(0)
	for _, s := range sends {
		if s.base > upTo {
			left += s.size
		}
	}
	return m.w.plan.work.maxSize > 0 && left >= m.w.plan.work.maxSize/uint64(m.partitionsMax)/4*3
}

// learnRaise fails if a partition takes the rules of a level that the cluster does not have.
func (m *model) learnRaise(g *groupModel, op vsr.Op) {
	m.w.cover.Raises++
	if level := m.metadata.View().Level(); level < schema.Level3 {
		m.w.fail("level", "op %d raises group %d, and the cluster is at level %d", op, g.id, level)
	}
}

// partitionNumber is a partition as clients name it. Topics that have the same numbers differ in their time of creation.
type partitionNumber struct {
	topicCreated             uint64
	stream, topic, partition uint32
}

// checkEpochs fails if the offsets of a partition begin again in an epoch that an earlier log has had.
func (m *model) checkEpochs(before *metadata.View, c metadata.Change) {
	find := func(v *metadata.View) (partitionNumber, uint32, bool) {
		p, ok := v.PartitionOf(c.Group)
		if !ok {
			return partitionNumber{}, 0, false
		}
		t, _ := v.TopicOf(p)
		return partitionNumber{t.CreatedAt, p.Stream, p.Topic, p.ID}, p.OffsetEpoch, true
	}
	if before.Level() < schema.Level3 || c.Kind != metadata.GroupPurged && c.Kind != metadata.GroupRemoved && c.Kind != metadata.GroupCreated {
		return
	}
	number, epoch, exists := find(m.metadata.View())
	if was, epoch, existed := find(before); existed {
		m.endedEpochs[was] = epoch
	}
	if ended, known := m.endedEpochs[number]; exists && known && epoch <= ended {
		m.w.fail("epochs", "group %d begins in offset epoch %d, and epoch %d of its partition has ended", c.Group, epoch, ended)
	}
}
