package vsr

// Cause is the reason why a replica left a view. It is only logged; the protocol does not use it.
type Cause uint8

// The causes of a view change.
const (
	CauseNone          Cause = iota
	CauseSilence             // no heartbeat from the primary within the election timeout
	CauseLinkDown            // the connection to the primary broke
	CauseRestarted           // the primary requested the view itself, so it has restarted
	CauseNoQuorum            // this replica was the primary and lost contact with its quorum
	CauseOthersLeft          // other replicas had started a view change
	CauseNotBegun            // the view change timed out
	CausePromised            // a replica had already entered a later view
	CauseSteppedDown         // the primary stepped down
	CauseDiskStalled         // this replica was the primary, and its disk fell behind by an election timeout
	CausePrimaryGaveUp       // the primary suspected itself
)

// String describes the cause.
func (c Cause) String() string {
	names := [...]string{
		"none", "the primary sent no heartbeat", "the connection to the primary broke", "the primary has restarted", "the primary lost contact with its quorum",
		"other replicas started a view change", "the view change timed out", "a replica was already in a later view", "the primary stepped down",
		"the disk of the primary hangs or is full", "the primary reported that its disk hangs or is full, or that it hears no quorum",
	}
	if int(c) < len(names) {
		return names[c]
	}
	return "unknown"
}

// noteCause records the first reason for leaving the current view.
func (c *Core) noteCause(cause Cause) {
	if c.election.cause == CauseNone {
		c.election.cause = cause
	}
}

// Cause returns why the replica left the previous view. It is CauseNone if the replica has left no
// view since it started, or if it joined a view that was already running.
func (c *Core) Cause() Cause { return c.cause }

// Wants returns the number of ops that this replica must still fetch to have the log of its view.
func (c *Core) Wants() uint64 {
	if c.target == nil || c.target.op <= c.log.head {
		return 0
	}
	return uint64(c.target.op - c.log.head)
}
