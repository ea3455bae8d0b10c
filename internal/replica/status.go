package replica

import "galgo/internal/vsr"

// Status is what a replica says of one of its groups.
type Status struct {
	Group        vsr.GroupID
	Incarnation  uint64
	Status       vsr.Status
	State        vsr.State // of memory: it may be ahead of the disk
	Head         vsr.Op
	HeadIdentity vsr.Identity
	CommitMin    vsr.Op
	CommitMax    vsr.Op
	Primary      bool // it may propose now
	Transferring bool // it takes a checkpoint from another replica
	Holes        int  // ops of its log whose bodies are damaged
	Nacked       int  // see vsr.Core.Nacked
	Leader       uint8
	Led          bool   // Leader leads, as far as is known here
	Readable     bool   // what is applied here is not of the past
	Barrier      vsr.Op // that reads wait for after a start; 0: none
	Saved        vsr.Op // of a partition: the checkpoint that a start would open
	DiskFull     bool   // writes to the group are refused for want of room

	Verdict           Verdict // of the state here, among those of the other replicas
	UnconfirmedOffers int     // checkpoints that it has offered while no majority could be asked
}

// Status describes the group. The driver adds Saved and DiskFull.
func (g *Group[R]) Status() Status {
	c := g.Core()
	s := Status{
		Group: g.id, Incarnation: g.incarnation, Status: c.Status(), State: c.View(), Head: c.Head(), HeadIdentity: c.HeadIdentity(),
		CommitMin: c.CommitMin(), CommitMax: c.CommitMax(), Primary: c.IsPrimary(), Transferring: c.Transferring(), Nacked: c.Nacked(),
		Barrier: c.Barrier(), Readable: g.Readable(), Verdict: g.comparer.verdict, UnconfirmedOffers: g.comparer.unconfirmed,
	}
	s.Holes, _ = c.Holes()
	s.Leader, s.Led = g.Primary()
	return s
}

// Primary returns the primary of the current view, and whether this replica has heard from it recently.
func (g *Group[R]) Primary() (uint8, bool) {
	c := g.Core()
	return c.Primary(), c.Status() == vsr.StatusNormal && c.Hears()
}

// Readable reports whether the applied state is recent enough to serve reads, as far as the core can know.
func (g *Group[R]) Readable() bool { return !g.host.pauses.Overdue() && g.Core().Current() }
