package resize

import (
	"context"

	"galgo/internal/cluster/peer"
	"galgo/internal/sys/clock"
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
	var cancel func()
	r, _ := clock.Await(ctx, s.o.Clock, s.o.Clock.Now().Add(surveyTimeout), func(done func(*report)) {
		cancel = s.o.Call(id, peer.Control, Subject, nil, nil, func(b []byte, _ error) { done(decodeReport(b, id)) })
	})
	cancel()
	if r == nil {
		return DiskUsage{}
	}
	return DiskUsage{Free: r.Capacity - min(r.Used, r.Capacity), Total: r.Capacity, InProbes: r.Level > 0}
}
