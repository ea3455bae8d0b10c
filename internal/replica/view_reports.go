package replica

import "galgo/internal/vsr"

const (
	// reportsMax bounds the records that the groups of a loop write in reportTicks: when a
	// node stops, the views of many groups change at once.
	reportsMax  = 20
	reportTicks = 100
	// repairMin is how many missing ops are worth a record: a few are repaired all the time.
	repairMin = 32
)

// reportLimit bounds how many records the groups of a loop write.
type reportLimit struct{ written, omitted, ticks int }

func (l *reportLimit) allow() bool {
	if l.written >= reportsMax {
		l.omitted++
		return false
	}
	l.written++
	return true
}

// tick passes time. The records that were left out are counted in one record.
func (l *reportLimit) tick(note func(string, ...any)) {
	if l.ticks++; l.ticks < reportTicks {
		return
	}
	if l.omitted > 0 {
		note("more changes of views, repairs and transfers than are told one by one", "left out", l.omitted)
	}
	*l = reportLimit{}
}

// viewReporter writes records for an operator when the view of a group changes, and why, and
// when the group repairs its log or takes a checkpoint.
type viewReporter struct {
	replica uint8
	note    func(string, ...any)
	limit   *reportLimit
	events  *Events // also of what gets no record

	view         vsr.View // the last that was reported
	begun        bool     // it was reported that this view has begun
	missing      bool     // ops are missing, however few
	repairing    bool
	transferring bool
}

// startFrom sets the view that needs no record: the replica was in it when it stopped.
func (r *viewReporter) startFrom(s vsr.State) { r.view, r.begun = s.View, s.View == s.LogView }

// report compares the core with what was reported last.
func (r *viewReporter) report(id vsr.GroupID, c *vsr.Core) {
	s := c.View()
	if s.View != r.view {
		r.write("a view has ended", "group", id, "view", r.view, "next", s.View, "its primary", c.Primary(), "why", r.cause(c))
		r.view, r.begun = s.View, false
		r.events.ViewChanges++
	}
	if settled := s.LogView == s.View && c.Status() == vsr.StatusNormal; settled && !r.begun {
		r.begun = true
		if c.Primary() == r.replica {
			r.events.ElectionsWon++
		}
		r.write("a view has begun here", "group", id, "view", s.View, "primary", c.Primary(), "leads", c.IsPrimary(), "head", c.Head(), "applied", c.CommitMin())
	}
	r.reportRepair(id, c)
}

func (r *viewReporter) cause(c *vsr.Core) string {
	if c.Cause() == vsr.CauseNone {
		return "it runs already, as another replica says"
	}
	return c.Cause().String()
}

func (r *viewReporter) reportRepair(id vsr.GroupID, c *vsr.Core) {
	if now := c.Transferring(); now != r.transferring {
		r.transferring = now
		if now {
			r.events.Transfers++
			r.write("a checkpoint is taken from another replica: the others have freed the log that is missing here", "group", id, "head", c.Head(), "known to be committed", c.CommitMax())
		} else {
			r.write("the transfer of a checkpoint has ended", "group", id, "head", c.Head(), "applied", c.CommitMin())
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
		r.write("ops of the log are missing here and asked for", "group", id, "missing", wants, "head", c.Head())
	case wants == 0 && r.repairing:
		r.repairing = false
		r.write("the missing ops have come", "group", id, "head", c.Head())
	}
}

func (r *viewReporter) write(msg string, args ...any) {
	if r.limit.allow() {
		r.note(msg, args...)
	}
}

// Events counts what has happened to the replicas of a shard since the start, also to those that were deleted since.
type Events struct {
	ViewChanges  uint64 // a view was left
	ElectionsWon uint64 // a view began with its primary here
	Repairs      uint64 // missing ops were asked for
	Transfers    uint64 // a checkpoint of another replica was asked for
}
