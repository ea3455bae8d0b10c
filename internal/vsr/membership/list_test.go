package membership

import (
	"slices"
	"testing"
	"unsafe"

	"galgo/internal/vsr"
)

func TestListTranslatesBothWays(t *testing.T) {
	l := NewList(9, 0, 4)
	if l.Node(2) != 4 || l.Replica(4) != 2 || UnpackList(string(l.Append(nil))) != l {
		t.Errorf("replica 2 of %v is on node %d, and node 4 has replica %d", l, l.Node(2), l.Replica(4))
	}
	if !l.Has(vsr.Member{Node: 4}) || l.Has(vsr.Member{Node: 4, ID: 1}) {
		t.Error("a member is not told from its successor on the same node")
	}
	if got := l.Replicas(SetOf(9, 4, 1)); got != 0b101 {
		t.Errorf("the nodes 1, 4 and 9 are the replicas %b, want 101", got)
	}
	if got := l.Replica(1); got != NoReplica {
		t.Errorf("node 1 is no member, but has the replica index %d", got)
	}
	if got, want := slices.Collect(l.Set().Nodes()), []NodeID{0, 4, 9}; !slices.Equal(got, want) {
		t.Errorf("members %d, want %d", got, want)
	}
}

// Earlier releases use one number as node id and as replica index.
func TestAllUsesNodeIDsAsReplicaIndexes(t *testing.T) {
	for r := range uint8(NodesMax) {
		if node := All(NodesMax).Node(r); node != NodeID(r) {
			t.Errorf("replica %d is on node %d", r, node)
		}
	}
}

func TestInvalidListsPanic(t *testing.T) {
	for _, nodes := range [][]NodeID{{1, 2, 1}, {0, NodesMax}} {
		func() {
			defer func() { _ = recover() }()
			NewList(nodes...)
			t.Errorf("the members %d are accepted", nodes)
		}()
	}
}

func TestAClosureCapturesAFrameByValue(t *testing.T) {
	if size := unsafe.Sizeof(Frame{}); size > 128 {
		t.Errorf("a frame has %d bytes, want at most 128", size)
	}
}

func TestSetOfEachNode(t *testing.T) {
	for id := range 256 {
		node, want := NodeID(id), []NodeID(nil)
		if id < NodesMax {
			want = append(want, node)
		}
		s := SetOf(node)
		if got := slices.Collect(s.Nodes()); !slices.Equal(got, want) || s.Has(node) == s.Empty() || Everyone.Without(node).Len() != NodesMax-len(want) {
			t.Errorf("the set of node %d is %v", id, got)
		}
	}
}
