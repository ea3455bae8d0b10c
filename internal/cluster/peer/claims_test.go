package peer

import (
	"testing"

	"galgo/internal/membership"
)

func TestOnlyTheDialedNodeIsClaimed(t *testing.T) {
	for to, want := range map[membership.NodeID]bool{0: true, 2: false} {
		o, claimed := options(0, "a:1"), false
		o.Claimed = func(Node) { claimed = true }
		l := mustNew(t, o)
		l.SetTable(Table{ClusterID: [16]byte{1}})
		l.verdictOn(&dialer{hello: hello{cluster: o.Cluster, from: 1, to: to, proves: true}}, &introduction{clusterID: [16]byte{2}, admitted: 9})
		if claimed != want {
			t.Errorf("dialed as node %d: claimed is %v", to, claimed)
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
				t.Errorf("after a disk with the mark %d, the node dials %s, want %s", last, got, want)
			}
		}
	}
}
