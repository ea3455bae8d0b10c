package vsr

import "errors"

// ErrNoSuccessor means that the replica passed to StepDown cannot take over: it is this replica, is
// not in the group, has not been heard from recently, or lags by more than PipelineCeiling ops.
// Without this check the group would be unavailable while it waits for the successor to return or
// catch up.
var ErrNoSuccessor = errors.New("vsr: no replica is caught up enough to become the primary")

// StepDown transfers leadership: the primary starts a change to the next view that has the given
// replica as its primary. Uncommitted ops are not lost, because the voters carry them into the new
// view. If StepDown returns ErrNotPrimary or ErrNoSuccessor, it has changed nothing.
//
// This is an ordinary view change without the suspect phase: a replica may enter a later view at
// any time, and the others follow as soon as they learn of it. If the successor fails in the
// meantime, the view change times out as usual.
func (c *Core) StepDown(to uint8) error {
	switch {
	case !c.IsPrimary():
		return ErrNotPrimary
	case !c.CaughtUp(to) || to == c.replica:
		return ErrNoSuccessor
	}
	next := c.nextViewOf(to, c.view)
	if next > viewMax {
		return ErrNoSuccessor
	}
	c.Wake()
	c.election.cause = CauseSteppedDown
	c.enterViewChange(next)
	return nil
}

// CaughtUp reports whether a replica could take over from this primary: it has sent a message
// recently, has installed this view, and lags by at most PipelineCeiling ops. It is true for the
// primary itself.
func (c *Core) CaughtUp(replica uint8) bool {
	if !c.leads() || int(replica) >= c.replicas {
		return false
	}
	if replica == c.replica {
		return true
	}
	p := &c.peers[replica]
	return p.installed && p.heardAt > 0 && p.heardAt >= c.ticksAgo(2*c.timing.HeartbeatTicks) && p.held+PipelineCeiling >= c.log.head
}

// OutcomeDelayed reports whether this replica should not be expected to apply or drop soon the ops that it proposed in
// a view. Either it has given up that view because its disk hangs. Or it has been in a later view for an election
// timeout, which is usually enough to learn the fate of those ops.
func (c *Core) OutcomeDelayed(proposedIn View) bool {
	return c.election.cause == CauseDiskStalled || c.view != proposedIn && c.ViewAge() >= uint64(c.timing.ElectionTicks)
}

// ViewAge returns the number of ticks since this replica entered its current view, or since startup
// if that is less.
func (c *Core) ViewAge() uint64 { return c.now - c.entered }
