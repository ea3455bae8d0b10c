package sim

import (
	"galgo/internal/engine"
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

// checkExpired fails if a truncation that no client has asked for drops a message before its time.
func (m *model) checkExpired(g *groupModel, op vsr.Op, upTo uint64) {
	for below := range g.asked { // order-free: any of them will do
		if upTo < below {
			return
		}
	}
	if upTo+1 == g.next {
		m.w.cover.AllExpired++
	}
	expiry := int64(m.w.plan.work.expiry)
	sends, _ := g.at(op)
	for _, s := range sends {
		if age := m.w.now - s.taken; s.base <= upTo && (expiry == 0 || age < expiry) {
			m.w.fail("expiry", "op %d of group %d drops offset %d after %d µs, the expiry is %d", op, g.id, s.base, age, expiry)
			return
		}
	}
}
