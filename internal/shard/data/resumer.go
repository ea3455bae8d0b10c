package data

import (
	"slices"

	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// resumedMax is the number of resumed groups that have not quiesced again, from which a resumer wakes no more.
const resumedMax = 1024

// resumer wakes groups a few at a time when a node starts, fails or pauses, which concerns all of them at once.
//
// Suppose that 10,000 groups began their elections together on a busy machine. Their messages would overflow the queues
// to the other nodes. The rest would take so long to process that timeouts expired and turns counted as pauses, and both
// cause more messages. No group would ever get a primary. So the next group wakes only when an earlier one has finished.
// A group that gets a request or a message does not wait, but it counts: the resumers of the other nodes may be ahead.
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
	op    vsr.Op // The group is in use once it applies a later one, and may never quiesce.
}

// add queues a group. It keeps its place if something else has woken it since it was last added.
func (r *resumer) add(g *dataGroup) {
	if !g.inBacklog {
		g.inBacklog, r.backlog = true, append(r.backlog, g)
	}
}

// turn resumes as many groups as the limit allows.
func (r *resumer) turn() {
	for len(r.backlog) > 0 && len(r.resumed) < r.limit {
		g := r.backlog[0]
		g.inBacklog, r.backlog[0], r.backlog = false, nil, r.backlog[1:]
		g.replica.Resume()
	}
}

// sheds reports whether a message must be dropped, because it would resume a group while far too many are awake. The
// sender retries. A prepare is exempt, because a client waits for it.
//
// The limit here is more than the resumers of all nodes allow together. Suppose that an overload
// has left 50,000 groups awake. Their ticks and retransmissions then keep the nodes overloaded. A pause stops them on one
// node, but the messages of the other nodes would wake them again at once.
func (r *resumer) sheds(g *dataGroup, m *membership.Frame) bool {
	overloaded := len(r.resumed) >= r.limit*(g.replica.Members().Len()+1)
	return overloaded && g.replica.AwaitsResume() && m.Kind != vsr.MessagePrepare
}

// count records that a group has resumed.
func (r *resumer) count(g *dataGroup) {
	r.resumed = append(r.resumed, resumedGroup{g, r.host.Now() + r.timeout, g.head.Op})
}

// paused makes the groups that a pause has interrupted resume first. Their other replicas are awake and would wake them
// anyway, so each pause would otherwise add another limit's worth of groups to those that are awake.
func (r *resumer) paused() {
	interrupted := r.resumed
	r.resumed = slices.DeleteFunc(slices.Clone(interrupted), func(w resumedGroup) bool { return w.g.replica.Stopped() })
	for _, w := range interrupted {
		if len(r.resumed) < r.limit {
			w.g.replica.Resume()
		}
	}
}

// tick stops counting the groups that have finished. No timeout expires without a quorum, because other groups could
// not finish either.
func (r *resumer) tick() {
	if len(r.resumed) == 0 {
		return
	}
	now := r.host.Now()
	r.resumed = slices.DeleteFunc(r.resumed, func(w resumedGroup) bool {
		return w.g.gone || w.g.replica.Stopped() || w.g.head.Op > w.op || now >= w.until && w.g.replica.HearsQuorum()
	})
}

func (r *resumer) ticking() bool { return len(r.backlog) > 0 }
