package engine

import (
	"slices"
	"sync/atomic"

	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard/data"
	"galgo/internal/storage/space"
	"galgo/internal/sys/atomicvalue"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Replicas are all replicas of a node, as its failure detector and its balancer see them. Any goroutine may
// call its methods.
type Replicas struct {
	engine     *Engine
	space      *space.Manager
	background *sched.Budget
	liveness   atomicvalue.Of[membership.Liveness]
	lagging    atomic.Int64                       // see replica.Replication
	absent     atomicvalue.Of[membership.NodeSet] // see meta.Config
}

// Replicas returns the replicas of the node.
func (e *Engine) Replicas() *Replicas { return &e.replicas }

// Background returns the budget of the node's background work.
func (r *Replicas) Background() *sched.Budget { return r.background }

// Current is Engine.Current.
func (r *Replicas) Current() bool { return r.engine.Current() }

// Lagging reports whether any replica is far behind its primary.
func (r *Replicas) Lagging() bool { return r.lagging.Load() > 0 }

// SetLiveness tells the next elections which nodes are up.
func (r *Replicas) SetLiveness(l membership.Liveness) { r.liveness.Store(l) }

// SetAbsent names the nodes whose clients lose their memberships in consumer groups.
func (r *Replicas) SetAbsent(nodes membership.NodeSet) { r.absent.Store(nodes) }

// AbandonRequests responds to the requests that wait in partitions; see data.Shard.AbandonRequests.
func (r *Replicas) AbandonRequests() { r.onEachShard((*data.Shard).AbandonRequests) }

// Rebalance moves some primaries of partitions back to nodes that rank higher; see data.Shard.Rebalance.
func (r *Replicas) Rebalance(p *replica.Placement) {
	r.onEachShard(func(d *data.Shard) { d.Rebalance(p) })
}

// Evacuate moves the primaries of all groups to the given nodes, as far as those are caught up.
func (r *Replicas) Evacuate(to membership.NodeSet) {
	r.engine.metaLoop.Post(func() { r.engine.meta.Evacuate(to) })
	r.onEachShard(func(d *data.Shard) { d.Evacuate(to) })
}

// Prefer moves the primary of a partition to its preferred node, if this node leads it and that one is caught up.
func (r *Replicas) Prefer(group uint64) {
	r.engine.onData(group, func(d *data.Shard) { d.Prefer(vsr.GroupID(group)) }, func() {})
}

func (r *Replicas) onEachShard(f func(*data.Shard)) {
	for i, d := range r.engine.data {
		r.engine.dataLoops[i].Post(func() { f(d) })
	}
}

// Recordable calls done, on any goroutine, with the entries that end the reassignments whose new primary is on this node.
func (r *Replicas) Recordable(done func([]topology.ReassignEntry)) {
	e := r.engine
	loops := append([]Loop{e.metaLoop}, e.dataLoops...)
	open := make([][]topology.Assignment, len(loops))
	for a := range e.View().Reassignments() {
		loop := 0
		if vsr.GroupID(a.Group) != vsr.MetadataGroup {
			loop = 1 + e.shardOf(a.Group)
		}
		open[loop] = append(open[loop], a)
	}
	found := make([][]topology.ReassignEntry, len(loops))
	finish := countdown(len(loops), func() { done(slices.Concat(found...)) })
	for i, l := range loops {
		visit := func() {
			for _, a := range open[i] {
				if s, _ := e.Status(vsr.GroupID(a.Group)); s.Recordable != nil {
					found[i] = append(found[i], topology.ReassignEntry{Group: a.Group, Incarnation: s.Incarnation, Epoch: s.Recordable.Epoch, Members: s.Recordable.Members})
				}
			}
			finish()
		}
		if len(open[i]) == 0 || !l.Post(visit) {
			finish()
		}
	}
}

// Nodes returns the nodes of the cluster and the members of the metadata group, as far as this node's metadata knows them.
func (r *Replicas) Nodes() (all, voters membership.NodeSet) {
	v := r.engine.View()
	voters = r.engine.disk.Assignment(v, vsr.MetadataGroup).Recorded.Set()
	for n := range v.Nodes() {
		all = all.With(n.ID)
	}
	return all.Union(voters), voters
}

// Voters returns the members of the metadata group. During a change of them it is ahead of Nodes.
func (r *Replicas) Voters() membership.NodeSet { return r.engine.meta.Voters() }

// LimitTransfers sets the cluster's limit on the bytes per second that this node copies. 0 means none.
func (r *Replicas) LimitTransfers(bytes uint64) { r.engine.transfers.SetClusterLimit(bytes) }
