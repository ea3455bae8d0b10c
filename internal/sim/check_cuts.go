package sim

import (
	"errors"
	"slices"

	"galgo/internal/backup"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// cutCheck watches the states that the replicas give to a backup. The product recovers from most errors here by taking
// another cut, so the backups alone would not show them.
type cutCheck struct {
	w     *world
	nodes []*checkedReplicas // of the current processes
}

func newCutCheck(w *world) *cutCheck {
	return &cutCheck{w, make([]*checkedReplicas, w.plan.replicas)}
}

// checkedReplicas implements backup.Replicas for one process.
type checkedReplicas struct {
	backup.Replicas
	n       *node
	process int
	marks   int            // calls of Mark
	marked  bool           // the last of them has named a group
	holds   int            // calls of Hold and Release
	held    []replica.Head // reported for the current hold

	// Both maps are about the current cut, and are only looked up.
	inQuestion map[vsr.GroupID]bool // the state has not been sound since the cut began
	installs   map[vsr.GroupID]bool // a peer's checkpoint may have replaced the files
	pinned     []pinnedState
}

type pinnedState struct {
	group vsr.GroupID
	*partition.Export
}

func (c *cutCheck) replicasOf(n *node) backup.Replicas {
	c.nodes[n.id] = &checkedReplicas{Replicas: n.engine.Cutter(), n: n, process: n.process, installs: map[vsr.GroupID]bool{}}
	return c.nodes[n.id]
}

// hasCut reports whether a node is uploading a cut.
func (c *cutCheck) hasCut(n *node) bool { return len(c.nodes[n.id].pinned) > 0 }

// awaitUnpinned checks that no node keeps files for a backup that has ended. A node that was not told of the end keeps them
// until its lease expires.
func (c *cutCheck) awaitUnpinned() {
	unpinned := func() bool {
		return !slices.ContainsFunc(c.nodes, func(r *checkedReplicas) bool { return r != nil && r.marked && r.n.process == r.process })
	}
	if !unpinned() && !c.w.runUntil(convergeTimeout, unpinned) {
		c.w.fail("cut", "a node keeps its files for a backup that has long ended")
	}
}

// changed follows the status of a replica.
func (c *cutCheck) changed(n *node, s *replica.Status) {
	r := c.nodes[n.id]
	if s.Verdict.Sound() {
		delete(r.inQuestion, s.Group)
	}
	for _, h := range r.held {
		if h.Group == s.Group && h.Term == s.State.Term() && s.Head > h.Op {
			c.w.fail("cut", "%v has reported op %d of group %d for a hold, and proposes op %d before the release", n, h.Op, h.Group, s.Head)
		}
	}
	if s.Transferring {
		r.installs[s.Group] = true
	}
}

// Hold implements backup.Replicas. Only the node that takes the cut calls it from a task.
func (r *checkedReplicas) Hold(done func([]replica.Head)) {
	if r.n.tasks.running != nil {
		r.n.w.backups.faults.beforeHold(r.n)
	}
	r.holds++
	hold := r.holds
	r.Replicas.Hold(func(heads []replica.Head) {
		if r.holds == hold {
			r.held = heads
		}
		done(heads)
	})
}

// Release implements backup.Replicas.
func (r *checkedReplicas) Release() {
	r.holds, r.held = r.holds+1, nil
	r.Replicas.Release()
}

// Mark implements backup.Replicas.
func (r *checkedReplicas) Mark(heads []replica.Head, done func()) {
	if r.n.process != r.process || r.n.tasks.killed { // A deferred call of a task that is being unwound.
		return
	}
	for _, p := range r.pinned {
		r.checkPinned(p)
	}
	r.marks, r.marked, r.pinned, r.inQuestion = r.marks+1, len(heads) > 0, nil, map[vsr.GroupID]bool{}
	for _, s := range r.n.w.statuses(r.n) {
		r.inQuestion[s.Group], r.installs[s.Group] = !s.Verdict.Sound(), s.Transferring
	}
	r.Replicas.Mark(heads, done)
}

// Marked implements backup.Replicas.
func (r *checkedReplicas) Marked(groups []uint64, done func([]*partition.Export, []bool)) {
	marks := r.marks
	r.pinned = nil
	r.Replicas.Marked(groups, func(states []*partition.Export, pending []bool) {
		for i, state := range states {
			switch group := vsr.GroupID(groups[i]); {
			case state == nil || r.marks != marks:
			case r.inQuestion[group]:
				r.n.w.fail("cut", "%v gives a backup its state of group %d, which is in question", r.n, group)
			default:
				r.pinned = append(r.pinned, pinnedState{group, state})
				if leader, _ := r.n.engine.MetadataLeader(); leader != r.n.id && r.n.w.plan.isSpread() {
					r.n.w.cover.RemoteCuts++
				}
			}
		}
		r.n.w.backups.faults.withhold(groups, states, pending)
		done(states, pending)
	})
}

// checkPinned checks that the oldest file of a state has lasted until the end of its cut.
func (r *checkedReplicas) checkPinned(p pinnedState) {
	w := r.n.w
	if len(p.Segments) == 0 || p.Segments[0].Upload.Exists() || r.installs[p.group] {
		return
	}
	s, g := p.Segments[0], w.model.group(p.group)
	switch {
	case !w.model.exists(p.group) || g.generation() != p.Generation:
		w.cover.CutsPurged++
	case g.lowAt(g.head()) > s.Last || g.compaction.editionAt(g.head(), p.Generation, s.Last) != s.Edition:
		w.cover.CutsTruncated++
	default:
		return
	}
	err := p.Read(0, 0, s.Base, s.Size, func(batch.Batch) error { return nil })
	if errors.Is(err, partition.ErrStale) || err != nil && !w.excused(excuseFailedIO, r.n.faulted || w.atlas.mayBeCorrupt(r.n) || w.plan.faults[faultTail]) {
		w.fail("cut", "%v has not kept the segment at offset %d of group %d for its backup: %v", r.n, s.Base, p.group, err)
	}
}
