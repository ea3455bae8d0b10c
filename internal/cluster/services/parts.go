package services

import (
	"context"

	"galgo/internal/backup"
	"galgo/internal/backup/restore"
	"galgo/internal/broker"
	"galgo/internal/cluster/peer"
	"galgo/internal/mirror"
	"galgo/internal/tier"
	"galgo/internal/vsr/membership"
)

// Parts are the services of one process that have background work, or answer other nodes. The server and the simulator
// each fill them in, and then start what the lists below return. So a new service gets its line here, and every seed runs it.
type Parts struct {
	Cluster *Services // nil on a single node
	Broker  *broker.Broker
	Mirrors *mirror.Service
	Backups *backup.Scheduler // nil without a store
	// These are nil only in simulated runs that have no use for them.
	Holder   *backup.Holder
	Restores *restore.Service
	Tier     *tier.Service
}

// A Job works until its context ends.
type Job func(context.Context)

// EngineJobs returns the jobs that run for as long as the event loops do, so also before the node has a root user, and
// while it stops.
func (p *Parts) EngineJobs() []Job {
	jobs := []Job{p.Broker.Transactions().Run, p.Broker.Dispatch().Run}
	if p.Cluster != nil {
		jobs = append(jobs, p.Cluster.watch, p.Cluster.handOver)
	}
	return jobs
}

// ServingJobs returns the jobs that run while the node serves clients.
func (p *Parts) ServingJobs() []Job {
	jobs := []Job{p.Mirrors.Run}
	if p.Cluster != nil {
		jobs = append(jobs, p.Cluster.Resize.Run)
	}
	if p.Tier != nil {
		jobs = append(jobs, p.Tier.Run)
	}
	return jobs
}

// BackupJobs returns the jobs that make and restore backups. They too run while the node serves clients.
func (p *Parts) BackupJobs() (jobs []Job) {
	if p.Backups != nil {
		jobs = append(jobs, p.Backups.Run, p.Backups.Watch, p.announceUploads)
	}
	if p.Restores != nil {
		jobs = append(jobs, p.Restores.Run)
	}
	return jobs
}

func (p *Parts) announceUploads(ctx context.Context) {
	p.Backups.Announce(ctx, func() bool { return p.Tier != nil && p.Tier.Status().HasUploads })
}

// Attach lets the parts above the router answer other nodes. They need the router, so they cannot be among the options.
func (s *Services) Attach(p *Parts) {
	budget := p.Broker.Memory()
	s.Remote.LimitMemory(budget.NewPart("remote_read_memory", budget.Size()/4))
	s.Remote.DecompressIn(p.Broker.Compression())
	s.parts.Store(p)
}

// HandleCall serves a request of another node. The router responds to subjects that nobody knows, or serves yet.
func (s *Services) HandleCall(from membership.NodeID, subject uint8, request []byte, respond func([]byte)) {
	p := s.parts.Load()
	switch {
	case subject == peer.SubjectProbe:
		respond(s.Monitor.HandleProbe(from))
	case subject == peer.SubjectUsage:
		s.Resize.HandleCall(respond)
	case subject == peer.SubjectList:
		s.Resize.HandleList(request, respond)
	case subject == peer.SubjectElect:
		s.Resize.HandleElect(request)
		respond(nil)
	case subject == peer.SubjectReads:
		s.Remote.HandleCall(from, request, respond)
	case subject == peer.SubjectBackup && p.Holder != nil:
		p.Holder.HandleCall(request, respond)
	case subject == peer.SubjectMirror && p.Mirrors != nil:
		p.Mirrors.HandleCall(request, respond)
	case subject == peer.SubjectTier && p.Tier != nil:
		p.Tier.HandleCall(request, respond)
	default:
		s.Router.HandleCall(from, subject, request, respond)
	}
}

// BackupPeers says how backups reach the other nodes.
func (s *Services) BackupPeers() backup.Cluster {
	return backup.Cluster{Self: s.o.Self, Replicas: membership.NodesMax, Call: s.o.Peers.Call, Responsive: s.Monitor.Responsive, Locator: &s.o.Engine.Locator}
}

// TierPeers says how the cold tier reaches the other members of a group.
func (s *Services) TierPeers() tier.Peers {
	e := s.o.Engine
	membersOf := func(group uint64) membership.NodeSet { return e.Locator.MembersOf(e.View(), group).Set() }
	return tier.Peers{Self: s.o.Self, Call: s.o.Peers.Call, Responsive: s.Monitor.Responsive, MembersOf: membersOf}
}

// MirrorPeers says how mirrors reach the other nodes.
func (s *Services) MirrorPeers() mirror.Peers {
	return mirror.Peers{Self: s.o.Self, Call: s.o.Peers.Call, Others: s.responsivePeers}
}

func (s *Services) responsivePeers() (others membership.NodeSet) {
	all, _ := s.o.Engine.Replicas().Nodes()
	for id := range all.Without(s.o.Self).Nodes() {
		if s.Monitor.Responsive(id) {
			others = others.With(id)
		}
	}
	return others
}
