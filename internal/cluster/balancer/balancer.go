// Package balancer decides when the primaries of a node move to other nodes without an election.
//
// Each group ranks the nodes (vsr.Ranking), and its primary belongs on the first one that is healthy. An
// election already chooses that node. The balancer moves the primary back once a node that ranks higher
// has returned and stayed healthy. It also moves all primaries off a node that has a cut link, lags or drains.
//
// Every node runs a balancer, which moves only the primaries of that node. They need no coordination,
// because they share the ranking.
package balancer

import (
	"cmp"
	"sync"
	"time"

	"galgo/internal/cluster/connectivity"
	"galgo/internal/engine"
	"galgo/internal/replica"
	"galgo/internal/vsr/membership"
)

// Periods are the times that the balancer waits.
type Periods struct {
	// Healthy is how long a node must be healthy after an outage before it gets primaries. It doubles with
	// each further outage or relapse into lag, up to Settled, until the node has been healthy for Settled.
	Healthy time.Duration
	// Settled is how long a primary stays where it is if the node that ranks higher had no outage. That node
	// has then stepped down, perhaps to be restarted, or its disk has stalled.
	Settled time.Duration
	// Pass is the time in which every group is considered once. It spreads the view changes, however many
	// groups there are.
	Pass time.Duration
}

const passMax = 20 * time.Second

// PeriodsOf returns the periods for a value of cluster.rebalance.settled, which is 0 by default.
func PeriodsOf(settled time.Duration) Periods {
	return Periods{Healthy: cmp.Or(settled, 30*time.Second), Settled: cmp.Or(settled, 5*time.Minute), Pass: min(cmp.Or(settled, passMax), passMax)}
}

// Local is what the balancer needs from the replicas of this node. See engine.Replicas.
type Local interface {
	Rebalance(*replica.Placement)
	Evacuate(to membership.NodeSet)
}

// Options configure a balancer.
type Options struct {
	Nodes int
	Local Local
	Self  membership.NodeID
	// Draining returns the nodes that are leaving the cluster. It may be nil.
	Draining func() membership.NodeSet
	Interval time.Duration // between two calls of Step
	// Enabled lets primaries move back. They leave a node that has a cut link, or that lags, in any case.
	Enabled        bool
	MovesPerMinute int // 0: no limit
	Periods
}

// Balancer moves the primaries of one node.
type Balancer struct {
	o     Options
	nodes []history
	limit rateLimit
}

// history is what the balancer remembers of a node.
type history struct {
	healthyFor time.Duration
	required   time.Duration // healthyFor from which it gets primaries
	outages    int           // recent ones
	upFor      time.Duration // since it was last down
	unwellFor  time.Duration // since it was last healthy
	trusted    bool          // It has been healthy for the required time since its last outage.
	returned   bool          // It has had an outage, or has lagged, since this node started.
}

// lastingMin is how long a node must be up for the next outage to count as another, because the connections to
// a node that returns may break several times. Nor is it an outage if a node responds this soon after the start.
const lastingMin = time.Second

// New returns a balancer that knows no node as healthy yet.
func New(o Options) *Balancer {
	b := &Balancer{o: o, nodes: make([]history, o.Nodes)}
	for r := range b.nodes {
		b.nodes[r].required = o.Healthy
	}
	if o.MovesPerMinute > 0 {
		b.limit.cost = time.Minute / time.Duration(o.MovesPerMinute)
	}
	return b
}

// Step takes the result of a round of probes, and starts the moves that are due. Only one goroutine may
// call it.
func (b *Balancer) Step(s connectivity.State) {
	for r := range b.nodes {
		b.record(&b.nodes[r], s.Down.Has(membership.NodeID(r)), s.Degraded.Has(membership.NodeID(r)))
	}
	var draining membership.NodeSet
	if b.o.Draining != nil {
		draining = b.o.Draining()
	}
	s.Responsive = s.Responsive.Minus(draining)
	switch {
	case !s.Better.Empty():
		b.o.Local.Evacuate(s.Better)
	case draining.Has(b.o.Self):
		b.o.Local.Evacuate(s.Responsive.Minus(s.Degraded))
	case b.o.Enabled:
		b.limit.add(b.o.Interval)
		b.o.Local.Rebalance(b.placement(s))
	}
}

// record adds one round to the history of a node.
func (b *Balancer) record(h *history, down, degraded bool) {
	lasting := min(lastingMin, b.o.Healthy/4)
	// A node that lags only while it leads would otherwise get its primaries back as often as it recovers.
	relapsed := degraded && !down && h.trusted && h.unwellFor >= lasting
	h.trusted = (h.trusted || h.healthyFor >= h.required) && !down && !relapsed
	if down && h.upFor >= lasting || relapsed {
		h.returned = true
		h.required = min(b.o.Healthy<<h.outages, b.o.Settled)
		if h.required < b.o.Settled {
			h.outages++
		}
	}
	h.upFor, h.healthyFor = h.upFor+b.o.Interval, h.healthyFor+b.o.Interval
	if h.unwellFor += b.o.Interval; !down && !degraded {
		h.unwellFor = 0
	}
	h.returned = h.returned || h.unwellFor > lasting
	switch {
	case down:
		h.upFor, h.healthyFor = 0, 0
	case degraded:
		h.healthyFor = 0
	case h.healthyFor >= b.o.Settled:
		h.required, h.outages = b.o.Healthy, 0
	}
}

// placement says which nodes may get primaries now. A view that began before its target returned, or soon
// after, is due to that outage. Any other view has to last for Periods.Settled.
func (b *Balancer) placement(s connectivity.State) *replica.Placement {
	p := &replica.Placement{ViewAge: make([]uint64, len(b.nodes)), Steps: max(1, int(b.o.Pass/b.o.Interval)), Take: b.limit.take}
	for r, h := range b.nodes {
		switch {
		case !s.Responsive.Has(membership.NodeID(r)):
		case h.healthyFor >= h.required:
			p.Healthy = p.Healthy.With(membership.NodeID(r))
		case h.healthyFor >= h.required-b.o.Healthy*2/3:
			p.AlmostHealthy = p.AlmostHealthy.With(membership.NodeID(r))
		}
		age := b.o.Settled
		if h.returned {
			age = min(max(h.healthyFor-b.o.Healthy, b.o.Healthy), age)
		}
		p.ViewAge[r] = uint64(age / engine.Tick)
	}
	return p
}

// rateLimit is a token bucket that the event loops of a node share. It saves up for one step at most.
type rateLimit struct {
	cost time.Duration // of one move; 0: moves are free

	mu     sync.Mutex
	credit time.Duration
}

func (l *rateLimit) add(interval time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.credit = min(l.credit, l.cost) + interval
}

func (l *rateLimit) take() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.credit < l.cost {
		return false
	}
	l.credit -= l.cost
	return true
}
