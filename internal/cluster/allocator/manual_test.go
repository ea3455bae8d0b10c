package allocator

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

func TestManualMovesKeepTheGuards(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	group := w.create(1, each(gib))[0]
	w.join("a", "b", "c", "c")
	w.converge()
	w.apply(schema.OperationReassign, topology.ReassignOp{Step: topology.ReassignPin, Groups: []topology.ReassignEntry{w.assignment(group).Entry(0, 1, 2)}}.Encode())
	w.foreign[4] = 900 * gib
	w.converge()
	w.setUp(false, 5)
	w.setState(topology.NodeDraining, 6)
	for _, c := range []struct {
		nodes []membership.NodeID
		want  string
	}{
		{[]membership.NodeID{2, 3, 1}, "[2 3 1]"}, {[]membership.NodeID{3}, "[3 1 2]"}, {[]membership.NodeID{0, 3, 1}, `zone "a"`},
		{[]membership.NodeID{4}, "fuller"}, {[]membership.NodeID{5}, "does not respond"}, {[]membership.NodeID{6}, "draining"},
		{[]membership.NodeID{0, 0}, "twice"}, {[]membership.NodeID{200}, "unknown"}, {[]membership.NodeID{0, 1, 2, 3}, "has 3 replicas"},
	} {
		if got := fmt.Sprint(NewManual(w.m.View(), w.in).Check(group, c.nodes, 0)); !strings.Contains(got, c.want) {
			t.Errorf("nodes %d: got %s, want %s", c.nodes, got, c.want)
		}
	}
}

func TestPinnedPartitionsMoveOnlyForRepairs(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	groups := w.create(12, each(gib))
	pins := topology.ReassignOp{Step: topology.ReassignPin}
	for _, group := range groups {
		pins.Groups = append(pins.Groups, w.assignment(group).Entry(0, 1, 2))
	}
	w.apply(schema.OperationReassign, pins.Encode())
	w.join("")
	w.converge()
	w.wantRequests(0)
	w.setState(topology.NodeDraining, 0)
	w.converge()
	w.wantAtRest(3, 3, 3)
}

func TestManualMoveKeepsAMemberThatIsDown(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	group := w.create(1, each(gib))[0]
	w.setUp(false, 2)
	for _, nodes := range [][]membership.NodeID{{1, 0, 2}, {1}} {
		if got := fmt.Sprint(NewManual(w.m.View(), w.in).Check(group, nodes, 0)); got != "[1 0 2] <nil>" {
			t.Errorf("nodes %d: got %s", nodes, got)
		}
	}
}
