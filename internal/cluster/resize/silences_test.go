package resize

import (
	"slices"
	"testing"
	"time"

	"galgo/internal/cluster/allocator"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

func TestNewPrimaryKnowsHowLongANodeHasBeenDown(t *testing.T) {
	var s silences
	now, node := time.Unix(1e9, 0), &topology.Node{NodeInfo: topology.NodeInfo{ID: 1, Disk: topology.DiskID{1}}}
	for _, step := range []struct {
		what                string
		after               time.Duration
		responds, inContact bool
		want                time.Duration
	}{
		{"the start", time.Second, false, true, 0},
		{"silence", 5 * time.Second, false, true, 5 * time.Second},
		{"this node is cut off", 20 * time.Second, false, false, 5 * time.Second},
		{"it has contact again", 20 * time.Second, false, true, 5 * time.Second},
		{"more silence", time.Second, false, true, 6 * time.Second},
		{"this node was paused", time.Hour, false, true, 6 * time.Second},
		{"a response", time.Second, true, true, 0},
	} {
		now = now.Add(step.after)
		s.update(slices.Values([]*topology.Node{node}), func(membership.NodeID) bool { return step.responds }, step.inContact, now)
		if got := now.Sub(since(&report{}, allocator.NodeReport{}, false, s.byDisk[node.Disk], now)); got != step.want {
			t.Errorf("%s: down for %v, want %v", step.what, got, step.want)
		}
	}
}
