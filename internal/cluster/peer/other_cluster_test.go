package peer

import (
	"testing"

	"galgo/internal/vsr/membership"
)

func TestAnotherClusterMustMeanThisNode(t *testing.T) {
	o := options(0, "a:1")
	for _, c := range []struct {
		to   membership.NodeID
		node Node
		want bool
	}{{0, Node{"other", "x:1"}, true}, {2, Node{"other", "x:1"}, false}, {2, Node{o.Nodes[0].Name, "x:1"}, true}, {2, Node{"other", "a:1"}, true}} {
		var reported, claimed bool
		o.OtherCluster = func(_ Node, _ DialerState, is bool) { reported, claimed = true, is }
		l := mustNew(t, o)
		l.SetTable(Table{ClusterID: [16]byte{1}})
		in := introduction{clusterID: [16]byte{2}, admitted: 9, body: l.introduceTo(c.node).body}
		l.verdictOn(&dialer{hello: hello{cluster: o.Cluster, from: 1, to: c.to, proves: true}}, &in)
		if !reported || claimed != c.want {
			t.Errorf("dialed as node %d, %q: reported is %v, and claimed %v", c.to, c.node, reported, claimed)
		}
	}
}

func TestCloneDivertsNoConnections(t *testing.T) {
	for _, to := range []membership.NodeID{0, 1} { // The second is a discovery.
		for last, want := range map[uint64]string{99: "b:1", 100: "moved:1"} {
			l := mustNew(t, options(0, "a:1"))
			l.SetTable(Table{Applied: 9, Members: []Member{{Node{"joined", "b:1"}, 1, DiskID{2}, 9}}})
			l.peers[1].seen.Boot = 100
			d := dialer{hello: hello{cluster: l.o.Cluster, from: 1, to: to, phase: Joined, boot: 200, last: last}}
			l.verdictOn(&d, &introduction{disk: DiskID{2}, admitted: 9, Node: Node{"joined", "moved:1"}})
			if got := l.peers[1].node().Address; got != want {
				t.Errorf("after a disk with the generation %d, the node dials %s, want %s", last, got, want)
			}
		}
	}
}
