package node

import (
	"context"
	"time"

	"galgo/internal/engine"
	"galgo/internal/router"
)

// surveyTimeout is how long a pass of retention waits for the answer of another node.
const surveyTimeout = 2 * time.Second

// retain runs one pass of retention.
func (n *Node) retain(work context.Context) {
	all := true
	if c := n.cluster; c != nil {
		all = c.survey(work, c.links)
	}
	n.engine.Retain(engine.Pass{Now: n.clock.earliest(), Uptime: n.clock.uptime, Seal: all})
}

// survey asks the other nodes for their clocks, and reports whether all have answered. An earlier
// answer does not count for that: a node that is away may come back with an earlier release.
func (c *cluster) survey(work context.Context, links router.Peers) (all bool) {
	all = true
	for replica := range c.replicas {
		if replica == int(c.self) {
			continue
		}
		ctx, cancel := context.WithTimeout(work, surveyTimeout)
		clock, ok := router.Survey(ctx, links, uint8(replica))
		cancel()
		if ok {
			c.node.clock.heard(c.name(replica), clock)
		}
		all = all && ok
	}
	return all
}
