package replica

import (
	"iter"

	"galgo/internal/membership"
	"galgo/internal/vsr"
)

// ownMembers is the membership of a group in which this node has a replica.
type ownMembers struct {
	membership.List
	self uint8 // the replica on this node
}

// others yields the other replicas in ascending order.
func (m ownMembers) others() iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		for r := range uint8(m.Len()) {
			if r != m.self && !yield(r) {
				return
			}
		}
	}
}

// isPeer reports whether r is another replica of the group.
func (m ownMembers) isPeer(r uint8) bool { return int(r) < m.Len() && r != m.self }

// Members returns the membership of the group.
func (g *Group[R]) Members() membership.List { return g.members.List }

// Peers returns the other members of the group.
func (g *Group[R]) Peers() membership.NodeSet {
	return g.members.Set() &^ membership.SetOf(g.host.cfg.Node)
}

// Send sends a message that the core has not made to another member, with the envelope of this replica.
func (g *Group[R]) Send(to membership.NodeID, m vsr.Message) {
	m.To = g.members.Replica(to)
	g.Core().Send(m)
	g.Touch()
}

// HearsQuorum reports whether enough members for an election have sent a message of any group to this event loop within
// the election timeout.
func (g *Group[R]) HearsQuorum() bool {
	return 1+(g.Peers()&^g.host.links.silent).Len() >= vsr.QuorumsOf(g.members.Len()).ViewChange
}

// coreConfig returns the configuration of the group's core.
func (g *Group[R]) coreConfig() vsr.Config {
	cfg := &g.host.cfg
	c := vsr.Config{
		Cluster: cfg.Cluster, Group: g.id, Incarnation: g.incarnation, Replica: g.members.self, Replicas: g.members.Len(),
		Pipeline: cfg.Pipeline, Boot: cfg.Boot, Rand: cfg.Rand, Timing: cfg.Timing,
	}
	if cfg.Liveness != nil {
		c.Liveness = func() vsr.Liveness {
			l := g.host.cfg.Liveness()
			return vsr.Liveness{Responsive: g.members.Replicas(l.Responsive), Degraded: g.members.Replicas(l.Degraded)}
		}
	}
	if cfg.LeastElectionTicks != nil {
		c.LeastElectionTicks = func(primary uint8) int { return g.host.cfg.LeastElectionTicks(g.members.Node(primary)) }
	}
	return c
}
