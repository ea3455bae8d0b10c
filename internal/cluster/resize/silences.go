package resize

import (
	"iter"
	"time"

	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// silences measures for how long each node has not responded to this one. Every node does, so that a new primary of the
// metadata does not wait for a dead node again from the beginning.
type silences struct {
	byDisk map[topology.DiskID]time.Duration
	at     time.Time // of the last update; zero if this node was out of contact then
}

// update counts only the time in which this node is in contact with the cluster, because it may itself be the one that is
// cut off or paused.
func (s *silences) update(nodes iter.Seq[*topology.Node], responds func(membership.NodeID) bool, inContact bool, now time.Time) {
	elapsed := now.Sub(s.at)
	if !inContact || elapsed > historyMax {
		elapsed = 0
	}
	next := map[topology.DiskID]time.Duration{}
	for n := range nodes {
		if !responds(n.ID) {
			next[n.Disk] = s.byDisk[n.Disk] + elapsed
		}
	}
	if s.byDisk, s.at = next, now; !inContact {
		s.at = time.Time{}
	}
}
