package sim

import (
	"math/rand/v2"
	"slices"

	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/cluster/balancer"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/services"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// startCluster connects the engine of a node to the others.
func (n *node) startCluster(members *groups.Members, revoking <-chan struct{}, rng *rand.Rand) {
	w, e := n.w, n.engine
	n.remote.shown, n.remote.lags = map[vsr.GroupID]vsr.Op{}, new(groups.LagMeter)
	n.cluster = services.New(services.Options{
		Self: n.id, Engine: e, Peers: n.rpc, Clock: n.tasks, Cold: n.cold, Random: rng.Uint64, Timeout: duration(w.plan.electionTimeout()),
		Note:     func(msg string, args ...any) { w.logf("n%d notes: %s %v", n.id, msg, args) },
		Balancer: balancer.Options{Nodes: w.plan.replicas, Enabled: true, Periods: w.plan.balancerPeriods()}, Resize: n.resizeOptions(),
		Revoking: revoking, Revoked: members.NewScanner(),
		Taps: services.Taps{
			Locator: checkedLocator{&e.Locator, n}, Resizes: n.submitForResize,
			Reads: func(r backend.Remote) backend.Remote { return checkedRemote{r, n} },
		},
	})
}

// allAreHealthy reports whether the failure detector of each node has responses from all others, and none lags.
func (w *world) allAreHealthy() bool {
	return !slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.cluster != nil && slices.ContainsFunc(w.nodes, func(other *node) bool {
			return other != n && !n.cluster.Monitor.Responsive(other.id) || n.cluster.Monitor.Lagging(other.id)
		})
	})
}

// electionTimeout is in µs.
func (p *plan) electionTimeout() int64 { return int64(p.timing.ElectionTicks) * 10 * millisecond }

// balancerPeriods are as short as the other timeouts of a run.
func (p *plan) balancerPeriods() balancer.Periods {
	timeout := duration(p.electionTimeout())
	return balancer.Periods{Healthy: 3 * timeout, Settled: 14 * timeout, Pass: timeout}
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
	if subject == peer.SubjectBackup {
		n.w.backups.faults.deliver(n, func() { n.cluster.HandleCall(from, subject, request, respond) })
		return
	}
	n.cluster.HandleCall(from, subject, request, respond)
}
