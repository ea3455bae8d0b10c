package sim

import (
	"errors"
	"path"

	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// checks verifies invariants by comparing what each node reports and sends with its earlier
// behavior. The slices are indexed by node.
type checks struct {
	w *world
	// seen is the last status of each group in the current process.
	seen []map[vsr.GroupID]*replica.Status
	// shown is the highest view and log_view that the node has sent to peers in any process. It
	// must never restart with lower ones.
	shown []map[vsr.GroupID]vsr.State
	// durable is the state that was last read from the node's disk.
	durable []map[vsr.GroupID]vsr.State
	// acked is the last op of each group that the node has acknowledged, with its view.
	acked []map[vsr.GroupID]acknowledged

	// members is the member id of the last replica that the node's disk has had of each group.
	members []map[vsr.GroupID]uint64

	contacts *contacts
	statuses []replica.Status // Scratch space for turned.
}

func newChecks(w *world) *checks {
	k := &checks{w: w, contacts: newContacts(w)}
	for range w.plan.replicas {
		k.seen = append(k.seen, map[vsr.GroupID]*replica.Status{})
		k.shown = append(k.shown, map[vsr.GroupID]vsr.State{})
		k.durable = append(k.durable, map[vsr.GroupID]vsr.State{})
		k.acked = append(k.acked, map[vsr.GroupID]acknowledged{})
		k.members = append(k.members, map[vsr.GroupID]uint64{})
	}
	return k
}

// acknowledged is an op that a replica has acknowledged to a primary.
type acknowledged struct {
	term vsr.Term
	op   vsr.Op
}

// anything reports whether the cluster has committed any op yet.
func (k *checks) anything() bool { return k.w.model.group(vsr.MetadataGroup).head() > 0 }

// started checks the state that a node has recovered.
func (k *checks) started(n *node) {
	for i := range n.loops {
		for _, s := range n.engine.Statuses(i) {
			k.identifies(n, &s)
			k.remembers(n, s)
			k.keeps(n, s)
			k.holeHasACause(n, s)
			k.w.memoryFaults.started(n, &s)
			if applied := n.applied[s.Group]; applied != 0 && applied != s.CommitMin {
				k.w.fail("order", "node %d restarts with op %d of group %d applied, but commit_min %d", n.id, applied, s.Group, s.CommitMin)
			}
			n.applied[s.Group] = s.CommitMin
			k.singleNodeIsDurable(n, s)
		}
	}
	k.compareState(n)
}

// recoveredState returns the view state that a restarted replica stands for. A backup has no record of the first view, which
// follows from the members of epoch 0. Once the metadata has replaced those, it restarts as a learner in view 0. That breaks no
// promise, because it cannot vote or acknowledge before it enters a later epoch (G4), which replaces its view (G2).
func (k *checks) recoveredState(s *replica.Status) vsr.State {
	state := s.State
	if s.Status == vsr.StatusLearner && s.Members.Len() == 0 && s.MemberID == 0 && state.Term() == 0 {
		first := k.w.firstView(s.Group)
		state.View, state.LogView = first, first
	}
	return state
}

// remembers checks that a node does not restart behind a view that it has sent.
func (k *checks) remembers(n *node, s replica.Status) {
	if was := k.shown[n.id][s.Group]; k.recoveredState(&s).Before(was) {
		k.w.fail("amnesia", "node %d restarts with view %d, log_view %d of group %d, but before the restart it sent view %d, log_view %d",
			n.id, s.State.View, s.State.LogView, s.Group, was.View, was.LogView)
	}
}

// keeps checks that a node that restarts in the same view still has the ops that it acknowledged.
// Within a view, a replica's log only grows.
func (k *checks) keeps(n *node, s replica.Status) {
	if was := k.acked[n.id][s.Group]; s.State.Term() == was.term && s.Head < was.op && !k.w.excused(excuseShortLog, n.corrupt) {
		k.w.fail("held", "node %d restarts with op %d of group %d in view %d, but had acknowledged op %d in that view", n.id, s.Head, s.Group, s.State.View, was.op)
	}
}

// dropped releases a node from its acknowledgements of the ops that a later view has dropped. The
// truncation reaches the log before the record of that view, so a crash can leave the node in the old
// view without them. That is safe, because a view drops only ops that can never be committed.
func (k *checks) dropped(n *node, s *replica.Status) {
	if was, ok := k.acked[n.id][s.Group]; ok && s.State.Term() > was.term {
		k.acked[n.id][s.Group] = acknowledged{was.term, min(was.op, s.Head)}
	}
}

// singleNodeIsDurable checks that a single node recovers every op that was ever applied, since its
// disk alone is the quorum.
func (k *checks) singleNodeIsDurable(n *node, s replica.Status) {
	if k.w.plan.replicas > 1 {
		return
	}
	g := k.w.model.group(s.Group)
	if k.w.excused(excuseVolatile, s.CommitMin < g.head() && g.volatile && n.lossy) {
		k.w.model.forgetLost(g, s.CommitMin)
	}
	if head := g.head(); s.CommitMin < head && !k.w.excused(excuseShortLog, n.corrupt) {
		k.w.fail("durability", "node %d restarts with op %d of group %d, but op %d was applied before the restart", n.id, s.CommitMin, s.Group, head)
	}
}

// turned checks the groups of an event loop after each of its iterations.
func (k *checks) turned(n *node, loop int) {
	seen := k.seen[n.id]
	k.statuses = n.engine.AppendStatuses(k.statuses[:0], loop)
	for i := range k.statuses {
		s := &k.statuses[i]
		if was := seen[s.Group]; was != nil && *was == *s { // An idle group can still become stale.
			k.mayServe(n, s)
		} else {
			k.statusChanged(n, loop, s)
		}
		if s.State.Doubt != 0 {
			n.doubting[s.Group] = true
		}
	}
	k.heal(n)
	k.holesFilled(n)
}

// mayServe checks that a replica leads or serves reads only if it may.
func (k *checks) mayServe(n *node, s *replica.Status) {
	k.notStaleAfterPause(n, s)
	k.holeIsNotHeld(n, s)
	k.contacts.turned(n, s)
}

// lastSeen returns the status of a group after the last turn of its loop, or an empty one.
func (k *checks) lastSeen(n *node, group vsr.GroupID) replica.Status {
	if s := k.seen[n.id][group]; s != nil {
		return *s
	}
	return replica.Status{}
}

// statusChanged checks the first status of a group in a process, or one that differs from the last.
func (k *checks) statusChanged(n *node, loop int, s *replica.Status) {
	k.identifies(n, s)
	last, ok := k.seen[n.id][s.Group]
	if !ok {
		last = new(replica.Status)
		k.seen[n.id][s.Group] = last
	}
	was := *last
	*last = *s
	if !ok && !k.w.growth.mayHaveMoved() && !n.isMember(s.Group) {
		k.w.fail("remote", "%v has a replica of group %d, but is no member", n, s.Group)
	}
	if !ok {
		n.silences[s.Group] = silence{since: n.loops[loop].ticks}
		n.applied[s.Group] = s.CommitMin // If the metadata log is corrupt, a group may be recovered only after the start.
		k.keeps(n, *s)
	}
	if s.State.Epoch > was.State.Epoch {
		n.endSilence(s.Group)
		if ok {
			k.enters(n, s)
		}
	}
	k.mayServe(n, s)
	if !ok {
		return
	}
	if s.State.Before(was.State) || s.CommitMin < was.CommitMin || s.CommitMax < was.CommitMax && s.State.Term() == was.State.Term() {
		k.w.fail("monotone", "node %d: the status of group %d moves backwards to %s from %s", n.id, s.Group, statusString(*s), statusString(was))
	}
	k.w.memoryFaults.changed(n, &was, s)
	if k.w.backups != nil {
		k.w.backups.cuts.changed(n, s)
	}
	n.holesCut(&was, s)
	if s.State.View > was.State.View {
		k.w.cover.ViewChanges++
	}
	if s.Head < was.Head {
		k.w.cover.Cuts++
		k.dropped(n, s)
		k.w.nemesis.delayTruncation(n.loops[loop])
	}
	k.w.cover.Truncations += s.Nacked - was.Nacked
	if s.CommitMin > n.applied[s.Group] { // The replica skipped ops, so it has installed a checkpoint.
		k.w.cover.Transfers++
		k.w.memoryFaults.installed(n, s.Group)
		k.w.transfers.installed(n, s.Group)
		n.applied[s.Group] = s.CommitMin
	}
	if s.CommitMin != was.CommitMin && loop == 0 {
		k.compareState(n)
	}
}

// compareState compares the metadata of a node with the model at the same op.
func (k *checks) compareState(n *node) {
	v := n.engine.View()
	op := v.Op()
	if op == 0 || op > uint64(len(k.w.model.results)) || n.corruptionMark(vsr.MetadataGroup) != 0 {
		return
	}
	k.w.cover.StatesCompared++
	if got, want := hashOf(v), k.w.model.results[op-1].hash; got != want {
		k.w.fail("state", "the metadata of node %d at op %d hashes to %x, the model's to %x", n.id, op, got, want)
	}
}

// heal marks a node with a replaced disk as recovered once it has caught up and a power loss would
// not undo its progress.
func (k *checks) heal(n *node) {
	if !n.replaced || n.missing() != "" || k.doubtful(n) {
		return
	}
	n.replaced, n.goals = false, nil
	k.w.cover.Healed++
	k.w.logf("n%d has recovered", n.id)
}

// doubtful reports whether, after a power loss now, the node would again be in doubt about which
// ops it has acknowledged.
func (k *checks) doubtful(n *node) bool {
	image := n.disk.Durable()
	for i := range n.loops {
		for _, s := range n.engine.Statuses(i) {
			if k.doubtfulOf(n, image, s.Group) {
				return true
			}
		}
	}
	return false
}

// doubtfulOf reports whether a disk image has a group in doubt (see vsr.State.Doubt). Without a
// state record the group has its initial state, which may be in doubt.
func (k *checks) doubtfulOf(n *node, image *memdisk.Disk, group vsr.GroupID) bool {
	s, err := stateRecord(image, logDirOf(group, n.shards), group)
	if errors.Is(err, errNoState) {
		return n.doubting[group]
	}
	return err != nil || s.Doubt != 0
}

// sends checks a message that a node sends. The view and log_view in it must be durable: they must
// be on the sender's disk after a power loss at this moment.
func (k *checks) sends(n *node, m *membership.Frame) {
	k.contacts.sends(n, m)
	k.sendsInEpoch(n, m)
	if m.Kind < vsr.MessageSuspect || m.Kind > vsr.MessagePresentView {
		return
	}
	if m.Kind == vsr.MessageDoViewChange && !m.Unknown {
		if s, _ := n.status(m.Group); s.Transferring && k.lastSeen(n, m.Group).Transferring { // Ignore a transfer that began in this turn, after the vote.
			k.w.fail("vote", "node %d is installing a checkpoint, but its vote does not mark its log as unknown: %s", n.id, describe(m))
		}
	}
	k.nacksNothingHeld(n, m)
	if m.Kind == vsr.MessagePrepareOk {
		k.acknowledges(n, m)
	}
	if m.Kind == vsr.MessageStartView && m.Term() != vsr.TermOf(0, k.w.firstView(m.Group)) { // The first view begins without a start_view.
		k.w.model.group(m.Group).begins(m.Term())
	}
	k.isDurable(n, m)
}

// isDurable checks that a power loss would not take the sender of a message back behind it.
func (k *checks) isDurable(n *node, m *membership.Frame) {
	sent := vsr.State{Epoch: m.Epoch, View: m.View, LogView: m.LogView}
	if k.shown[n.id][m.Group].Before(sent) {
		k.shown[n.id][m.Group] = sent
	}
	if !k.durable[n.id][m.Group].Before(sent) {
		return
	}
	k.w.cover.GateReads++
	others := path.Dir(layout.MetadataLog) // The image needs only the log of the group.
	if m.Group == vsr.MetadataGroup {
		others = layout.Shards
	}
	image := n.disk.Durable(layout.Groups, others)
	d, err := n.durableState(image, m.Group)
	if err != nil {
		k.w.fail("gate", "node %d sends %s, but a power loss now would leave no state record of the group: %v", n.id, describe(m), err)
		return
	}
	k.durable[n.id][m.Group] = d
	if d.Before(sent) {
		k.w.fail("gate", "node %d sends %s, but a power loss now would take the node back to epoch %d, view %d, log_view %d", n.id, describe(m), d.Epoch, d.View, d.LogView)
	}
}

func (k *checks) acknowledges(n *node, m *membership.Frame) {
	was, is := k.acked[n.id][m.Group], acknowledged{m.Term(), m.Op}
	if is.term == was.term {
		is.op = max(is.op, was.op)
	}
	k.acked[n.id][m.Group] = is
}

func (k *checks) ended(n *node) {
	clear(k.seen[n.id])
	clear(n.hears)
	clear(n.silences)
}

// replaced forgets the history of a node whose disk was replaced by an empty one.
func (k *checks) replaced(n *node) {
	clear(k.shown[n.id])
	clear(k.durable[n.id])
	clear(k.acked[n.id])
	clear(k.members[n.id])
}

// torn counts, for the coverage, the torn tails and direct writes that recovery is about to find.
func (k *checks) torn(n *node) {
	for _, dir := range logDirs(n.shards) {
		_ = wal.Inspect(n.disk, dir, nil, func(i wal.Item) error {
			if i.Torn {
				k.w.cover.TornTails++
			}
			switch i.Kind {
			case wal.KindDirect:
				k.w.cover.Placed++
			case wal.KindDirectSynced:
				k.w.cover.Vouches++
			}
			return nil
		})
	}
}
