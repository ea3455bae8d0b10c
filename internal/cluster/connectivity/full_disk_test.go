package connectivity

import (
	"testing"

	"galgo/internal/vsr/membership"
)

func TestNodeIsDegradedWhileItIsFull(t *testing.T) {
	c := newCluster(3)
	for _, full := range []membership.NodeSet{membership.SetOf(0), {}} {
		c.nodes[0].full = full.Has(0)
		c.run(3, nil)
		for i, n := range c.nodes {
			if n.last.Full != full || n.last.Degraded != full {
				t.Errorf("the nodes %v are full, and node %d has %+v", full, i, n.last)
			}
		}
	}
}
