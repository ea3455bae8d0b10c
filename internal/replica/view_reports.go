package replica

import (
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// reportsMax limits the log lines that the groups of one event loop write in reportTicks. When
	// a node stops, many groups change their view at once.
	reportsMax  = 20
	reportTicks = 100
	// repairMin is the smallest number of missing ops for which a repair is logged. Small repairs
	// happen all the time.
	repairMin = 32
)

// These messages of the log mark a view change.
const ViewChangeStarted, ViewChangeCompleted = "view change started", "view change completed"

// reportLimit limits the rate at which the groups of one event loop log replication events.
type reportLimit struct{ written, omitted, ticks int }

func (l *reportLimit) allow() bool {
	if l.written >= reportsMax {
		l.omitted++
		return false
	}
	l.written++
	return true
}

// tick starts a new period every reportTicks, and logs how many events the last period has
// suppressed.
func (l *reportLimit) tick(note func(string, ...any)) {
	l.ticks++
	if l.ticks < reportTicks {
		return
	}
	if l.omitted > 0 {
		note("replication events are not logged: over 20 a second", "left out", l.omitted)
	}
	*l = reportLimit{}
}

// viewReporter logs and counts the view changes, log repairs and checkpoint transfers of one group.
type viewReporter struct {
	members *ownMembers
	note    func(string, ...any)
	limit   *reportLimit
	events  *Events // also counts the events that are not logged

	epoch        vsr.Epoch
	view         vsr.View // last reported view
	begun        bool     // the start of that view has been reported
	missing      bool     // at least one op is missing
	repairing    bool
	transferring bool
}

// startFrom sets the view that the replica had when it stopped, which is not reported again.
func (r *viewReporter) startFrom(s vsr.State) {
	r.epoch, r.view, r.begun = s.Epoch, s.View, s.View == s.LogView
}

// report logs how the VSR core has changed since the last call.
func (r *viewReporter) report(id vsr.GroupID, c *vsr.Core) {
	s := c.View()
	if s.Epoch != r.epoch {
		r.write("the members of a group have changed", "group", id, "epoch", s.Epoch, "nodes", r.members.Set(), "member", r.members.self != membership.NoReplica)
		r.startFrom(s)
	}
	if s.View != r.view && c.Status() != vsr.StatusLearner {
		r.write(ViewChangeStarted, "group", id, "view", r.view, "next", s.View, "its primary", r.members.Node(c.Primary()), "why", r.cause(c))
		r.view, r.begun = s.View, false
		r.events.ViewChanges++
	}
	if settled := s.LogView == s.View && c.Status() == vsr.StatusNormal; settled && !r.begun {
		r.begun = true
		if c.Primary() == r.members.self {
			r.events.ElectionsWon++
		}
		r.write(ViewChangeCompleted, "group", id, "view", s.View, "primary", r.members.Node(c.Primary()), "leads", c.Primary() == r.members.self, "head", c.Head(), "applied", c.CommitMin())
	}
	r.reportRepair(id, c)
}

func (r *viewReporter) cause(c *vsr.Core) string {
	if c.Cause() == vsr.CauseNone {
		return "another replica is already in that view"
	}
	return c.Cause().String()
}

func (r *viewReporter) reportRepair(id vsr.GroupID, c *vsr.Core) {
	if now := c.Transferring(); now != r.transferring {
		r.transferring = now
		if now {
			r.events.Transfers++
			r.write("checkpoint transfer started: the ops that this replica lacks are no longer in the write-ahead logs of its peers", "group", id, "head", c.Head(), "known to be committed", c.CommitMax())
		} else {
			r.write("checkpoint transfer ended", "group", id, "head", c.Head(), "applied", c.CommitMin())
		}
	}
	wants := c.Wants()
	if wants > 0 && !r.missing {
		r.events.Repairs++
	}
	r.missing = wants > 0
	switch {
	case wants >= repairMin && !r.repairing:
		r.repairing = true
		r.write("log repair started: requesting missing ops from other replicas", "group", id, "missing", wants, "head", c.Head())
	case wants == 0 && r.repairing:
		r.repairing = false
		r.write("log repair completed", "group", id, "head", c.Head())
	}
}

func (r *viewReporter) write(msg string, args ...any) {
	if r.limit.allow() {
		r.note(msg, args...)
	}
}

// Events counts the replication events of a shard since startup, including those of groups that
// have been removed.
type Events struct {
	ViewChanges  uint64 // a replica left a view
	ElectionsWon uint64 // a view started with this node as its primary
	Repairs      uint64 // a replica requested missing ops
	Transfers    uint64 // a replica requested a checkpoint
}
