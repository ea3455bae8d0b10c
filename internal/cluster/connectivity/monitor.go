// Package connectivity is the failure detector of a node: it finds out which nodes respond, whether
// this node is isolated, and which links are cut.
//
// The heartbeats of the groups cannot tell that. Backups do not hear each other, and a backup that
// receives heartbeats does not know whether anybody receives its requests. So each node probes every
// other, several times in an election timeout. A response proves both directions of a link, and
// reports which nodes its sender reaches.
//
// Time is counted in rounds of probes, so a node whose process was paused blames nobody for the pause.
// No result is needed for safety.
package connectivity

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/sys/atomicvalue"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	roundsPerTimeout = 5 // unless that makes the interval longer than intervalMax
	intervalMax      = 500 * time.Millisecond
	// responsiveRounds is for how many rounds a response counts. It is well below a timeout, so that an
	// election that follows a silence knows who is silent.
	responsiveRounds = 2
	// startTimeouts is for how many timeouts after its own start a node takes refused connections for a sign that
	// the others have yet to be started.
	startTimeouts = 10
)

// Peers are the links to the other nodes. See peer.Links.
type Peers interface {
	Probe(to membership.NodeID, done func(response []byte, err error)) (cancel func())
	Reset(to membership.NodeID)
}

// Local is what the monitor needs from the replicas of this node. See engine.Replicas.
type Local interface {
	// Current reports whether the metadata is up to date, which needs contact with its primary.
	Current() bool
	// Lagging reports whether any replica is far behind.
	Lagging() bool
	// DiskFull reports whether the node takes no messages for lack of disk space.
	DiskFull() bool
	SetLiveness(membership.Liveness)
	// SetAbsent names the nodes that serve no clients any more, because they are isolated or do not run.
	SetAbsent(nodes membership.NodeSet)
	// AbandonRequests responds to the requests that wait for other nodes.
	AbandonRequests()
}

// Options connect a monitor to its environment. All are required.
type Options struct {
	Self membership.NodeID
	// Nodes returns all nodes of the cluster, and the members of the metadata group, which make up its quorums.
	Nodes   func() (all, voters membership.NodeSet)
	Timeout time.Duration // the election timeout
	Local   Local
	Peers   Peers
	Clock   clock.Clock
	Note    func(msg string, args ...any) // logs an event for the operator
}

// State is the result of a round.
type State struct {
	membership.Liveness
	// Down nodes have not responded for a timeout, or have lost their connection.
	Down membership.NodeSet
	// Better nodes should take over the primaries of this one. Either they reach every node that this one reaches, and
	// also one to which its link is cut. Or they are healthy, while this one lags or is full.
	Better membership.NodeSet
}

// Monitor probes the other nodes. It is safe for concurrent use.
type Monitor struct {
	o        Options
	interval time.Duration
	timeout  int // in rounds

	isolated    atomic.Bool
	leftBehind  atomic.Bool // The metadata has been stale for long, while another node has been healthy.
	responsive  atomicvalue.Of[membership.NodeSet]
	unreachable atomicvalue.Of[membership.NodeSet]

	mu          sync.Mutex
	all, voters membership.NodeSet // as of the start of the round
	quorums     vsr.Quorums
	nodes       [membership.NodesMax]node // This node's entry has its own report.
	lagging     int                       // consecutive rounds in which a replica of this node was far behind
	stale       int                       // consecutive rounds in which the metadata of this node was not current
	state       State
	cutNoted    bool // The log has a line about the current cut.
	lagNoted    bool // The log has a line about the current lag.
}

// node is what the monitor knows about one node.
type node struct {
	report     report
	probes     []func() // These cancel the latest probes, oldest first.
	probedBack bool     // In this round, HandleProbe has sent one.
	up         bool     // The last probe that has ended got a response from a running node.
	silent     int      // rounds since that response
	seen       bool     // It has been up since this node started.
	unheard    int      // rounds since that response, or since the last sign that it is stopped or starting
	missed     int      // consecutive rounds in which it was not responsive, but another node reached it
	unreached  int      // consecutive rounds in which this node was part of a quorum, and knew that nobody in it reached that node
	healthier  int      // consecutive rounds in which it reported that it is healthy, while this node reported that it lags or is full
}

// New returns a monitor. Run starts it.
func New(o Options) *Monitor {
	interval := min(o.Timeout/roundsPerTimeout, intervalMax)
	m := &Monitor{o: o, interval: interval, timeout: int(o.Timeout / interval)}
	m.followNodes()
	m.nodes[o.Self].up = true
	return m
}

// followNodes returns the nodes of the next round. One that has joined starts like all nodes at the start of this one.
func (m *Monitor) followNodes() membership.NodeSet {
	all, voters := m.o.Nodes()
	all = all.With(m.o.Self)
	m.mu.Lock()
	defer m.mu.Unlock()
	for id := range all.Minus(m.all).Nodes() {
		m.nodes[id] = node{probes: m.nodes[id].probes}
	}
	m.all, m.voters = all, cmp.Or(voters, all)
	m.quorums = vsr.QuorumsOf(m.voters.Len())
	return all
}

// votes counts the voters in a set.
func (m *Monitor) votes(set membership.NodeSet) int { return set.Intersect(m.voters).Len() }

// Interval returns the time between two rounds.
func (m *Monitor) Interval() time.Duration { return m.interval }

// Isolated reports whether this node has been cut off from a quorum for an election timeout. Its clients
// should go to another node.
func (m *Monitor) Isolated() bool { return m.isolated.Load() }

// CannotServe reports whether clients should go to another node: this one is isolated, or another is healthy while this
// one has long been without current metadata, for example because its disk hangs.
func (m *Monitor) CannotServe() bool { return m.Isolated() || m.leftBehind.Load() }

// Responsive reports whether a node has responded recently.
func (m *Monitor) Responsive(id membership.NodeID) bool {
	return m.responsive.Load().Has(id)
}

// Unreachable reports whether no client should be sent to a node: it has not responded for an election
// timeout, or says that it is isolated.
func (m *Monitor) Unreachable(id membership.NodeID) bool {
	return m.unreachable.Load().Has(id)
}

// Lagging reports whether a node, which may be this one, says that it has been far behind for an election timeout.
func (m *Monitor) Lagging(id membership.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nodes[id].report.flags&flagLagging != 0
}

// Run probes until ctx ends, and passes the result of each round to observe.
func (m *Monitor) Run(ctx context.Context, observe func(State)) {
	for {
		for r := range m.followNodes().Nodes() {
			m.probe(r)
		}
		if !clock.Sleep(ctx, m.o.Clock, m.interval) {
			return
		}
		observe(m.endRound())
		if m.Isolated() {
			m.o.Local.AbandonRequests()
		}
	}
}

// HandleProbe returns the response to a probe. If the sender was taken for down, it is probed at once,
// so that the end of an outage does not wait for the next round.
func (m *Monitor) HandleProbe(from membership.NodeID) []byte {
	m.mu.Lock()
	n := &m.nodes[from]
	own, back := m.nodes[m.o.Self].report, !n.up && !n.probedBack
	n.probedBack = n.probedBack || back
	m.mu.Unlock()
	if back {
		m.probe(from)
	}
	return own.append(nil)
}

// LinkDown reports that the connection to a node broke. Call it before the groups learn of that, so that
// their elections know.
func (m *Monitor) LinkDown(id membership.NodeID) { m.record(id, nil, peer.ErrLost) }

// probe sends a probe. It does not wait for the previous one, whose response may have been dropped, and
// gives up on those that are several timeouts old.
func (m *Monitor) probe(to membership.NodeID) {
	if to == m.o.Self {
		return
	}
	cancel := m.o.Peers.Probe(to, func(response []byte, err error) { m.record(to, response, err) })
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &m.nodes[to]
	if len(n.probes) == 4*m.timeout {
		n.probes[0]()
		n.probes = slices.Delete(n.probes, 0, 1)
	}
	n.probes = append(n.probes, cancel)
}

// record takes the result of a probe.
func (m *Monitor) record(from membership.NodeID, response []byte, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &m.nodes[from]
	n.report = decodeReport(response, m.all)
	n.up = err == nil && n.report.flags&flagStarting == 0
	if n.up {
		n.silent, n.seen = 0, true
	}
	if err == nil || errors.Is(err, peer.ErrStopped) && m.mayBeRestarting(n) {
		n.unheard = 0
	}
	m.publish()
}

// mayBeRestarting reports whether a node that refuses connections still counts as stopped. A firewall or a proxy
// refuses them too, while the nodes behind it run as a quorum, so that holds only for a limited time. It is short,
// because it delays the isolation, after which Iggy's SDKs need up to 2.5 s more to go on at another node.
func (m *Monitor) mayBeRestarting(n *node) bool {
	return n.silent < m.timeout/2 || !n.seen && n.silent < startTimeouts*m.timeout
}

// endRound advances the counts of rounds.
func (m *Monitor) endRound() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lagging = countIf(m.o.Local.Lagging(), m.lagging)
	m.stale = countIf(!m.o.Local.Current(), m.stale)
	for r := range m.all.Nodes() {
		if n := &m.nodes[r]; r != m.o.Self {
			n.silent, n.unheard, n.probedBack = n.silent+1, n.unheard+1, false
		}
	}
	responsive, reached := m.where(isResponsive), membership.NodeSet{}
	for r := range m.all.Nodes() {
		if responsive.Has(r) && r != m.o.Self {
			reached = reached.Union(m.nodes[r].report.reaches)
		}
	}
	healthy := responsive.Minus(m.degraded(responsive)).Minus(m.where(inMinority)).Intersect(m.where(reports))
	// A node that has responded without a report may reach another.
	informed := m.votes(responsive) >= m.quorums.ViewChange && responsive.Minus(m.where(reports)).Empty()
	for r := range m.all.Nodes() {
		n := &m.nodes[r]
		n.unreached = countIf(informed && !responsive.Union(reached).Has(r), n.unreached)
		n.missed = countIf(reached.Minus(responsive).Has(r), n.missed)
		n.healthier = countIf((m.lags() || m.o.Local.DiskFull()) && healthy.Has(r), n.healthier)
	}
	m.leftBehind.Store(m.stale >= 3*m.timeout && !m.where(m.isHealthier).Empty())
	m.noteLag()
	m.publish()
	return m.state
}

// lags reports whether this node has been behind for too long to lead. Stale metadata counts later than a replica
// that is far behind, because every election of the metadata's primary makes it stale for a while.
func (m *Monitor) lags() bool { return m.lagging >= m.timeout || m.stale >= 2*m.timeout }

// noteLag logs that this node gives up its primaries, once for each time that it falls behind.
func (m *Monitor) noteLag() {
	if m.lags() && !m.lagNoted && !m.where(m.isHealthier).Empty() {
		m.lagNoted = true
		m.o.Note("this node is behind the others; it hands over any primaries that it has until it has caught up. If that lasts, check its network and its disk", "stale metadata", m.stale > 0)
	}
	m.lagNoted = m.lagNoted && m.lags()
}

// isHealthier reports whether a node should lead instead of this one, which lags or is full. It must have been healthy for a timeout:
// when all nodes fall behind together, or catch up together, they report that in different rounds.
func (m *Monitor) isHealthier(n *node) bool { return n.healthier >= m.timeout }

// countIf returns the length of a series of rounds after one more, which continues or ends it.
func countIf(continues bool, rounds int) int {
	if continues {
		return rounds + 1
	}
	return 0
}

func isResponsive(n *node) bool { return n.up && n.silent <= responsiveRounds }
func isFull(n *node) bool       { return n.report.flags&flagFull != 0 }
func inMinority(n *node) bool   { return n.report.flags&flagMinority != 0 }

// reports is false for a node that does not respond, or is too busy to give its report.
func reports(n *node) bool { return !n.report.reaches.Empty() }

// where returns the set of the nodes for which a condition holds.
func (m *Monitor) where(holds func(*node) bool) (set membership.NodeSet) {
	for r := range m.all.Nodes() {
		if holds(&m.nodes[r]) {
			set = set.With(r)
		}
	}
	return set
}

// publish derives everything that the monitor tells from the reports and the counts of rounds.
func (m *Monitor) publish() {
	responsive, silent := m.where(isResponsive), m.where(func(n *node) bool { return n.silent > m.timeout })
	isolated := m.isIsolated()
	m.reportSelf(responsive, isolated)
	m.state = State{
		Liveness: membership.Liveness{Responsive: responsive, Degraded: m.degraded(responsive), Full: responsive.Intersect(m.where(isFull))},
		Down:     silent.Union(m.where(func(n *node) bool { return !n.up })), Better: m.better(responsive),
	}
	m.responsive.Store(responsive)
	m.unreachable.Store(silent.Union(m.where(func(n *node) bool { return n.report.flags&flagIsolated != 0 })))
	m.o.Local.SetLiveness(m.state.Liveness)
	m.o.Local.SetAbsent(m.where(m.isAbsent))
	switch {
	case m.Isolated() == isolated:
	case isolated:
		for id := range silent.Nodes() {
			m.o.Peers.Reset(id)
		}
		m.o.Note("this node has no contact with a quorum; it refuses requests and disconnects their clients until it has. Check the network and the other nodes", "silent replicas", members(silent))
	default:
		m.o.Note("this node has contact with a quorum again")
	}
	m.isolated.Store(isolated)
}

// reportSelf updates this node's own report. A link counts as cut, and the node as lagging, only after a
// timeout: when a node dies, the others notice that in different rounds.
func (m *Monitor) reportSelf(responsive membership.NodeSet, isolated bool) {
	own, self := &m.nodes[m.o.Self].report, membership.SetOf(m.o.Self)
	cut := m.where(func(n *node) bool { return n.missed >= m.timeout })
	*own = report{reaches: responsive.Minus(m.where(inMinority)).Union(self), cut: cut}
	if m.lags() {
		own.flags |= flagLagging
	}
	if m.votes(responsive) < m.quorums.ViewChange {
		own.flags |= flagMinority
	}
	if m.o.Local.DiskFull() {
		own.flags |= flagFull
	}
	if isolated {
		own.flags |= flagIsolated
	}
	if !own.cut.Empty() && !m.cutNoted {
		m.o.Note("this node cannot reach nodes that others can; its primaries move to a node that reaches both, if there is one. Check the network", "replicas", members(own.cut))
	}
	m.cutNoted = !own.cut.Empty()
}

// degraded returns the nodes that lag, are full or are isolated, and both ends of each cut link. A node in a minority misses nearly
// all others, which says nothing about them.
func (m *Monitor) degraded(responsive membership.NodeSet) (set membership.NodeSet) {
	for r := range m.all.Nodes() {
		switch n := &m.nodes[r]; {
		case !responsive.Has(r):
		case !n.report.cut.Empty() && !inMinority(n):
			set = set.With(r).Union(n.report.cut)
		case n.report.flags&(flagLagging|flagIsolated|flagFull) != 0:
			set = set.With(r)
		}
	}
	return set
}

// better returns State.Better. Each of these nodes reaches strictly more nodes than this one, or is healthy while
// this one is not, so no primary is handed back and forth.
func (m *Monitor) better(responsive membership.NodeSet) membership.NodeSet {
	own := m.nodes[m.o.Self].report
	return responsive.Intersect(m.where(func(n *node) bool {
		return m.isHealthier(n) || !n.report.reaches.Intersect(own.cut).Empty() && own.reaches.Minus(n.report.reaches).Empty()
	}))
}

// isAbsent reports whether a node has been out of reach of this node's quorum for so long that it is isolated, if it runs.
func (m *Monitor) isAbsent(n *node) bool {
	return n.seen && n.silent > 2*m.timeout && n.unreached >= m.timeout
}

// isIsolated decides whether this node is isolated. While its metadata is current, it hears the primary of
// the metadata, and the probes may merely be stuck behind other messages. It then waits twice as long,
// and counts as isolated only if it could not even commit.
//
// A node whose peers may be restarting is isolated later. Its clients have nowhere to go, and do better to wait here.
func (m *Monitor) isIsolated() bool {
	if elsewhere := m.where(func(n *node) bool { return n.unheard > m.timeout }); m.votes(elsewhere) < m.quorums.Replication {
		return false
	}
	heardWithin := func(rounds int) int {
		return m.votes(m.where(func(n *node) bool { return n.silent <= rounds }))
	}
	return heardWithin(m.timeout) < m.quorums.ViewChange && !m.o.Local.Current() || heardWithin(2*m.timeout) < m.quorums.Replication
}

// members lists the nodes of a set.
func members(set membership.NodeSet) (ids []int) {
	for id := range set.Nodes() {
		ids = append(ids, int(id))
	}
	return ids
}
