package sim

import (
	"cmp"
	"fmt"
	"slices"

	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// faultFailover adds a phase to a run that has converged: one lasting fault, beside a lasting load. Nothing
// else fails meanwhile, so its checks can bound the time that a failover takes.
const faultFailover fault = "failover"

func (p *plan) drawFailover(o Options) {
	rng := stream(o.Seed, partFailover)
	if len(o.Faults) == 0 {
		p.faults[faultFailover] = oneIn(rng, 8)
	}
	p.faults[faultFailover] = p.faults[faultFailover] && p.replicas >= 3 && p.spread.keepers.Empty() // A group of one has no failover.
}

// failover is the phase of faultFailover.
type failover struct {
	w       *world
	load    *failoverLoad
	timeout int64 // the election timeout
	// excused has the replicas that a group may pass over after a kill; see excuse.
	excused map[replicaID]bool
}

// failOver runs the phase, and lets the cluster converge again.
func (w *world) failOver() {
	if !w.plan.faults[faultFailover] || w.model.metadata.View().Counts().Partitions == 0 {
		return
	}
	w.plan.work.big = 0
	w.net.dropsLate = true // An old suspect of a primary would start an election, as a second fault.
	w.plan.nodes.stall, w.plan.nodes.jobMax = 0, min(w.plan.nodes.jobMax, millisecond)
	f := &failover{w: w, timeout: w.plan.electionTimeout(), excused: map[replicaID]bool{}}
	f.run(micros(w.plan.balancerPeriods().Settled)+f.timeout, nil)
	f.await("balance", 2*micros(w.plan.balancerPeriods().Settled), f.misplaced)

	rng := stream(w.seed, partFailover+1)
	order := rng.Perm(len(w.nodes))
	a, b := w.nodes[order[0]], w.nodes[order[1]]
	f.load = startFailoverLoad(w)
	f.run(between(rng, 1, 2*f.timeout), nil)
	switch rng.IntN(3) {
	case 0:
		f.killAndRestart(a, b, oneIn(rng, 2))
	case 1:
		f.cutLink(a, b)
	default:
		direction := rng.IntN(3)
		f.isolate(a, direction != 0, direction != 1)
	}
	f.load.stopped = true
	w.net.heal()
	f.await("liveness", convergeTimeout, w.waitsFor)
}

// run runs the cluster for a while. Every tick it calls check, unless that is nil.
func (f *failover) run(d int64, check func()) {
	for until := f.w.now + d; f.w.now < until && f.tick(); {
		if check != nil {
			check()
		}
	}
}

func (f *failover) tick() bool { return f.w.runFor(10 * millisecond) }

// await runs the cluster until left returns "", and fails a check if that takes too long.
func (f *failover) await(check string, limit int64, left func() string) {
	for until := f.w.now + limit; f.w.failure == nil && left() != "" && f.tick(); {
		if f.w.now > until && left() != "" {
			f.w.fail(check, "after %s s: %s", seconds(limit), left())
		}
	}
}

// up returns the nodes that run.
func (f *failover) up() []*node {
	return slices.DeleteFunc(slices.Clone(f.w.nodes), func(n *node) bool { return n.engine == nil })
}

// eachPartition calls visit with the primary of each partition, or nil, and with the node that should be it.
func (f *failover) eachPartition(visit func(group vsr.GroupID, primary, first *node)) {
	for p := range f.w.model.metadata.View().AllPartitions() {
		group := vsr.GroupID(p.Group)
		var primary, first *node
		for r := range f.w.membershipOf(group).Ranking(group) {
			n := f.w.nodes[r]
			if n.engine == nil {
				continue
			}
			if first == nil {
				first = n
			}
			if s, _ := n.status(group); s.Primary {
				primary = n
			}
		}
		visit(group, primary, first)
	}
}

// misplaced describes a partition whose primary is not the first node of its ranking that is up, or returns "".
func (f *failover) misplaced() (what string) {
	f.eachPartition(func(group vsr.GroupID, primary, first *node) {
		if primary != first {
			what = fmt.Sprintf("the primary of group %d is %v, and not %v", group, primary, first)
		}
	})
	return what
}

// killAndRestart kills one node, or two in a row if the cluster tolerates that, and starts them again.
func (f *failover) killAndRestart(a, b *node, flaps bool) {
	healthy := micros(f.w.plan.balancerPeriods().Healthy)
	waits := slices.Repeat([]int64{healthy - f.timeout/2}, len(f.w.nodes))
	var restarted *node
	f.kill(a)
	if len(f.w.nodes) >= 5 && !f.w.plan.isSpread() {
		f.kill(b)
		b.start()
		restarted = b
	}
	a.start()
	if flaps {
		f.expectNoPrimaries(a, slices.Repeat([]int64{healthy / 2}, len(f.w.nodes)))
		a.crash(endKill)
		f.run(2*f.timeout, nil)
		a.start()
		for _, n := range f.w.nodes {
			if n != restarted { // A node counts only the outages that its own process has seen.
				waits[n.id] += healthy
			}
		}
	}
	f.expectNoPrimaries(a, waits)
	f.await("liveness", convergeTimeout, f.behind)
	limit := 6 * f.timeout
	if flaps && restarted != nil {
		// That node has seen one outage less. It may be given a group of a when it already takes a for healthy, and
		// then keeps the group as if a had stepped down.
		limit += micros(f.w.plan.balancerPeriods().Settled)
	}
	f.await("balance", limit, f.misplaced)
}

// excuse notes the replicas that cannot lead, because the others have released ops that they have missed. Frames that
// overtake each other are enough for that, if the logs are small. An elected replica must then fetch a checkpoint first,
// which may take longer than a view change may. And a node that does so for an election timeout is degraded in all groups.
func (f *failover) excuse() {
	for _, n := range f.up() {
		statuses := f.w.statuses(n)
		degraded := n.cluster.Monitor.Lagging(n.id) && slices.ContainsFunc(statuses, func(s replica.Status) bool { return s.Transferring })
		for _, s := range statuses {
			elected := s.Status == vsr.StatusViewChange && f.w.primaryIn(s.Group, s.State.View) == n.id
			if f.w.excused(excuseTransfer, degraded || elected && s.Transferring) {
				f.excused[replicaID{n.id, s.Group}] = true
			}
		}
	}
}

// excusedIn counts the excused replicas of a group on the nodes that are up.
func (f *failover) excusedIn(group vsr.GroupID) (count int64) {
	for _, n := range f.up() {
		if f.excused[replicaID{n.id, group}] {
			count++
		}
	}
	return count
}

// mayLead reports whether every node that ranks above n is down or excused.
func (f *failover) mayLead(n *node, group vsr.GroupID) bool {
	for r := range f.w.membershipOf(group).Ranking(group) {
		if r == n.id || f.w.nodes[r].engine != nil && !f.excused[replicaID{r, group}] {
			return r == n.id
		}
	}
	return false
}

// kill kills a node. Each of its groups must elect the first survivor of its ranking, and try no other node
// unless that one is excused. Each excused replica may cost a view change that times out.
func (f *failover) kill(n *node) {
	w := f.w
	w.cover.FailoverKills++
	n.crash(endKill)
	killed := w.now
	f.await("balance", convergeTimeout, func() (left string) {
		f.excuse()
		for _, survivor := range f.up() {
			for _, s := range w.statuses(survivor) {
				if elect := w.nodes[w.primaryIn(s.Group, s.State.View)]; s.Status == vsr.StatusViewChange && elect.engine == nil {
					w.fail("balance", "%v tries to elect %v, which is down, in group %d", survivor, elect, s.Group)
				}
			}
		}
		f.eachPartition(func(group vsr.GroupID, primary, first *node) {
			if primary == nil {
				left = fmt.Sprintf("group %d has no primary", group)
				if limit := (4 + 2*f.excusedIn(group)) * f.timeout; w.now-killed > limit {
					w.fail("balance", "after %s s: %s", seconds(limit), left)
				}
			} else if !f.mayLead(primary, group) {
				w.fail("balance", "group %d has elected %v, and not %v", group, primary, first)
			}
		})
		return left
	})
	f.awaitProgress(f.up(), w.now)
	f.run(2*f.timeout, f.excuse)
}

// expectNoPrimaries checks that a node that has just returned gets no primary of a partition for a while. waits has
// that time for each node from which a primary may come.
func (f *failover) expectNoPrimaries(n *node, waits []int64) {
	since, wait := f.w.now, map[vsr.GroupID]int64{}
	f.run(slices.Max(waits), func() {
		f.eachPartition(func(group vsr.GroupID, primary, _ *node) {
			switch {
			case primary == nil:
			case primary != n:
				wait[group] = waits[primary.id]
			case f.w.now-since <= cmp.Or(wait[group], slices.Max(waits)):
				f.w.fail("balance", "%v leads group %d only %s s after its return", n, group, seconds(f.w.now-since))
			}
		})
	})
}

// behind describes a replica that has not caught up, or returns "".
func (f *failover) behind() string {
	for _, n := range f.w.nodes {
		for _, s := range f.w.statuses(n) {
			if !s.Readable && s.Status != vsr.StatusViewChange {
				return fmt.Sprintf("%v group %d: %s", n, s.Group, statusString(s))
			}
		}
	}
	return ""
}

// cutLink cuts the link between two nodes. The clients of every node must be able to write to every partition.
func (f *failover) cutLink(a, b *node) {
	w := f.w
	w.logf("the link between %v and %v is cut for good", a, b)
	w.cover.FailoverLinkCuts++
	w.net.sever(a.id, b.id)
	w.net.sever(b.id, a.id)
	f.awaitProgress(w.nodes, w.now+f.timeout/2)
	f.run(3*f.timeout, nil)
	// The primaries must stay where they are for longer than the balancer would wait.
	f.run(micros(w.plan.balancerPeriods().Settled)+2*f.timeout, func() {
		f.eachPartition(func(group vsr.GroupID, primary, _ *node) {
			if primary == a || primary == b {
				w.fail("balance", "%v leads group %d, although its link to another node is cut", primary, group)
			}
		})
	})
}

// isolate drops what a node sends to the others, what it receives from them, or both. It must respond to
// its clients, the others must go on, and neither side may send clients to it.
func (f *failover) isolate(n *node, sends, receives bool) {
	w := f.w
	w.logf("%v is isolated for good; it sends %v, it receives %v", n, !sends, !receives)
	w.cover.FailoverIsolations++
	others := slices.DeleteFunc(f.up(), func(other *node) bool { return other == n })
	for _, other := range others {
		if sends {
			w.net.sever(n.id, other.id)
		}
		if receives {
			w.net.sever(other.id, n.id)
		}
	}
	began, bound := w.now, 3*f.timeout+500*millisecond
	f.load.longPoll(n)
	check := func() {
		if what, since := f.load.oldest(n); what != "" && w.now-max(since, began) > bound {
			w.fail("isolation", "%v is cut off, and has not responded to %s for %s s", n, what, seconds(w.now-since))
		}
	}
	f.run(bound+f.timeout, check)
	for _, other := range others {
		if !other.cluster.Monitor.Unreachable(n.id) || other.cluster.Monitor.Isolated() {
			w.fail("isolation", "%v is cut off, but %v takes it for reachable, or itself for isolated", n, other)
		}
	}
	f.load.retry(n)
	f.awaitProgress(others, began)
	f.run(bound+f.timeout/2, check)
}

// awaitProgress checks that the clients of these nodes write to every partition again after a time. The bound
// is below the timeout of the links, whose end must not be needed.
func (f *failover) awaitProgress(nodes []*node, after int64) {
	limit := after + 4*f.timeout + second + 500*millisecond - f.w.now
	f.await("progress", limit, func() string { return f.load.stalled(nodes, after) })
}
