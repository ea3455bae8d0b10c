package resize

import (
	"context"

	"galgo/internal/cluster/peer"
	"galgo/internal/vsr/membership"
)

// DiskUsage is what a node reports about its disk. It is zero if the node has not responded.
type DiskUsage struct {
	Free, Total uint64
	// InProbes means that the node's release tells the failure detector when its disk is full.
	InProbes bool
}

// DiskUsageOf asks another node.
func (s *Service) DiskUsageOf(ctx context.Context, id membership.NodeID) DiskUsage {
	b, _ := s.o.Call.Ask(ctx, s.o.Clock, s.o.Clock.Now().Add(surveyTimeout), id, peer.SubjectUsage, nil)
	r := decodeReport(b, id)
	if r == nil {
		return DiskUsage{}
	}
	return DiskUsage{Free: r.Capacity - min(r.Used, r.Capacity), Total: r.Capacity, InProbes: r.Level > 0}
}
