package node

import (
	"context"

	"galgo/internal/cluster/balancer"
	"galgo/internal/cluster/connectivity"
	"galgo/internal/membership"
	"galgo/internal/metadata"
)

// watch runs the failure detector and the balancer until work ends.
func (c *cluster) watch(work context.Context) {
	if c == nil {
		return
	}
	m, cfg := c.monitor.Load(), c.node.cfg.Cluster.Rebalance
	m.Run(work, balancer.New(balancer.Options{
		Nodes: membership.NodesMax, Local: c.engine.Load().Replicas(), Interval: m.Interval(), Self: c.self, Draining: c.draining,
		Enabled: cfg.Enabled, MovesPerMinute: cfg.MovesPerMinute, Periods: balancer.PeriodsOf(cfg.Settled),
	}).Step)
}

func (c *cluster) draining() (nodes membership.NodeSet) {
	for n := range c.engine.Load().View().Nodes() {
		if n.State == metadata.NodeDraining {
			nodes = nodes.With(n.ID)
		}
	}
	return nodes
}

func (c *cluster) handleProbe(from membership.NodeID) []byte {
	if m := c.monitor.Load(); m != nil {
		return m.HandleProbe(from)
	}
	return connectivity.Starting()
}

// isolated reports whether this node has no contact with a quorum. The engine must be open.
func (c *cluster) isolated() bool { return c != nil && c.monitor.Load().Isolated() }
