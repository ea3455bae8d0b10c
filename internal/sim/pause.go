package sim

import (
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// pauseState records the pauses of a node.
type pauseState struct {
	since     int64 // the start of the last pause, in µs
	suspended bool  // the machine is suspended, so the monotonic clock stops too
	deaf      bool  // frames to the node are dropped instead of queued
	slept     int64 // µs that the monotonic clock has missed
	// owed is the last op of each group that any replica had applied when this process resumed from
	// a long pause.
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
	n.w.latestWall = max(n.w.latestWall, n.Now())
	return int64(n.Now()), now - n.pause.slept
}

// pause pauses one node, or a majority.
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

// pauseNode stops a process or suspends its machine. A node can detect a suspension only by its
// wall clock, so machines are not suspended in runs that step the wall clock.
func (s *nemesis) pauseNode(n *node) {
	n.paused, n.pause.since = true, s.w.now
	n.pause.suspended = oneIn(s.rng, 2) && !s.w.plan.faults[faultClock]
	n.pause.deaf = oneIn(s.rng, 2)
	s.w.logf("n%d is paused, suspended %v", n.id, n.pause.suspended)
	process := n.process
	s.w.after(between(s.rng, 10*millisecond, 5*second), func() {
		if n.process == process && n.paused {
			n.resume()
		}
	})
}

// resumed records the ops that a node must have before it serves reads again, if it was paused for
// more than half an election timeout. An event loop that has never ticked is exempt: it has no
// earlier clock reading with which to detect the pause.
func (n *node) resumed() {
	w, took := n.w, n.w.now-n.pause.since
	delete(w.checks.contacts.leading, groupInProcess{n.id, n.process, vsr.MetadataGroup}) // A paused node can send no heartbeat.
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
	for i := range n.loops { // A request may arrive before any loop runs.
		for _, s := range n.engine.Statuses(i) {
			n.pause.had[s.Group] = true
			w.checks.notStaleAfterPause(n, &s)
		}
	}
}

// notStaleAfterPause checks that a node would not serve a read of a group before it has every op
// that was applied anywhere when its last long pause ended.
func (k *checks) notStaleAfterPause(n *node, s *replica.Status) {
	if n.pause.process != n.process || s.CommitMin >= n.pause.owed[s.Group] {
		return
	}
	serves := s.Readable || s.Group == vsr.MetadataGroup && n.engine.Current()
	if f, ok := n.engine.Stats(uint64(s.Group)); ok && !f.Behind && !f.Remote && n.pause.had[s.Group] {
		serves = true // It would report counts and sizes.
	}
	if owed := n.pause.owed[s.Group]; serves {
		k.w.fail("past", "node %d would serve a read from op %d of group %d; op %d was applied before its pause ended", n.id, s.CommitMin, s.Group, owed)
	}
}
