package vsr

// An idle group need not send heartbeats of its own. Its host may agree with the host of another
// replica that one heartbeat between the two stands for those of many groups. The group is then
// quiesced towards that replica. The hosts make and revoke these agreements; see "Quiescence" in
// docs/internals/failover.md. The core only learns when the replica was last heard, and all its timeouts keep
// their meaning.

// quiescedTicks is the idle period of a group that needs no ticks until it gets input.
const quiescedTicks = 1 << 30

// unresponsiveTimeouts is the number of election timeouts for which an idle primary sends heartbeats
// to a backup that does not respond although its node is alive. That node is probably overloaded,
// and the heartbeats of thousands of groups would keep it so.
const unresponsiveTimeouts = 4

// Position is the state of an idle replica. Replicas at the same Position have the same log, and
// have applied all of it.
type Position struct {
	View View
	Head Op
}

// Idle returns the replica's position, and reports whether it is idle: it is in contact with its
// view, and has nothing to write, fetch or apply. Another heartbeat or acknowledgement would then
// repeat the last one.
func (c *Core) Idle() (Position, bool) {
	busy := c.needsPersist() || c.target != nil || c.transferring() || c.frozen || c.election.observed > c.view || c.seeksCommitPoint()
	return Position{c.view, c.log.head}, c.applied() && !busy && c.Hears()
}

// Acknowledged reports whether this replica is the primary, and a backup that has responded
// recently has its whole log.
func (c *Core) Acknowledged(replica uint8) bool {
	return c.CaughtUp(replica) && c.peers[replica].held == c.log.head
}

// SetQuiesced sets whether the group is quiesced towards a replica. It does not end an idle period,
// so that a host with many groups can call Wake for one after another. The timeouts run meanwhile.
//
// A group may quiesce before the first heartbeat of its view, so a backup also learns from this that the view runs.
func (c *Core) SetQuiesced(replica uint8, on bool) {
	c.peers[replica].quiesced = on
	if on && replica == c.Primary() {
		c.noteViewRuns()
	}
}

// Quiesced reports whether the group needs no ticks until it gets input.
func (c *Core) Quiesced() bool { return c.idle.quiesced && c.idle.left > 0 }

// StopTicks begins an idle period that lasts until an input arrives, unless the replica has ops to
// write, fetch or apply in its view. No timer fires meanwhile, but silence is counted. A host that
// is overloaded thus postpones the work of a group until it calls Wake.
func (c *Core) StopTicks() {
	if !c.Due() && !c.transferring() && (c.status != StatusNormal || c.target == nil && c.applied()) {
		c.idle.left, c.idle.quiesced, c.idle.leads = quiescedTicks, true, c.leads()
	}
}

func (c *Core) applied() bool { return c.log.base == c.log.head && c.commitMax == c.log.head }

// NoteHeartbeat records the last heartbeat from the host of a replica towards which the group is
// quiesced. It arrived ago ticks ago. ago is negative if it arrived during the deferred ticks that
// the host is about to pass to Advance.
func (c *Core) NoteHeartbeat(replica uint8, ago int) {
	p := &c.peers[replica]
	p.heardAt = uint64(max(int64(p.heardAt), int64(c.now)-int64(ago)))
	if replica == c.Primary() {
		c.clocks.silent = min(c.clocks.silent, ago)
	}
}

// NoteHeartbeatSent records that this replica's host has sent its last heartbeats ago ticks ago. If they have stood for
// those of this primary to all backups, its next one is due an interval after them, and not as soon as it wakes.
func (c *Core) NoteHeartbeatSent(ago int) {
	for i := range c.peers {
		if uint8(i) != c.replica && !c.peers[i].quiesced {
			return
		}
	}
	c.clocks.heartbeat = min(c.clocks.heartbeat, ago)
}

// NoteSilent passes the replicas whose nodes the host has not heard for an election timeout, with a
// bit for each. An idle primary does not stay awake for them. If one returns, it suspects the
// primary or requests the view, which wakes the group.
func (c *Core) NoteSilent(replicas uint32) { c.idle.silent = replicas }

// AwaitPrimary makes a backup wake its primary with an acknowledgement, and gives the primary one
// more election timeout to respond. The host calls it if the primary's node is alive, but may have
// many groups to wake. It does not permit reads for longer.
func (c *Core) AwaitPrimary() {
	if !c.leads() {
		c.clocks.electionTimeout = max(c.clocks.electionTimeout, c.clocks.silent+c.timing.ElectionTicks)
		c.ack()
	}
}

// mayStopTicks reports whether the hosts' heartbeats do all that the timers of this replica would.
func (c *Core) mayStopTicks() bool {
	if _, idle := c.Idle(); !idle {
		return false
	}
	if !c.leads() {
		return c.peers[c.Primary()].quiesced
	}
	for i := range c.peers {
		p := &c.peers[i]
		silent := c.idle.silent>>i&1 != 0 || p.heardAt < c.ticksAgo(unresponsiveTimeouts*c.timing.ElectionTicks)
		if uint8(i) != c.replica && !p.quiesced && !silent {
			return false
		}
	}
	return c.QuorumQuiesced()
}

// QuorumQuiesced reports whether this replica and those towards which the group is quiesced are a
// replication quorum.
func (c *Core) QuorumQuiesced() bool {
	n := 1
	for i := range c.peers {
		if c.peers[i].quiesced {
			n++
		}
	}
	return n >= c.quorums.Replication
}

// ticksWithoutQuorum returns the value that tickPrimary would have counted in clocks.silent.
func (c *Core) ticksWithoutQuorum() int {
	var heard uint64
	for i := range c.peers {
		if at := c.peers[i].heardAt; at > heard && c.hearsQuorum(at) {
			heard = at
		}
	}
	return max(0, int(int64(c.now)-int64(heard))-2*c.timing.HeartbeatTicks)
}
