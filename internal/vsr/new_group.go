package vsr

// SeekContact makes the replica of a new group contact the others after ContactTicks. The group serves only once its
// primary has heard from a quorum, which would otherwise take a heartbeat interval. The replicas are created in any order,
// and what is sent to one before that is lost. So both sides begin, and the later one gets through.
func (c *Core) SeekContact() { c.seeking = c.timing.ContactTicks > 0 }

func (c *Core) tickNewGroup() {
	if c.seeking && c.now == 1+uint64(c.timing.ContactTicks) { // The clock begins at 1.
		c.SendHeartbeat()
		c.ack()
	}
}

// noteFirstContact makes the heartbeat of a new group due when a replica appears, which may have missed the earlier ones.
func (c *Core) noteFirstContact(from uint8) {
	if c.seeking && c.peers[from].heardAt == 0 && c.leads() {
		c.clocks.heartbeat = c.timing.HeartbeatTicks
	}
}
