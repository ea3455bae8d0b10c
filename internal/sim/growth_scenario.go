package sim

import (
	"math/rand/v2"
	"slices"

	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// moveStage is a moment of a reassignment.
type moveStage uint8

const (
	moveRequested moveStage = 1 << iota
	moveProposed            // The first prepare of the reconfiguration leaves its primary.
	moveCommitted
	moveRecorded
)

// move is a reassignment that has reached a stage.
type move struct {
	group    vsr.GroupID
	from, to membership.NodeSet
	primary  *node // that has proposed or first applied the reconfiguration; nil at the other stages
	op       vsr.Op
}

// moveScenario is a sequence of faults around a reassignment that is known to be dangerous.
type moveScenario struct {
	name   string
	stages moveStage // at which it can begin
	play   func(*moveFaults, move) (suitable bool)
}

func moveScenarios() []moveScenario {
	return []moveScenario{
		{"inherited", moveProposed, func(f *moveFaults, m move) bool { return f.primaryDies(m, m.from) }},
		{"left behind", moveProposed, func(f *moveFaults, m move) bool { return f.primaryDies(m, m.from.Minus(m.to)) }},
		{"cancelled late", moveProposed | moveCommitted, (*moveFaults).cancel},
		{"disk lost", moveCommitted, (*moveFaults).loseDisk},
		{"uncommitted", moveCommitted, (*moveFaults).restartWithUncommittedOps},
		{"op corrupt", moveCommitted, (*moveFaults).corruptReconfiguration},
		{"paused", moveProposed | moveCommitted, (*moveFaults).pauseForEpochs},
		{"returned", moveRequested | moveCommitted, (*moveFaults).removeAndReturn},
		{"topic changed", moveRequested | moveProposed | moveCommitted | moveRecorded, (*moveFaults).changeTopic},
	}
}

// moveFaults implements faultFork in a cluster that changes its members. It plays one scenario at a time, beside all
// other faults.
type moveFaults struct {
	w        *world
	rng      *rand.Rand
	until    int64                        // the end of the current scenario
	drop     func(*membership.Frame) bool // selects the frames that it loses
	proposed map[vsr.GroupID]vsr.Identity // the last reconfiguration that was seen; only looked up
}

// drops reports whether a frame is lost.
func (f *moveFaults) drops(m *membership.Frame) bool {
	if m.Kind == vsr.MessagePrepare && m.Prepare.Operation == vsr.OperationReconfigure && f.proposed[m.Group] != m.Prepare.Identity {
		f.proposed[m.Group] = m.Prepare.Identity
		if a, ok := f.w.growth.view().Assignment(uint64(m.Group)); ok {
			f.reached(moveProposed, a, f.w.nodes[m.From()], m.Prepare.Op)
		}
	}
	return f.drop != nil && f.playing() && f.drop(m)
}

func (f *moveFaults) playing() bool { return f.w.now < f.until && !f.w.faultsEnded }

// reached may begin a scenario. It is called in the middle of a node's turn, so the faults must be events of their own.
func (f *moveFaults) reached(stage moveStage, a topology.Assignment, primary *node, op vsr.Op) {
	w := f.w
	if !w.plan.grows || !w.plan.faults[faultFork] || w.faultsEnded || f.playing() || primary == nil && !oneIn(f.rng, 10) || oneIn(f.rng, 2) {
		return
	}
	s := pick(f.rng, slices.DeleteFunc(moveScenarios(), func(s moveScenario) bool { return s.stages&stage == 0 })...)
	f.until, f.drop = w.now+between(f.rng, 1, 4)*w.plan.electionTimeout(), nil
	if !s.play(f, move{vsr.GroupID(a.Group), a.Recorded.Set(), a.Wanted.Set(), primary, op}) {
		f.until = 0
		return
	}
	w.logf("scenario %q at the move of group %d, until %s", s.name, a.Group, seconds(f.until))
	count(&w.cover.MoveScenarios, s.name)
}

// soon runs a fault within a delay, unless the faults have ended by then.
func (f *moveFaults) soon(within int64, do func()) {
	f.w.after(between(f.rng, 0, within), func() {
		if !f.w.faultsEnded {
			do()
		}
	})
}

// any returns one of some nodes, or nil.
func (f *moveFaults) any(of membership.NodeSet) *node {
	if of.Empty() {
		return nil
	}
	return f.w.nodes[pick(f.rng, slices.Collect(of.Nodes())...)]
}

func (f *moveFaults) crash(n *node, how ending) {
	if n.engine != nil {
		n.crash(how)
		f.w.nemesis.revive(n)
	}
}

// isolates returns a function that selects the frames of a group to and from some nodes.
func isolates(group vsr.GroupID, nodes membership.NodeSet) func(*membership.Frame) bool {
	return func(m *membership.Frame) bool { return m.Group == group && nodes.Has(m.From()) != nodes.Has(m.To()) }
}

// primaryDies lets the reconfiguration reach only one of some members. The next view inherits it, or drops it.
func (f *moveFaults) primaryDies(m move, receivers membership.NodeSet) bool {
	receiver := f.any(receivers.Without(m.primary.id))
	if receiver == nil {
		return false
	}
	f.drop = func(frame *membership.Frame) bool {
		return frame.Group == m.group && (frame.From() == m.primary.id && frame.To() != receiver.id || frame.To() == m.primary.id)
	}
	f.soon(20*millisecond, func() { f.crash(m.primary, f.w.nemesis.ending()) })
	return true
}

func (f *moveFaults) cancel(m move) bool {
	a, _ := f.w.growth.view().Assignment(uint64(m.group))
	if a.Cancelled {
		return false
	}
	f.soon(0, func() { f.w.growth.reassign(topology.ReassignCancel, []topology.ReassignEntry{a.Entry()}) })
	return true
}

// loseDisk keeps the other old members in the old epoch, and then takes the disk of one that has gone on in the new one.
func (f *moveFaults) loseDisk(m move) bool {
	n := m.primary
	if !m.to.Has(n.id) || !f.w.mayLose(n) {
		return false
	}
	f.drop = isolates(m.group, m.from.Without(n.id))
	f.soon(f.w.plan.electionTimeout(), func() { f.w.nemesis.replaceDisk(n) })
	return true
}

// restartWithUncommittedOps lets the primary append ops that nobody else gets, and cuts its power. Its checkpoint may
// still say that it is the only member.
func (f *moveFaults) restartWithUncommittedOps(m move) bool {
	if !m.to.Has(m.primary.id) || m.to.Len() == 1 {
		return false
	}
	f.drop = func(frame *membership.Frame) bool {
		return frame.Group == m.group && frame.From() == m.primary.id && frame.Kind == vsr.MessagePrepare && frame.Prepare.Op > m.op
	}
	f.soon(f.w.plan.electionTimeout(), func() { f.crash(m.primary, endPower) })
	return true
}

// corruptReconfiguration corrupts the op on a node that has entered the epoch, and must still know whom to ask.
func (f *moveFaults) corruptReconfiguration(m move) bool {
	w, n := f.w, f.any(m.to)
	if n == nil || !w.mayCorrupt() || !w.healthy() {
		return false
	}
	f.soon(200*millisecond, func() {
		if n.applied[m.group] < m.op || !w.healthy() || !w.nemesis.stopForHoles(n) {
			return
		}
		durable := n.disk.Durable()
		for _, dir := range logDirs(n.shards) {
			records := durableRecords(n, durable, dir)
			for _, r := range records {
				if e := (extent{r.File, r.At.Offset + r.Head, 1}); r.Group == m.group && r.Op == m.op && r.Body > 0 && w.nemesis.repairable(n, records, e) > 0 {
					w.nemesis.corruptExtent(n, e)
					w.cover.ReconfigurationsCorrupt++
				}
			}
		}
	})
	return true
}

// pauseForEpochs pauses the primary while its group moves on, again and again. It must serve no read when it resumes.
func (f *moveFaults) pauseForEpochs(m move) bool {
	if m.from.Len() == 1 {
		return false
	}
	n := m.primary
	f.soon(0, func() {
		if n.engine != nil && !n.paused {
			f.w.nemesis.pauseNode(n)
		}
	})
	f.w.growth.steer(m.group, func(topology.Assignment) (with, without membership.NodeSet, ok bool) {
		return with, membership.SetOf(n.id), f.playing()
	})
	return true
}

// removeAndReturn stops a member that leaves, and gives its node a new member before that has deleted the former one.
// The node may get both changes in one snapshot, and crashes while it replaces the files.
func (f *moveFaults) removeAndReturn(m move) bool {
	w, n := f.w, f.any(m.from.Minus(m.to))
	if n == nil || m.group == vsr.MetadataGroup || w.plan.spread.keepers.Has(n.id) {
		return false
	}
	if behind := f.any(m.from.Intersect(m.to)); behind != nil && oneIn(f.rng, 2) {
		f.drop = isolates(m.group, membership.SetOf(behind.id))
	}
	w.growth.steer(m.group, func(a topology.Assignment) (with, without membership.NodeSet, ok bool) {
		return membership.SetOf(n.id), without, !a.Recorded.Set().Has(n.id)
	})
	f.soon(0, func() {
		if n.engine == nil {
			return
		}
		n.crash(w.nemesis.ending())
		process := n.process
		w.after(f.until-w.now, func() {
			if n.process != process || n.engine != nil {
				return
			}
			if n.start(); n.engine != nil && !w.faultsEnded && n.tap.crash == nil {
				n.tap.crash, n.plannedEnding = &plannedCrash{ops: ^memdisk.Op(0), part: pick(f.rng, "groups/", "checkpoint", ""), left: 1 + f.rng.IntN(20), rng: f.rng}, endPower
			}
		})
	})
	return true
}

// changeTopic purges or deletes the topic of a partition that moves, while the metadata moves too.
func (f *moveFaults) changeTopic(m move) bool {
	if m.group == vsr.MetadataGroup {
		return false
	}
	w := f.w
	f.soon(0, func() {
		c := pick(f.rng, w.clientSet.clients...)
		c.aim = m.group
		c.change(pick(f.rng, workPurge, workRemove, workSegments))
		c.aim = 0
	})
	w.growth.steer(vsr.MetadataGroup, func(topology.Assignment) (with, without membership.NodeSet, ok bool) {
		return with, without, f.playing()
	})
	return true
}

func moveScenarioNames() (names []string) {
	for _, s := range moveScenarios() {
		names = append(names, s.name)
	}
	return names
}
