package shard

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

	Standing    Standing // of the state here, among those of the other replicas
	Unconfirmed int      // checkpoints that it has offered while no majority could be asked
}

func statusOf(group vsr.GroupID, incarnation uint64, c *vsr.Core) Status {
	holes, _ := c.Holes()
	return Status{
		Group: group, Incarnation: incarnation, Status: c.Status(), State: c.View(), Head: c.Head(), HeadIdentity: c.HeadIdentity(),
		CommitMin: c.CommitMin(), CommitMax: c.CommitMax(), Primary: c.IsPrimary(), Transferring: c.Transferring(), Nacked: c.Nacked(),
		Barrier: c.Barrier(), Holes: holes,
	}
}

// Status describes the metadata group as it is now. Call it on the loop.
func (m *Metadata) Status() Status {
	s := statusOf(vsr.MetadataGroup, 0, m.group.core())
	s.Leader, s.Led = m.Primary()
	s.Readable = m.Readable()
	s.Standing, s.Unconfirmed = m.group.compare.standing, m.group.compare.unconfirmed
	s.DiskFull = m.writer.noRoom
	return s
}

// Statuses describes the groups that are served, in order. Call it on the loop.
func (d *Data) Statuses() []Status { return d.AppendStatuses(make([]Status, 0, len(d.sorted))) }

// AppendStatuses appends the same to all.
func (d *Data) AppendStatuses(all []Status) []Status {
	for _, g := range d.sorted {
		all = append(all, d.status(g))
	}
	return all
}

// Status describes one group; false if it is not served. Call it on the loop.
func (d *Data) Status(id vsr.GroupID) (Status, bool) {
	if at := d.schedule.index(id); at < len(d.sorted) && d.sorted[at].spec.ID == id {
		return d.status(d.sorted[at]), true
	}
	return Status{}, false
}

func (d *Data) status(g *dataGroup) (s Status) {
	s = statusOf(g.spec.ID, g.spec.Incarnation, g.group.core())
	s.Leader, s.Led = d.Primary(g.spec.ID)
	s.Saved = g.saved.head.Op
	s.Readable = g.readable()
	s.Standing, s.Unconfirmed = g.group.compare.standing, g.group.compare.unconfirmed
	s.DiskFull = d.writer.noRoom || d.noRoom && d.failing() && d.tooFarBehind(g)
	return s
}
