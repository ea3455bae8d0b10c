package sim

import (
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// retain runs a retention pass on a node, as its maintenance job does. In runs with
// clock faults the pass gets no wall time, because a real node does not trust a clock that steps
// every few seconds.
func (n *node) retain() {
	w := n.w
	if n.engine == nil {
		return
	}
	pass := engine.Pass{Uptime: func() uint64 { return uint64(w.now) }}
	if !w.plan.faults[faultClock] {
		pass.Now = n.Now()
	}
	n.engine.Retain(pass)
}

// takenAt returns the virtual time from which the age of a batch counts. It is called when the
// batch is first applied.
func (m *model) takenAt(p *vsr.Prepare) int64 {
	if m.w.plan.faults[faultClock] {
		return m.w.now
	}
	return int64(p.Timestamp) - epoch
}

// checkExpired fails the run if retention drops a message before it has expired, unless the size
// limit explains that.
func (m *model) checkExpired(g *groupModel, op vsr.Op, upTo uint64) {
	if g.copy != nil {
		m.w.mirrors.checkDropped(g, op, upTo+1)
		return
	}
	for below := range g.deletions { // order-free: any match ends the check.
		if upTo < below {
			return
		}
	}
	if upTo < g.lowAt(op) { // The records were already deleted.
		return
	}
	m.checkNotPaused(g, op)
	if m.keepsItsQuota(g, op, upTo) {
		m.w.cover.Oversized++
		return
	}
	if upTo+1 == g.next {
		m.w.cover.AllExpired++
	}
	expiry := m.expiryOf(g)
	sends, _ := g.at(op)
	for _, s := range sends {
		if s.base <= upTo && s.base+uint64(s.send.count) > g.lowAt(op) {
			m.checkAge(g, op, &s, expiry)
		}
	}
}

// expiryOf returns the least age in µs at which retention may drop a message of a partition, or 0 if it may not.
func (m *model) expiryOf(g *groupModel) int64 {
	if g.copy == nil {
		return int64(m.w.plan.work.expiry)
	}
	source := g.copy.of.topic
	if source.configs()["retention.ms"] == "-1" {
		return 0
	}
	return min(source.retention, source.firstRetention) * millisecond // The promotion has kept one between them.
}

// checkAge fails the run unless a send that retention drops has expired.
func (m *model) checkAge(g *groupModel, op vsr.Op, s *storedSend, expiry int64) {
	if age := m.w.now - s.taken; expiry == 0 || age < expiry {
		m.w.fail("expiry", "op %d of group %d drops offset %d after %d µs, before the expiry of %d µs", op, g.id, s.base, age, expiry)
	}
}

// keepsItsQuota reports whether a truncation leaves at least three quarters of the smallest part of
// max_topic_size that the partition can have been allotted.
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

// partitionNumber identifies a partition by the IDs that clients use. Topic IDs are reused, so it
// includes the topic's creation time.
type partitionNumber struct {
	topicCreated             uint64
	stream, topic, partition uint32
}

// checkEpochs fails the run if the offsets of a partition restart in an offset epoch that was
// already used.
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
		m.w.fail("epochs", "group %d begins in offset epoch %d, but its partition has already used epoch %d", c.Group, epoch, ended)
	}
}
