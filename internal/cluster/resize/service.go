// Package resize lets a cluster grow and shrink. Every node runs a [Service], which admits the nodes that ask it, ends the
// reassignments whose new primary it has, and keeps its own addresses in the metadata. On the primary of the metadata it
// also carries out what package allocator decides.
//
// The service keeps nothing that a failover could lose. Every step is an op that the metadata ignores if it no longer
// applies, and one that has had no effect is derived again in the next round.
package resize

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/peer"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// recordsPerInterval is how often in Options.Interval a node looks for reassignments that it can end, while there are any.
	recordsPerInterval = 10
	// restIntervals is the number of intervals between two runs of the allocator while the cluster does not change.
	restIntervals = 10
	opTimeout     = 5 * time.Second
)

// Options connect a service to its node. All are required unless they say otherwise.
type Options struct {
	Self topology.NodeInfo
	// Level is the highest that this node allows.
	Level schema.Level
	// NoSecret makes the node admit only the new disks of the nodes that the cluster has, because anybody could ask.
	NoSecret bool
	Engine   *engine.Engine
	// Metadata passes an op to the primary, and responds once this node has applied it. See router.Router.
	Metadata func(metadata.Request, func(metadata.Response))
	// Call sends a request to another node. See peer.Links.
	Call peer.Caller
	// Responsive reports whether the failure detector hears a node.
	Responsive func(membership.NodeID) bool
	// Name returns the configured name of a node, for as long as the metadata has none.
	Name func(membership.NodeID) string
	// Free returns the free and the total bytes of the disk. It may be nil.
	Free   func() (free, total uint64, err error)
	Limits allocator.Limits
	// Interval is the time between two runs of the allocator while the cluster changes. 0 means a second.
	Interval time.Duration
	Clock    clock.Clock
	Log      *slog.Logger
}

// Service is the part of one node in the changes of the cluster. It is safe for concurrent use.
type Service struct {
	o       Options
	started time.Time

	mu       sync.Mutex
	surveyed time.Time
	nodes    map[membership.NodeID]allocator.NodeReport // of the last survey; replaced, and never changed
	moved    map[uint64]move                            // the recent moves of a group for its load
	progress map[uint64]progress                        // of the reassignments
	silences silences

	lastMoves atomic.Pointer[adminapi.MoveList]

	// The surveys for clients.
	nodeLists sharedSurvey[adminapi.NodeList]
	moveLists sharedSurvey[adminapi.MoveList]
	reports   sharedSurvey[[membership.NodesMax]*report]
}

type move struct {
	ended time.Time
	to    membership.NodeSet
}

// New returns a service. Run starts it.
func New(o Options) *Service {
	o.Interval = cmp.Or(o.Interval, time.Second)
	s := &Service{o: o, started: o.Clock.Now(), moved: map[uint64]move{}}
	s.nodeLists.clock, s.nodeLists.survey = o.Clock, s.surveyNodes
	s.moveLists.clock, s.moveLists.survey = o.Clock, s.surveyMoves
	s.reports.clock, s.reports.survey = o.Clock, s.collect
	return s
}

// Run works until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var planned time.Time
	unsettled := false
	for {
		v, pause := s.o.Engine.View(), s.o.Interval
		if v.CountReassignments() > 0 {
			s.record(ctx)
			pause /= recordsPerInterval
		}
		s.o.Engine.Replicas().LimitTransfers(balanceOf(v).RateLimit)
		if !s.leads() {
			s.lastMoves.Store(nil)
		}
		current := s.o.Engine.Current()
		s.mu.Lock()
		s.silences.update(v.Nodes(), s.responds, current, s.o.Clock.Now())
		s.mu.Unlock()
		if current {
			s.Announce(ctx)
			rested := s.o.Clock.Now().Sub(planned)
			if s.leads() && (rested >= restIntervals*s.o.Interval || rested >= s.o.Interval && (unsettled || isChanging(v))) {
				unsettled, planned = s.plan(ctx), s.o.Clock.Now()
			}
		}
		if !clock.Sleep(ctx, s.o.Clock, pause) {
			return
		}
	}
}

func (s *Service) leads() bool {
	leader, known := s.o.Engine.MetadataLeader()
	return known && leader == s.o.Self.ID
}

func isChanging(v *metadata.View) bool {
	for n := range v.Nodes() {
		if n.State != topology.NodeActive {
			return true
		}
	}
	return v.CountReassignments() > 0
}

// record ends the reassignments whose new epoch has its primary on this node.
func (s *Service) record(ctx context.Context) {
	entries, _ := clock.Await(ctx, s.o.Clock, s.o.Clock.Now().Add(opTimeout), s.o.Engine.Replicas().Recordable)
	for part := range slices.Chunk(entries, topology.ReassignGroupsMax) {
		s.try(ctx, metadata.Request{Operation: schema.OperationReassign, Body: topology.ReassignOp{Step: topology.ReassignRecord, Groups: part}.Encode()})
	}
}

// Announce stores the zone and the addresses of this node, if they have changed.
func (s *Service) Announce(ctx context.Context) {
	self, v := s.o.Self, s.o.Engine.View()
	if n, ok := v.NodeWithDisk(self.Disk); ok && (n.Zone != self.Zone || !slices.Equal(n.Addresses, self.Addresses)) {
		s.try(ctx, requestOf(topology.NodeOp{Step: topology.NodeUpdate, NodeInfo: self}))
	}
}

// plan runs the allocator once, and reports whether there is more to do.
func (s *Service) plan(ctx context.Context) (unsettled bool) {
	v, in, reports := s.survey(ctx)
	d := allocator.Decide(v, in)
	moves := s.listMoves(s.replicaStatesOf(v, &reports), &in, &d)
	s.lastMoves.Store(&moves)
	if moves.Paused {
		d.Requests = nil
	}
	for _, o := range d.NodeOps {
		if n, ok := v.NodeWithDisk(o.Disk); ok && o.Step == topology.NodeRemove {
			s.o.Log.Info("removing a drained node from the cluster", "node", n.Name)
		}
	}
	if len(d.Requests) > 0 {
		s.o.Log.Info("moving replicas; galgo cluster moves shows them", "groups", len(d.Requests), "cause", d.Requests[0].Cause.String())
	}
	s.noteMoves(v, d.Requests, in.Now)
	ops := d.Ops()
	for _, op := range ops {
		s.try(ctx, op)
	}
	return len(ops) > 0 || moves.Total > 0 || isChanging(v)
}

// noteMoves lets only the replicas rest that move because of the load. Otherwise a cluster that has just grown to three nodes
// would give a fourth one nothing for an hour.
func (s *Service) noteMoves(v *metadata.View, requests []allocator.Request, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range requests {
		if r.Cause == allocator.CauseFull || r.Cause == allocator.CauseUneven {
			a, _ := v.Assignment(r.Group)
			s.moved[r.Group] = move{now, s.moved[r.Group].to.Union(membership.SetOf(r.Nodes...).Minus(a.Recorded.Set()))}
		}
	}
}

// ChooseNodes is a metadata.ChooseNodes. It does not block.
func (s *Service) ChooseNodes(v *metadata.View, topics []metadata.NewPartitions) [][]membership.NodeID {
	s.mu.Lock()
	last := s.nodes
	s.mu.Unlock()
	// The last survey may be old, or this node may not have made any.
	nodes := map[membership.NodeID]allocator.NodeReport{}
	for n := range v.Nodes() {
		r := last[n.ID]
		r.Up = s.responds(n.ID)
		nodes[n.ID] = r
	}
	in, rules := s.input(nodes, nil), v.ReplicaRules(0, 0)
	in.Replicas = func(t *metadata.Topic, _ int) int { return rules.Of(&t.Options) }
	return in.ChooseNodes(v, topics)
}

func (s *Service) responds(id membership.NodeID) bool { return id == s.o.Self.ID || s.o.Responsive(id) }

func (s *Service) input(nodes map[membership.NodeID]allocator.NodeReport, groups map[uint64]allocator.GroupReport) allocator.Input {
	return allocator.Input{
		Now: s.o.Clock.Now(), Nodes: nodes, Limits: s.o.Limits,
		Group:    func(group uint64) allocator.GroupReport { return groups[group] },
		Replicas: allocator.TopicReplicas,
	}
}

func requestOf(o topology.NodeOp) metadata.Request {
	return metadata.Request{Operation: schema.OperationNode, Body: o.Encode()}
}

// try submits an op that the next round repeats if necessary.
func (s *Service) try(ctx context.Context, req metadata.Request) {
	if err := s.Submit(ctx, req); err != nil {
		s.o.Log.Debug("cannot change the nodes or the members of groups yet; retrying", "err", err)
	}
}

// Submit returns once this node has applied an op, or with a *galgo.Error.
func (s *Service) Submit(ctx context.Context, req metadata.Request) error {
	r, ok := clock.Await(ctx, s.o.Clock, s.o.Clock.Now().Add(opTimeout), func(done func(metadata.Response)) { s.o.Metadata(req, done) })
	code := r.Code
	switch {
	case !ok:
		return galgo.Errorf(galgo.CodeTransientNotCommitted, "the leader of the metadata has not responded; galgo node list shows whether the request has taken effect")
	case r.Outcome == metadata.OutcomeReply:
		code, _, _ = schema.SplitResult(r.Body)
	}
	if code != galgo.CodeOK {
		return &galgo.Error{Code: code}
	}
	return nil
}

// changeNode submits an op, and explains its refusal.
func (s *Service) changeNode(ctx context.Context, o topology.NodeOp) error {
	if err := s.o.Engine.View().CheckNodeOp(o); err != nil {
		return err
	}
	err := s.Submit(ctx, requestOf(o))
	if reason := s.o.Engine.View().CheckNodeOp(o); err != nil && reason != nil {
		return reason
	}
	return err
}
