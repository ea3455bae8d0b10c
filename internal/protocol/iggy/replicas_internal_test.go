package iggy

import (
	"fmt"
	"testing"

	"galgo/internal/backend"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/vsr/membership"
)

func TestNodesForClients(t *testing.T) {
	for _, c := range []struct {
		nodes, self, leader int
		stay                bool
		want                string // entries, leaders, changed
	}{
		{5, 1, 3, false, "5 [3] false"}, {5, 1, 3, true, "5 [1] true"}, {5, 3, 3, true, "5 [3] false"}, {5, 1, -1, true, "5 [] false"},
		{64, 1, 63, false, "64 [63] false"}, {128, 100, 3, true, "64 [100] true"}, {128, 100, 3, false, "64 [3] true"}, {128, 1, 90, false, "63 [1] true"},
	} {
		m := backend.Membership{Self: c.self}
		for i := range c.nodes {
			m.Nodes = append(m.Nodes, backend.Node{Replica: membership.NodeID(i), Role: backend.RoleFollower})
		}
		if c.leader >= 0 {
			m.Nodes[c.leader].Role = backend.RoleLeader
		}
		nodes, changed := nodesForClients(&m, c.stay)
		var leaders []uint8
		for _, n := range nodes {
			if n.Role == wire.RoleLeader {
				leaders = append(leaders, n.Replica)
			}
		}
		if got := fmt.Sprint(len(nodes), leaders, changed); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
