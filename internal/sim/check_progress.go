package sim

import (
	"fmt"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// progressTimeout is how long a progress check may take while the load goes on.
const progressTimeout = 60 * second

// strictTimeout is how long a progress check keeps conditions under which galgo promises no progress.
const strictTimeout = 3 * second

// progressInterval is the time between two evaluations of a progress check.
const progressInterval = 100 * millisecond

// progressUnderLoad runs the phase in which the faults have ended and the clients go on. Work that
// starts over whenever new writes overtake it ends on an idle cluster, so only this phase can find
// it.
func (w *world) progressUnderLoad() {
	if len(w.nodes) == 1 || w.excused(excuseSpoiled, len(w.memoryFaults.groups) > 0) {
		return
	}
	checks := []func(){w.growth.ends, w.replicasCatchUp}
	if w.mirrors == nil && w.tier == nil { // These would take most of their runs.
		checks = append(checks, w.transfers.run, w.compacts)
	}
	for _, check := range checks {
		if w.failure == nil && !w.over {
			check()
		}
	}
}

// awaitUnderLoad runs events until waitsFor returns "", and reports whether it did. After
// progressTimeout it fails the run with the last result of waitsFor.
func (w *world) awaitUnderLoad(waitsFor func() string) bool {
	for began := w.now; w.runFor(progressInterval); {
		left := waitsFor()
		if left == "" {
			return true
		}
		// A repair stops following the primary at a prepare that has overtaken another, and must read all later ones from its source.
		if w.excused(excuseOrder, w.now-began > strictTimeout && w.net.reordersPrepares()) {
			w.net.keepPreparesInOrder()
		}
		if w.now-began >= progressTimeout {
			w.fail("progress", "after %d s under load without faults: %s", progressTimeout/second, left)
		}
	}
	return false
}

// runFor runs the events of the next µs. It returns false if the run has ended.
func (w *world) runFor(µs int64) bool {
	for until := w.now + µs; w.now < until; {
		if !w.step() {
			return false
		}
	}
	return true
}

// replicaID identifies the replica of a group on a node.
type replicaID struct {
	node  membership.NodeID
	group vsr.GroupID
}

// replicasCatchUp checks that every replica of every group catches up.
func (w *world) replicasCatchUp() { w.awaitUnderLoad(w.catchingUp()) }

// catchingUp returns a function for awaitUnderLoad that describes a replica that has not caught up yet.
// A replica has once it leads, or acknowledges all that was committed at the previous call.
func (w *world) catchingUp() func() string {
	goals, caughtUp := w.model.goals(), map[replicaID]bool{}
	return func() (left string) {
		for i, g := range goals {
			for _, n := range w.membersOf(g.group) {
				id := replicaID{n.id, g.group}
				if caughtUp[id] || g.group != vsr.MetadataGroup && !w.model.exists(g.group) {
					continue
				}
				if behind := n.behind(g); behind != "" {
					left = behind
				} else {
					caughtUp[id] = true
				}
			}
			goals[i].op = w.model.group(g.group).head()
		}
		return left
	}
}

// behind describes why a replica does not count towards the quorum of an op, or returns "".
func (n *node) behind(g goal) string {
	if n.engine == nil {
		return fmt.Sprintf("%v is down", n)
	}
	s, ok := n.status(g.group)
	switch acked := n.w.checks.acked[n.id][g.group].op; {
	case !ok:
		return fmt.Sprintf("%v lacks group %d", n, g.group)
	case !s.Primary && acked < g.op:
		return fmt.Sprintf("%v has acknowledged op %d of %d in group %d: %s", n, acked, g.op, g.group, statusString(s))
	}
	return ""
}
