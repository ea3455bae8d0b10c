// Package services connects the engine of a node to the other nodes: the failure detector, the balancer, the router, remote
// reads and reassignments. It also lists the background jobs of a node, and the handlers for requests of its peers. The server
// and the simulator both use it, so seeds test the wiring that ships.
package services

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"galgo/internal/backend"
	"galgo/internal/cluster/balancer"
	"galgo/internal/cluster/connectivity"
	"galgo/internal/cluster/remote"
	"galgo/internal/cluster/resize"
	"galgo/internal/cluster/router"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Peers are the links to the other nodes. See peer.Links.
type Peers interface {
	connectivity.Peers
	remote.Peers
}

// Options connect the services to their environment.
type Options struct {
	Self   membership.NodeID
	Engine *engine.Engine
	Peers  Peers
	Clock  clock.Clock
	Cold   remote.ColdSource // may be nil
	Random func() uint64
	Note   func(msg string, args ...any)

	// Revoking has the signals of engine.Options.Revoking. Revoked returns the revocations that this node's members have finished.
	Revoking <-chan struct{}
	Revoked  func() []metadata.Completion

	Timeout time.Duration // of elections
	// Balancer and Resize need only their settings. New adds the connections to the other services.
	Balancer balancer.Options
	Resize   resize.Options

	Taps Taps
}

// Taps let the simulator check or withhold what passes between the services. Each may be nil.
type Taps struct {
	Locator remote.Local
	Reads   func(backend.Remote) backend.Remote
	Resizes func(metadata.Request, func(metadata.Response)) // takes the place of Router.Metadata
}

// Services are those of one process. They are safe for concurrent use.
type Services struct {
	Monitor *connectivity.Monitor
	Remote  *remote.Service
	Router  *router.Router
	Resize  *resize.Service

	o     Options
	parts atomic.Pointer[Parts]
}

// New starts nothing. The caller runs the jobs of Parts.
func New(o Options) *Services {
	s, e := &Services{o: o}, o.Engine
	s.parts.Store(new(Parts))
	s.Monitor = connectivity.New(connectivity.Options{
		Self: o.Self, Nodes: e.Replicas().Nodes, Timeout: o.Timeout, Peers: o.Peers, Clock: o.Clock, Note: o.Note,
		Local: e.Replicas(),
	})
	s.Remote = remote.New(remote.Options{Self: o.Self, Local: cmp.Or[remote.Local](o.Taps.Locator, &e.Locator), Peers: o.Peers, Connectivity: s.Monitor, Clock: o.Clock, Cold: o.Cold})
	var reads backend.Remote = s.Remote
	if o.Taps.Reads != nil {
		reads = o.Taps.Reads(reads)
	}
	e.Locator.Connect(reads)
	s.Router = router.New(e, router.Options{
		Self: o.Self, Peers: o.Peers, Connectivity: s.Monitor, Clock: o.Clock, Random: o.Random, Remote: s.Remote,
		Voters: e.Replicas().Voters,
	})

	r := o.Resize
	r.Engine, r.Metadata, r.Call, r.Responsive, r.Clock = e, s.Router.Metadata, o.Peers.Call, s.Monitor.Responsive, o.Clock
	if o.Taps.Resizes != nil {
		r.Metadata = o.Taps.Resizes
	}
	s.Resize = resize.New(r)
	return s
}

// watch runs the failure detector and the balancer until ctx ends.
func (s *Services) watch(ctx context.Context) {
	o := s.o.Balancer
	o.Nodes, o.Local, o.Interval, o.Self, o.Draining = cmp.Or(o.Nodes, membership.NodesMax), s.o.Engine.Replicas(), s.Monitor.Interval(), s.o.Self, s.draining
	b := balancer.New(o)
	s.Monitor.Run(ctx, b.Step)
}

func (s *Services) draining() (nodes membership.NodeSet) {
	for n := range s.o.Engine.View().Nodes() {
		if n.State == topology.NodeDraining {
			nodes = nodes.With(n.ID)
		}
	}
	return nodes
}

// LinkDown reports that the connection to a node broke.
func (s *Services) LinkDown(node membership.NodeID) {
	s.Monitor.LinkDown(node)
	s.o.Engine.LinkDown(node)
}

// Stop ends the requests that wait for other nodes.
func (s *Services) Stop() {
	s.Router.Stop()
	s.Remote.Stop()
}
