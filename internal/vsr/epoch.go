package vsr

import (
	"errors"
	"fmt"
	"slices"
)

// epochs is what a replica knows about the members of its group. "Membership changes" in docs/internals/membership.md has the rules
// G1 to G12.
type epochs struct {
	current *Membership
	next    *Membership // see Reconfigured
	led     bool        // This replica was the primary when it entered current.
	named   bool        // This replica is a member of current, even if it acts as a learner.

	sources      sources
	learners     []learner // those that have requested the commit point from this replica
	request      int       // ticks until this replica requests the commit point again
	contactTicks int       // ticks for which this replica still seeks contact in a new epoch; see tickNewEpoch
	laterAt      uint64    // tick of the last commit point from a later epoch
	// confirmedAt is the tick at which this learner sent the last request that the primary of its epoch has responded to.
	confirmedAt uint64
	lag         lag // of this learner when it last gained on the log; see fallsBehind
}

// ErrMembersNotReady means that a new member has not caught up, or that too few of the wanted members respond.
var ErrMembersNotReady = errors.New("vsr: the wanted members could not take over now")

// Membership returns that of the replica's epoch. The host stores it with each Ready.Persist.
func (c *Core) Membership() *Membership { return c.epochs.current }

// MemberOf returns the replica index of a message's sender, and true if that acts as a member of this replica's epoch (G5).
func (c *Core) MemberOf(m *Message) (uint8, bool) {
	i := indexOfNode(c.epochs.current.Members, m.From)
	return uint8(i), i >= 0 && m.Epoch == c.epoch && !m.Learner
}

func (c *Core) node() uint8 { return c.cfg.Self.Node }

func (c *Core) nodeOf(replica uint8) uint8 { return c.epochs.current.Members[replica].Node }

// Reconfigure proposes the op that ends the epoch. It returns the errors of CheckReconfiguration and Propose, and has then
// changed nothing. If this primary stays a member, it leads the first view.
func (c *Core) Reconfigure(members []Member, timestamp uint64) (Op, Identity, error) {
	if err := c.CheckReconfiguration(members); err != nil {
		return 0, Identity{}, err
	}
	primary := slices.Index(members, c.cfg.Self)
	if primary < 0 { // A member has the reconfiguration as soon as it commits. A learner may need a repair first, and writes would wait.
		primary = slices.IndexFunc(members, func(m Member) bool { return slices.Contains(c.epochs.current.Members, m) && c.couldTakeOver(m) })
	}
	if primary < 0 {
		primary = slices.IndexFunc(members, c.couldTakeOver)
	}
	next := Membership{Epoch: c.epoch + 1, View: nextViewOf(uint8(primary), len(members), c.view), Members: members}
	return c.Propose(Request{Operation: OperationReconfigure, Timestamp: timestamp, Body: next.appendReconfiguration(nil)})
}

// CheckReconfiguration returns ErrMembership, ErrNotPrimary or ErrMembersNotReady unless some members could take over now.
func (c *Core) CheckReconfiguration(members []Member) error {
	if err := CheckMembers(members); err != nil {
		return err
	}
	if !c.IsPrimary() {
		return ErrNotPrimary
	}
	ready := 0
	for _, m := range members {
		if c.couldTakeOver(m) {
			ready++
		} else if !slices.Contains(c.epochs.current.Members, m) {
			return ErrMembersNotReady
		}
	}
	if ready < QuorumsOf(len(members)).ViewChange {
		return ErrMembersNotReady
	}
	return nil
}

func (c *Core) couldTakeOver(m Member) bool {
	if replica := slices.Index(c.epochs.current.Members, m); replica >= 0 {
		return c.CaughtUp(uint8(replica))
	}
	return c.learnerCaughtUp(m)
}

// Acknowledgers returns the number of members that have the log of this primary's view, itself included. It is 0 on
// any other replica.
func (c *Core) Acknowledgers() int {
	if !c.IsPrimary() {
		return 0
	}
	return c.followers()
}

// EndsEpoch reports whether the log ends in a reconfiguration of this epoch.
func (c *Core) EndsEpoch() bool {
	if c.log.head <= c.epochs.current.Op {
		return false
	}
	e := c.log.entry(c.log.head)
	return e != nil && e.header.Operation == OperationReconfigure
}

// awaitsMembers reports whether this primary has yet to hear that a replication quorum has entered its epoch. It may
// itself have entered long after the others.
func (c *Core) awaitsMembers() bool {
	return c.epoch > 0 && c.log.head == c.epochs.current.Op && c.followers() < c.quorums.Replication
}

// resumesLeading reports whether this primary has ended the last epoch, and waits for the first view of this one to start.
// That takes two syncs, so requests wait too instead of being refused.
func (c *Core) resumesLeading() bool {
	return c.epochs.led && c.view == c.epochs.current.View && c.leads() && !c.election.suspecting && !c.quorumCheck.open
}

// Reconfigured passes the membership of the host's state. The host calls it after it has applied a reconfiguration or
// installed a checkpoint, and before Applied or TransferDone. It ignores nil, and an epoch that the replica has entered.
func (c *Core) Reconfigured(m *Membership) {
	if m != nil && m.Epoch > c.epoch {
		c.epochs.next = m
	}
}

// enterEpoch enters the epoch that Reconfigured has passed, if there is one.
func (c *Core) enterEpoch(byCheckpoint bool) {
	e := &c.epochs
	if e.next == nil {
		return
	}
	if c.log.head != c.log.base {
		panic(fmt.Sprintf("vsr: bug: group %d enters epoch %d at op %d, but its log ends at op %d", c.cfg.Group, e.next.Epoch, c.log.base, c.log.head))
	}
	if c.target = nil; c.transferring() {
		c.abandonTransfer()
	}
	c.Wake()
	// A learner may know of later commits. They need not be in the log of the first view, whose primary may still propose.
	late := byCheckpoint || c.commitMax > c.log.base
	e.contactTicks = c.timing.HeartbeatTicks
	c.commitMax, e.led = c.log.base, c.leads()
	c.setMembership(e.next)
	c.takeFirstView()
	c.election, c.clocks, c.lastStartView = election{}, clocks{}, startViewReceipt{}
	c.entered, c.heard, c.acking, c.barrier, e.confirmedAt = c.now, false, false, 0, 0
	c.quorumCheck = quorumCheck{pause: c.quorumCheck.pause, open: c.quorumCheck.pause > 0 && !e.current.IsOnly(c.cfg.Self), view: c.view}
	switch {
	case !e.named:
		c.status = StatusLearner
	case late && c.replicas > 1:
		c.recover()
	default:
		c.status = StatusNormal
		c.restartElectionClock()
	}
}

// tickNewEpoch seeks contact every other tick during the first heartbeat interval of an epoch. The replicas enter one
// after the other, and each ignores what it is sent before. One that is a little late would otherwise wait for the next
// heartbeat, and a node whose replica of the metadata has no contact takes no writes to any partition.
func (c *Core) tickNewEpoch() {
	e := &c.epochs
	if e.contactTicks == 0 {
		return
	}
	e.contactTicks--
	switch isMetadata := c.cfg.Group == MetadataGroup; {
	case e.contactTicks%2 != 0:
	case c.leads() && (isMetadata || c.followers() < c.replicas):
		c.SendHeartbeat()
	case isMetadata && !e.named && !c.Hears() && c.target == nil:
		c.requestCommitPoint(c.nodeOf(c.Primary()))
	}
}

func (c *Core) setMembership(m *Membership) {
	e, replica := &c.epochs, slices.Index(m.Members, c.cfg.Self)
	e.current, e.next, e.named, c.epoch = m, nil, replica >= 0, m.Epoch
	e.sources.forgetUpTo(m.Epoch)
	c.replica, c.replicas = uint8(max(replica, 0)), max(len(m.Members), 1)
	if c.quorums, c.peers = QuorumsOf(c.replicas), nil; c.replicas > 1 {
		c.peers = make([]peer, c.replicas)
	}
}

// recoverMembership starts a replica in the epoch that its disk shows.
func (c *Core) recoverMembership(r *Recovered) {
	c.setMembership(c.cfg.Membership)
	if r.State.Epoch < c.epoch {
		c.takeFirstView()
	}
	c.commitMax = max(c.commitMax, min(c.cfg.Membership.Op, r.Head))
}

// takeFirstView drops the view state of an earlier epoch. Nothing is sent or appended until the new one is durable.
func (c *Core) takeFirstView() {
	first := c.epochs.current.View
	c.view, c.logView, c.doubt = first, first, 0
	c.durable = State{Epoch: c.durable.Epoch}
}
