package node

import (
	"context"

	"galgo/internal/cluster/resize"
	"galgo/internal/storage/space"
	"galgo/internal/vsr/membership"
)

// watchEarlierDisks tells the failure detector which nodes of an earlier release are full. A full replica drops messages
// while the others seem to have a quorum with space. If one of those is full too, nothing commits, not even a purge.
func (c *cluster) watchEarlierDisks(work context.Context) {
	s := c.services.Load()
	disks := diskSurvey{ask: func(id membership.NodeID) resize.DiskUsage { return s.Resize.DiskUsageOf(work, id) }}
	every(work, tendInterval, func() { s.Monitor.SetFull(disks.findFull(s.Monitor.AssumedToHaveSpace())) })
}

// diskSurvey asks the nodes whose probes say nothing about their disks.
type diskSurvey struct {
	ask func(membership.NodeID) resize.DiskUsage
	// reporting nodes are not asked again until they have been away, because each response visits all their replicas.
	reporting membership.NodeSet
	full      membership.NodeSet // A node stays in it while it does not respond.
}

func (d *diskSurvey) findFull(nodes membership.NodeSet) (full membership.NodeSet) {
	d.reporting = d.reporting.Intersect(nodes)
	for id := range nodes.Minus(d.reporting).Nodes() {
		if usage := d.ask(id); usage.InProbes {
			d.reporting = d.reporting.With(id)
		} else if usage.Free < space.Watermark(usage.Total) || usage.Total == 0 && d.full.Has(id) {
			full = full.With(id)
		}
	}
	d.full = full
	return full
}
