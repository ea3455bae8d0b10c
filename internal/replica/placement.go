package replica

import (
	"math/bits"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Placement says to which nodes primaries may move back. It is not changed once it is shared.
type Placement struct {
	Healthy       membership.NodeSet // the nodes that may get primaries
	AlmostHealthy membership.NodeSet // the nodes that are about to become Healthy
	ViewAge       []uint64           // for each node, the ticks that a view must have lasted before its primary moves there
	// Steps is the number of calls in which a shard visits each of its groups once.
	Steps int
	// Take reports whether the rate of moves allows another one. Any goroutine may call it.
	Take func() bool
}

// Target returns the node to which this primary should move: the first healthy one of the group's
// ranking, if that ranks above this replica and can take over now.
//
// It waits for a node that ranks higher still and is about to become healthy. Suppose that two nodes return together, and
// the group moved to the lower one first. That node has not seen the outage of the other, and would keep the group for
// minutes.
func (g *Group[R]) Target(p *Placement) (to membership.NodeID, ok bool) {
	if g.rawCore.Primary() != g.members.self { // This test does not wake an idle group.
		return 0, false
	}
	for node := range g.members.Ranking(g.id) {
		if node == g.host.cfg.Node || p.AlmostHealthy.Has(node) {
			break
		}
		if p.Healthy.Has(node) {
			return node, g.Core().ViewAge() >= p.ViewAge[node] && g.readyToLead()>>g.members.Replica(node)&1 != 0
		}
	}
	return 0, false
}

// readyToLead returns the replicas that could take over from this primary without delaying a request: they
// are caught up, and so are enough others to elect them.
func (g *Group[R]) readyToLead() uint32 {
	c := g.Core()
	caughtUp := c.CaughtUpSet()
	if !c.IsPrimary() || bits.OnesCount32(caughtUp) < vsr.QuorumsOf(g.members.Len()).ViewChange {
		return 0
	}
	return caughtUp
}

// Evacuate hands the role of primary to the first of the given nodes that can take over now, and
// reports whether there was one.
func (g *Group[R]) Evacuate(to membership.NodeSet) bool {
	if g.rawCore.Primary() != g.members.self {
		return false
	}
	ready := g.members.Replicas(to) & g.readyToLead()
	for r := range vsr.Ranking(g.id, g.members.Len()) {
		if ready>>r&1 != 0 && g.StepDownFor(g.members.Node(r)) == nil {
			return true
		}
	}
	return false
}

// Prefer hands the role of primary to the first node of the group's ranking, if that can take over now.
func (g *Group[R]) Prefer() {
	if g.members.Len() > 0 {
		g.Evacuate(membership.SetOf(g.members.Preferred(g.id)))
	}
}

// StepDown hands the role of primary to another member and returns that node. It fails with vsr.ErrNotPrimary
// or vsr.ErrNoSuccessor.
func (g *Group[R]) StepDown() (membership.NodeID, error) {
	if !g.Core().IsPrimary() {
		return 0, vsr.ErrNotPrimary
	}
	successor, ok := g.Core().Successor()
	if !ok {
		return 0, vsr.ErrNoSuccessor
	}
	to := g.members.Node(successor)
	return to, g.StepDownFor(to)
}

// StepDownFor hands the role of primary to a given node; see vsr.Core.StepDown.
func (g *Group[R]) StepDownFor(to membership.NodeID) error {
	defer g.Touch()
	return g.Core().StepDown(g.members.Replica(to))
}

// countLag keeps the group's part in Replication.Lagging up to date. A partition that is being copied to this node does
// not count, because the node would give up all its primaries for as long as it fills.
func (g *Group[R]) countLag() {
	lags, count := !g.gone && g.rawCore.FarBehind() && (g.id == vsr.MetadataGroup || !g.IsLearner()), g.host.cfg.Lagging
	switch {
	case lags == g.lags || count == nil:
	case lags:
		count.Add(1)
	default:
		count.Add(-1)
	}
	g.lags = lags
}

// AbandonProposals fails all proposals in flight with an unknown outcome. Their ops stay in the log, and may
// still commit.
func (g *Group[R]) AbandonProposals() { g.refuseWaiting() }

// abandonDelayed abandons the proposals of a former primary whose disk or links are too slow to tell it their outcome. Their
// clients would wait here, although another node leads the group.
func (g *Group[R]) abandonDelayed() {
	if len(g.waiting) > 0 && g.rawCore.OutcomeDelayed(g.waiting[0].view) {
		g.refuseWaiting()
	}
}
