package membership

import (
	"slices"
	"testing"
	"unsafe"

	"galgo/internal/vsr"
)

func TestListTranslatesBothWays(t *testing.T) {
	l := NewList(9, 0, 4)
	m := vsr.Message{Kind: vsr.MessageCommit, From: 0, To: 2, Op: 7}
	f := l.Frame(&m)
	if f.From() != 9 || f.To() != 4 || l.Message(&f) != m {
		t.Errorf("the frame is from node %d to node %d and becomes %+v, want 9, 4 and %+v", f.From(), f.To(), l.Message(&f), m)
	}
	if got := l.Replicas(SetOf(9) | SetOf(4) | SetOf(1)); got != 0b101 {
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
func TestAllKeepsTheAddressesOfAMessage(t *testing.T) {
	for r := range uint8(NodesMax) {
		m := vsr.Message{From: r, To: NodesMax - 1 - r}
		if f := All(NodesMax).Frame(&m); f.Message != m {
			t.Errorf("the frame has %+v, want %+v", f.Message, m)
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
