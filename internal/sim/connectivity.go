package sim

import (
	"context"

	"galgo/internal/backup"
	"galgo/internal/cluster/balancer"
	"galgo/internal/cluster/connectivity"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/remote"
	"galgo/internal/cluster/resize"
	"galgo/internal/engine"
	"galgo/internal/membership"
)

// startMonitor starts the failure detector and the balancer.
func (n *node) startMonitor() {
	w, replicas := n.w, n.engine.Replicas()
	m := connectivity.New(connectivity.Options{
		Self: n.id, Nodes: replicas.Nodes, Timeout: duration(w.plan.electionTimeout()), Local: releasedReplicas{replicas, n}, Peers: n.rpc, Clock: n.tasks,
		Note: func(msg string, args ...any) { w.logf("n%d notes: %s %v", n.id, msg, args) },
	})
	b := balancer.New(balancer.Options{Nodes: w.plan.replicas, Local: replicas, Interval: m.Interval(), Enabled: true, Periods: w.plan.balancerPeriods()})
	n.monitor = m
	n.tasks.Go(func() {
		m.Run(context.Background(), func(s connectivity.State) {
			if !n.isReleased() {
				b.Step(s)
			}
		})
	})
}

// isReleased reports whether the node behaves as an earlier release; see failoverPlan.
func (n *node) isReleased() bool { return n.w.plan.failover.released>>n.id&1 != 0 }

// releasedReplicas keeps the results of the failure detector from the elections of a node that isReleased.
type releasedReplicas struct {
	*engine.Replicas
	n *node
}

func (r releasedReplicas) SetLiveness(l membership.Liveness) {
	if !r.n.isReleased() {
		r.Replicas.SetLiveness(l)
	}
}

// electionTimeout is in µs.
func (p *plan) electionTimeout() int64 { return int64(p.timing.ElectionTicks) * 10 * millisecond }

// balancerPeriods are as short as the other timeouts of a run.
func (p *plan) balancerPeriods() balancer.Periods {
	timeout := duration(p.electionTimeout())
	return balancer.Periods{Healthy: 3 * timeout, Settled: 14 * timeout, Pass: timeout}
}

// linkDown reports to a running node that its connection to another broke.
func (n *node) linkDown(replica membership.NodeID) {
	n.monitor.LinkDown(replica)
	n.engine.LinkDown(replica)
}

// Probe implements connectivity.Peers.
func (r *rpc) Probe(to membership.NodeID, done func([]byte, error)) (cancel func()) {
	w := r.from.w
	if other := w.nodes[to]; other.engine == nil && !w.net.isCut(r.from, other) && !w.net.isCut(other, r.from) {
		done(nil, peer.ErrStopped)
		return func() {}
	}
	if !w.faultsEnded && oneIn(w.net.calls, 50) { // The response is dropped, and the connection stays.
		return func() {}
	}
	return r.Call(to, peer.Control, peer.SubjectProbe, nil, nil, done)
}

// Reset implements connectivity.Peers. It does nothing, because the end of a connection would fail the requests that
// the router must give up by itself, and no request is delivered after a cut.
func (r *rpc) Reset(membership.NodeID) {}

// handleCall serves a request of another node.
func (n *node) handleCall(from membership.NodeID, subject uint8, request []byte, respond func([]byte)) {
	if subject == peer.SubjectProbe && !n.isReleased() {
		respond(n.monitor.HandleProbe(from))
		return
	}
	if subject == backup.Subject {
		n.w.backups.faults.deliver(n, request, respond)
		return
	}
	if subject == resize.Subject {
		n.resize.HandleCall(respond)
		return
	}
	if subject == remote.Subject {
		n.remote.service.HandleCall(from, request, respond)
		return
	}
	n.router.HandleCall(from, subject, request, respond)
}
