package data

import (
	"slices"

	"galgo/internal/replica"
)

// resumedMax limits the groups that a resumer has woken and that have not quiesced again.
const resumedMax = 1024

// resumer wakes groups a few at a time when a node starts, fails or pauses, which concerns all of them at once.
//
// Suppose that 10,000 groups began their elections together on a busy machine. Their messages would overflow the queues
// to the other nodes. The rest would take so long to process that timeouts expired and turns counted as pauses, and both
// cause more messages. No group would ever get a primary. So the next group wakes only when an earlier one has finished.
// A group that gets a request or a message does not wait; see replica.Group.Resume.
type resumer struct {
	host    *replica.Host
	limit   int    // of resumed
	timeout uint64 // ticks after which a group no longer counts, because it may be busy or wait for a repair

	backlog []*dataGroup
	resumed []resumedGroup
}

type resumedGroup struct {
	g     *dataGroup
	until uint64
}

func (r *resumer) add(g *dataGroup) { r.backlog = append(r.backlog, g) }

// turn resumes as many groups as the limit allows.
func (r *resumer) turn() {
	for len(r.backlog) > 0 && len(r.resumed) < r.limit {
		g := r.backlog[0]
		r.backlog[0], r.backlog = nil, r.backlog[1:]
		if g.replica.Resume() {
			r.resumed = append(r.resumed, resumedGroup{g, r.host.Now() + r.timeout})
		}
	}
}

// tick stops counting the groups that have finished. No timeout expires without a quorum, because other groups could
// not finish either.
func (r *resumer) tick() {
	if len(r.resumed) == 0 {
		return
	}
	now, quorum := r.host.Now(), r.host.HearsQuorum()
	r.resumed = slices.DeleteFunc(r.resumed, func(w resumedGroup) bool {
		return w.g.gone || w.g.replica.Stopped() || quorum && now >= w.until
	})
}

func (r *resumer) ticking() bool { return len(r.backlog) > 0 }
