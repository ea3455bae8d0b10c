package sim

import (
	"fmt"
	"slices"

	"galgo/internal/replica"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// groupInProcess identifies the replica of a group in one process of one node.
type groupInProcess struct {
	node    membership.NodeID
	process int
	group   vsr.GroupID
}

// hashesHeard records from which nodes a replica has received state hashes: bit i for node i.
// original has only the senders whose own state is not an unconfirmed copy.
type hashesHeard struct {
	all, original membership.NodeSet
	copied        bool // The replica has installed a peer's checkpoint.
}

func (s *memoryFaults) receives(n *node, m *membership.Frame) {
	if m.Kind != vsr.MessageHash || m.Learner {
		return
	}
	key := groupInProcess{n.id, n.process, m.Group}
	h := s.heard[key]
	h.all = h.all.With(m.From())
	if replica.Verdict(m.Length)&replica.Unconfirmed == 0 {
		h.original = h.original.With(m.From())
	}
	s.heard[key] = h
}

// noted checks that no batch changes in memory unless a bit is flipped. The node would repair one that it has used after its
// release, and so hide that bug.
func (s *memoryFaults) noted(n *node, args []any) {
	inMemory := func(arg any) bool {
		file, _ := arg.(string)
		return file == data.BatchesInMemory
	}
	if !s.w.plan.faults[faultTail] && slices.ContainsFunc(args, inMemory) {
		s.w.fail("alarm", "%v finds a corrupt batch in memory, but no bit was flipped: %v", n, args)
	}
}

// confirmable reports whether a replica has received enough hashes to treat its copied state as
// confirmed.
func (s *memoryFaults) confirmable(n *node, group vsr.GroupID, members membership.List) bool {
	h, others := s.heard[groupInProcess{n.id, n.process, group}], members.Set().Without(n.id)
	return !h.copied || others.Minus(h.all).Empty() || h.original.Intersect(others).Len() > members.Len()/2
}

// started checks that a state which was marked as suspect on disk (see replica.Verdict) is still
// suspect after a restart.
func (s *memoryFaults) started(n *node, is *replica.Status) {
	g := s.group(is.Group)
	if g == nil {
		return
	}
	s.copied(n, g)
	if found, err := replica.ReadVerdict(n.disk.Clone(), g.id); err == nil && !found.Sound() && is.Verdict.Sound() {
		s.w.fail("spoiled", "%v starts with a sound state of group %d, but its disk marks that state as suspect (verdict %b)", n, g.id, found)
	}
}

// changed checks a new status of a group.
func (s *memoryFaults) changed(n *node, was, is *replica.Status) {
	g, news := s.group(is.Group), is.Verdict&^was.Verdict
	switch {
	case is.Readable && !is.Verdict.Sound():
		s.w.fail("spoiled", "%v serves reads of group %d from a suspect state (verdict %b)", n, is.Group, is.Verdict)
	case was.Verdict&^is.Verdict&replica.Unconfirmed != 0 && !s.confirmable(n, is.Group, is.Members) && !s.confirmable(n, is.Group, was.Members):
		s.w.fail("spoiled", "%v treats its copy of group %d as confirmed, but has hashes of too few peers", n, is.Group)
	case g == nil && news&(replica.Disputed|replica.Outvoted) != 0:
		s.w.fail("alarm", "%v raises a false alarm (verdict %b) in group %d, in which no state was ever corrupt", n, is.Verdict, is.Group)
	case g == nil:
	case news&replica.Outvoted != 0 && !g.lost && n.corruptionMark(g.id) == 0:
		s.w.fail("alarm", "%v has the correct state of group %d, but is outvoted", n, g.id)
	default:
		g.unconfirmed = g.unconfirmed || is.UnconfirmedOffers > was.UnconfirmedOffers && n.corruptionMark(g.id) != 0
		s.copied(n, g)
	}
	if news&replica.Outvoted != 0 {
		s.w.cover.Outvoted++
	}
}

// copied checks that a replica copies the corrupt state of a peer only if no majority was available
// to compare with.
func (s *memoryFaults) copied(n *node, g *corruptGroup) {
	mark := n.corruptionMark(g.id)
	if mark == 0 || g.lost || g.holders[mark].Has(n.id) {
		return
	}
	if !g.unconfirmed {
		s.w.fail("spoiled", "%v has copied a corrupt state of group %d, although a majority was available for a comparison", n, g.id)
	}
	g.holders[mark] = g.holders[mark].With(n.id)
	g.lost = g.holders[mark] == s.w.membershipOf(g.id).Set()
}

// installed checks that a replica that has installed a peer's checkpoint has recorded on disk that
// its state is unconfirmed.
func (s *memoryFaults) installed(n *node, group vsr.GroupID) {
	key := groupInProcess{n.id, n.process, group}
	h := s.heard[key]
	h.copied = true
	s.heard[key] = h
	if s.group(group) == nil {
		return
	}
	if found, err := replica.ReadVerdict(n.disk.Clone(), group); err == nil && found&replica.Unconfirmed == 0 {
		s.w.fail("spoiled", "%v has installed a checkpoint of group %d, but its disk does not mark the state as unconfirmed (verdict %b)", n, group, found)
	}
}

// waitsFor describes a state that is not repaired yet, or returns "". All nodes must be up.
func (s *memoryFaults) waitsFor() string {
	for _, g := range s.groups {
		members := s.w.membersOf(g.id)
		for _, n := range members {
			is, ok := n.status(g.id)
			mark := n.corruptionMark(g.id)
			if ok && (!is.Verdict.Sound() || is.Transferring || mark != members[0].corruptionMark(g.id) || mark != 0 && !g.lost) {
				return fmt.Sprintf("%v has the mark %d and the verdict %b in group %d", n, mark, is.Verdict, g.id)
			}
		}
	}
	return ""
}

// operate plays the operator after all faults have ended: in a group without a majority of equal
// states, it marks one replica as trusted. All other groups must repair themselves.
func (s *memoryFaults) operate() {
	s.w.after(3*second, func() {
		for _, g := range s.groups {
			n := s.toTrust(g)
			if n != nil && g.stuck {
				s.trust(n, g)
			}
			g.stuck = n != nil
		}
		s.operate()
	})
}

// toTrust returns the node with the best state of a group that cannot repair itself, or nil.
func (s *memoryFaults) toTrust(g *corruptGroup) (best *node) {
	members, votes, furthest := s.w.membersOf(g.id), 0, vsr.Op(0)
	all := len(members)
	var learner, copied *node
	members = slices.DeleteFunc(members, func(n *node) bool { return n.admission.pending }) // That needs the metadata.
	for _, n := range members {
		if n.engine == nil || !s.w.faultsEnded {
			return nil
		}
		furthest = max(furthest, n.commitMin(g.id))
	}
	for _, n := range members {
		is, ok := n.status(g.id)
		right := n.corruptionMark(g.id) == 0
		switch {
		case is.Verdict&replica.Trusted != 0:
			return nil
		case !ok || is.CommitMin < furthest || is.Verdict&replica.Corrupt != 0:
			continue
		case !s.w.membershipOf(g.id).Has(vsr.Member{Node: uint8(n.id), ID: is.MemberID}): // The member was on its former disk.
			if is.Verdict&replica.Disputed != 0 {
				learner = n
			}
			continue
		case right && is.Verdict&replica.Unconfirmed == 0:
			votes++
		case !right && is.Verdict == replica.Unconfirmed:
			copied = n
		}
		if !is.Verdict.Sound() && (best == nil || right) {
			best = n
		}
	}
	if votes > all/2 {
		return nil
	}
	switch {
	case best != nil:
		return best
	case learner != nil && copied != nil && learner.corruptionMark(g.id) == 0 && s.differsAlone(learner, copied, g):
		return copied // A learner's vote does not count, even if it is right.
	}
	return learner // Trust ends only its own dispute, so members come first.
}

// differsAlone reports whether all nodes of a group but the learner have the mark of one member.
func (s *memoryFaults) differsAlone(learner, member *node, g *corruptGroup) bool {
	return !slices.ContainsFunc(s.w.membersOf(g.id), func(n *node) bool {
		return n != learner && !n.admission.pending && n.corruptionMark(g.id) != member.corruptionMark(g.id)
	})
}

func (s *memoryFaults) trust(n *node, g *corruptGroup) {
	is, _ := n.status(g.id)
	if n.corruptionMark(g.id) != 0 && !s.w.membershipOf(g.id).Has(vsr.Member{Node: uint8(n.id), ID: is.MemberID}) {
		s.w.logf("the operator restarts %v, which is no member of group %d yet, and has a wrong state", n, g.id)
		n.crash(endKill)
		n.start()
		return
	}
	wrong := n.corruptionMark(g.id) != 0
	n.crash(endKill)
	err := replica.Trust(n.disk, g.id) // This fails if the verdict is not on disk yet. operate then retries.
	g.lost = g.lost || wrong && err == nil
	s.w.logf("the operator trusts %v in group %d: %v", n, g.id, err)
	n.start()
}
