package sim

import (
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// pauseState is what the pauses of a node have left.
type pauseState struct {
	since     int64 // µs; when the last one began
	suspended bool  // the monotonic clock stands still too
	deaf      bool  // its links count as broken: frames are lost, and do not wait for it
	slept     int64 // µs that it has missed
	// owed is what was applied of each group, anywhere, when the node went on after a long pause, in this life.
	owed    map[vsr.GroupID]vsr.Op
	had     map[vsr.GroupID]bool // the groups that it had then
	process int
}

// clocks implements sched.Clocks.
func (n *node) clocks() (wall, monotonic int64) {
	now := n.w.now
	if n.paused && n.pause.suspended {
		now = n.pause.since
	}
	return int64(n.Now()), now - n.pause.slept
}

// pause has one node stand still, or a majority.
func (s *nemesis) pause() (did bool) {
	nodes := s.w.nodes
	count := pick(s.rng, 1, 1, len(nodes)/2+1)
	for _, i := range s.rng.Perm(len(nodes))[:count] {
		if n := nodes[i]; n.engine != nil && !n.paused {
			s.pauseNode(n)
			did = true
		}
	}
	return did
}

// pauseNode stops a process or suspends its machine. Only the wall clock shows the second, so that is
// left out if the wall clock may be set back meanwhile.
func (s *nemesis) pauseNode(n *node) {
	n.paused, n.pause.since = true, s.w.now
	n.pause.suspended = oneIn(s.rng, 2) && !s.w.plan.faults[faultClock]
	n.pause.deaf = oneIn(s.rng, 2)
	s.w.logf("n%d stands still, suspended %v", n.id, n.pause.suspended)
	process := n.process
	s.w.after(between(s.rng, 10*millisecond, 5*second), func() {
		if n.process == process && n.paused {
			n.resume()
		}
	})
}

// resumed notes what a node has to know before it answers again, if it stood still for half an election
// timeout or more. A loop that has never run has no clock reading to compare with.
func (n *node) resumed() {
	w, took := n.w, n.w.now-n.pause.since
	if n.pause.suspended {
		n.pause.slept += took
	}
	long := w.plan.replicas > 1 && took > int64(max(w.plan.timing.ElectionTicks/2, 5))*10*millisecond
	for _, l := range n.loops {
		long = long && l.ticks > 0
	}
	if !long {
		return
	}
	w.cover.LongPauses++
	n.pause.owed, n.pause.process = map[vsr.GroupID]vsr.Op{}, n.process
	for _, g := range w.model.order {
		n.pause.owed[g.id] = g.head()
	}
	n.pause.had = map[vsr.GroupID]bool{}
	for i := range n.loops { // a question may come before any loop runs
		for _, s := range n.engine.Statuses(i) {
			n.pause.had[s.Group] = true
			w.checks.notStaleAfterPause(n, &s)
		}
	}
}

// notStaleAfterPause checks that a node would answer no read of a group without what was applied anywhere
// before its last long pause ended.
func (k *checks) notStaleAfterPause(n *node, s *replica.Status) {
	if n.pause.process != n.process || s.CommitMin >= n.pause.owed[s.Group] {
		return
	}
	answers := s.Readable || s.Group == vsr.MetadataGroup && n.engine.Current()
	if f, ok := n.engine.Stats(uint64(s.Group)); ok && !f.Behind && n.pause.had[s.Group] {
		answers = true // with counts and sizes
	}
	if owed := n.pause.owed[s.Group]; answers {
		k.w.fail("past", "node %d would answer from op %d of group %d; op %d was applied before its pause ended", n.id, s.CommitMin, s.Group, owed)
	}
}
