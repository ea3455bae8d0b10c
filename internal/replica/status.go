package replica

import (
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Status describes this node's replica of one group.
type Status struct {
	Group        vsr.GroupID
	Incarnation  uint64
	MemberID     uint64
	Members      membership.List // of the epoch in State; a learner may not know those of epoch 0
	Status       vsr.Status
	State        vsr.State // in memory; it may be ahead of the disk
	Head         vsr.Op
	HeadIdentity vsr.Identity
	CommitMin    vsr.Op
	CommitMax    vsr.Op
	Primary      bool // this replica may propose ops now
	Transferring bool // it is receiving a checkpoint
	Retaining    bool // it keeps log below its checkpoint for a peer
	Holes        int  // ops in its log whose bodies are corrupt
	Nacked       int  // see vsr.Core.Nacked
	Leader       membership.NodeID
	Led          bool   // Leader is the primary, and has been heard from recently
	Readable     bool   // the applied state is recent enough for reads
	AwaitsResume bool   // it has not woken since a start or a pause, so an overloaded shard drops its messages
	Barrier      vsr.Op // op that reads wait for after a start, or 0
	Saved        vsr.Op // partitions only: op of the checkpoint from which a restart would recover
	DiskFull     bool   // writes are refused because the disk is full

	// Moving means that this is a learner of a partition which moves to this node or away from it. The node lacks nothing
	// that the group expects of it, unlike one with a replaced disk.
	Moving bool
	// Bytes is the size of a partition without its cold segments. While Fetching, BytesLeft are still missing from a peer's checkpoint.
	Bytes, BytesLeft  uint64
	Evictable         uint64 // the part of Bytes that a filling disk gives up
	Fetching, NoSpace bool   // NoSpace: the fetch waits for free disk space

	// Slow has the nodes whose replicas lose ground to the producers. Only a primary knows them.
	Slow membership.NodeSet
	// Throttled means that the producers are slowed for one of them. Otherwise they are all too slow for that to help.
	Throttled bool

	// Recordable is the membership that the metadata should record to end a reassignment. Only a primary has one.
	Recordable *vsr.Membership

	Verdict           Verdict // result of the state comparison
	UnconfirmedOffers int     // checkpoints offered without a majority's confirmation
}

// Status describes the group. The shard adds Saved, DiskFull and what concerns bytes.
func (g *Group[R]) Status() Status {
	c := g.Core()
	s := Status{
		Group: g.id, Incarnation: g.incarnation, MemberID: g.self.ID, Members: g.members.List, Status: c.Status(), State: c.View(), Head: c.Head(), HeadIdentity: c.HeadIdentity(),
		CommitMin: c.CommitMin(), CommitMax: c.CommitMax(), Primary: c.IsPrimary(), Transferring: c.Transferring(), Nacked: c.Nacked(),
		Retaining: g.retention.Retaining(), AwaitsResume: g.AwaitsResume(),
		Barrier: c.Barrier(), Readable: g.Readable(), Verdict: g.comparer.verdict, UnconfirmedOffers: g.comparer.unconfirmed,
	}
	s.Holes, _ = c.Holes()
	if len(g.Flow.followers) > 0 {
		nodes, limit := g.Flow.slow(g.Flow.needed())
		s.Slow, s.Throttled = nodes, limit > 0
	}
	s.Recordable = g.reassigner.recordable()
	s.Leader, s.Led = g.Primary()
	if a, node := &g.reassigner.assignment, g.host.cfg.Node; g.IsLearner() && g.id != vsr.MetadataGroup {
		s.Moving = !a.Recorded.Set().Has(node) || a.Reassigning() && !a.Wanted.Set().Has(node)
	}
	return s
}

// Primary returns the node of the primary, and whether this replica has heard from it recently.
func (g *Group[R]) Primary() (membership.NodeID, bool) {
	primary, known := g.Core().KnownPrimary()
	return g.members.nodeOr0(primary), known
}

// Readable reports whether the applied state is recent enough to serve reads, as far as the VSR core can know. Of all
// learners only those of the metadata serve, because the others are about to become members or to be deleted.
func (g *Group[R]) Readable() bool {
	return !g.host.pauses.Overdue() && g.Core().Current() && (!g.IsLearner() || g.id == vsr.MetadataGroup)
}
