package sim

import (
	"fmt"
	"log/slog"
	"time"

	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/resize"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr/membership"
)

// resizeOptions has periods that are as short as the other timeouts of a run.
func (n *node) resizeOptions() resize.Options {
	p, limits := &n.w.plan, allocator.DefaultLimits()
	timeout := duration(p.electionTimeout())
	limits.Up, limits.Down, limits.Stall, limits.Rest = timeout/2, 4*timeout, 4*timeout, 4*timeout
	id, _ := superblock.ReadIdentity(n.disk.Clone()) // The clone has no injected faults.
	return resize.Options{
		Self:  topology.NodeInfo{ID: n.id, Name: n.String(), Disk: id.Node, Zone: p.growth.zoneOf(n.id)},
		Name:  func(id membership.NodeID) string { return fmt.Sprint("n", id) },
		Level: n.levelAllowed(), Limits: limits, Interval: 250 * time.Millisecond, Log: slog.New(slog.DiscardHandler),
	}
}

// submitForResize drops the moves of the allocator where the operator makes them, and once the final checks need fixed members.
func (n *node) submitForResize(req metadata.Request, done func(metadata.Response)) {
	if req.Operation == schema.OperationReassign {
		if o, _ := topology.DecodeReassignOp(req.Body); o.Step != topology.ReassignRecord {
			if g := n.w.growth; !n.w.plan.growth.allocates || g.settled {
				done(metadata.Response{})
				return
			}
			n.w.cover.AllocatorOps++
		}
	}
	n.cluster.Router.Metadata(req, done)
}

// chooseNodes implements engine.Options.ChooseNodes.
func (n *node) chooseNodes(v *metadata.View, topics []metadata.NewPartitions) (chosen [][]membership.NodeID) {
	p := &n.w.plan
	if p.growth.allocates {
		return n.cluster.Resize.ChooseNodes(v, topics)
	}
	for _, t := range topics {
		for range t.Count {
			if p.grows {
				chosen = append(chosen, n.w.growth.choose(v, membership.NodeSet{}, membership.NodeSet{}))
			} else {
				chosen = append(chosen, p.drawNodes(v.GroupsIssued()+uint64(len(chosen))))
			}
		}
	}
	return chosen
}
