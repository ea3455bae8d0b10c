package sim

import (
	"fmt"
	"math/bits"

	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// groupInProcess is a group in one life of one node.
type groupInProcess struct {
	node    uint8
	process int
	group   vsr.GroupID
}

// hashesHeard says whose hashes have arrived there: bit i for node i.
type hashesHeard struct {
	all, original uint32
	copied        bool // it has taken a checkpoint
}

func (s *memoryFaults) receives(n *node, m *vsr.Message) {
	if m.Kind != vsr.MessageHash {
		return
	}
	key := groupInProcess{n.id, n.process, m.Group}
	h := s.heard[key]
	if h.all |= 1 << m.From; replica.Verdict(m.Length)&replica.Unconfirmed == 0 {
		h.original |= 1 << m.From
	}
	s.heard[key] = h
}

// confirmable reports whether a node has heard enough others to count its copy as a witness.
func (s *memoryFaults) confirmable(n *node, group vsr.GroupID) bool {
	h, nodes := s.heard[groupInProcess{n.id, n.process, group}], len(s.w.nodes)
	return !h.copied || bits.OnesCount32(h.all) == nodes-1 || bits.OnesCount32(h.original) > nodes/2
}

// started checks that a restart ends no doubt about a state.
func (s *memoryFaults) started(n *node, is *replica.Status) {
	g := s.group(is.Group)
	if g == nil {
		return
	}
	s.copied(n, g)
	if found, err := replica.ReadVerdict(n.disk.Clone(), g.id); err == nil && !found.Sound() && is.Verdict.Sound() {
		s.w.fail("spoiled", "%v starts as sound in group %d; its disk has the standing %b", n, g.id, found)
	}
}

// changed checks a new status of a group.
func (s *memoryFaults) changed(n *node, was, is *replica.Status) {
	g, news := s.group(is.Group), is.Verdict&^was.Verdict
	switch {
	case is.Readable && !is.Verdict.Sound():
		s.w.fail("spoiled", "%v serves group %d with the standing %b", n, is.Group, is.Verdict)
	case was.Verdict&^is.Verdict&replica.Unconfirmed != 0 && !s.confirmable(n, is.Group):
		s.w.fail("spoiled", "%v takes its copy of group %d for confirmed, and has heard too few others", n, is.Group)
	case g == nil && news&(replica.Disputed|replica.Outvoted) != 0:
		s.w.fail("alarm", "%v has the standing %b in group %d, of which no state was ever wrong", n, is.Verdict, is.Group)
	case g == nil:
	case news&replica.Outvoted != 0 && !g.lost && n.corruptionMark(g.id) == 0:
		s.w.fail("alarm", "%v has the right state of group %d, and is outvoted", n, g.id)
	default:
		g.unconfirmed = g.unconfirmed || is.UnconfirmedOffers > was.UnconfirmedOffers && n.corruptionMark(g.id) != 0
		s.copied(n, g)
	}
	if news&replica.Outvoted != 0 {
		s.w.cover.Outvoted++
	}
}

// copied checks a node that may have got the wrong state of another one.
func (s *memoryFaults) copied(n *node, g *corruptGroup) {
	mark := n.corruptionMark(g.id)
	if mark == 0 || g.lost || g.holders[mark]>>n.id&1 != 0 {
		return
	}
	if !g.unconfirmed {
		s.w.fail("spoiled", "%v has copied a wrong state of group %d, and nobody lacked a majority to compare it with", n, g.id)
	}
	g.holders[mark] |= 1 << n.id
	g.lost = g.holders[mark] == 1<<len(s.w.nodes)-1
}

// installed checks that a node which has taken a checkpoint has written down that it is a copy.
func (s *memoryFaults) installed(n *node, group vsr.GroupID) {
	key := groupInProcess{n.id, n.process, group}
	h := s.heard[key]
	h.copied = true
	s.heard[key] = h
	if s.group(group) == nil {
		return
	}
	if found, err := replica.ReadVerdict(n.disk.Clone(), group); err == nil && found&replica.Unconfirmed == 0 {
		s.w.fail("spoiled", "%v has taken a checkpoint of group %d; its disk has the standing %b", n, group, found)
	}
}

// waitsFor says which state is not mended yet; "" if all are. All nodes are up.
func (s *memoryFaults) waitsFor() string {
	for _, g := range s.groups {
		for _, n := range s.w.nodes {
			is, ok := n.status(g.id)
			mark := n.corruptionMark(g.id)
			if ok && (!is.Verdict.Sound() || is.Transferring || mark != s.w.nodes[0].corruptionMark(g.id) || mark != 0 && !g.lost) {
				return fmt.Sprintf("%v has the mark %d and the standing %b in group %d", n, mark, is.Verdict, g.id)
			}
		}
	}
	return ""
}

// operate does what an operator does, when all faults have ended, about groups that have no
// majority. All other groups have to mend themselves.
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

// toTrust returns the node with the best state of a group that cannot mend itself; else nil.
func (s *memoryFaults) toTrust(g *corruptGroup) (best *node) {
	votes, furthest := 0, vsr.Op(0)
	for _, n := range s.w.nodes {
		if n.engine == nil || !s.w.faultsEnded {
			return nil
		}
		furthest = max(furthest, n.commitMin(g.id))
	}
	for _, n := range s.w.nodes {
		is, ok := n.status(g.id)
		right := n.corruptionMark(g.id) == 0
		switch {
		case is.Verdict&replica.Trusted != 0:
			return nil
		case !ok || is.CommitMin < furthest || is.Verdict&replica.Corrupt != 0:
			continue
		case right && is.Verdict&replica.Unconfirmed == 0:
			votes++
		}
		if !is.Verdict.Sound() && (best == nil || right) {
			best = n
		}
	}
	if votes > len(s.w.nodes)/2 {
		return nil
	}
	return best
}

func (s *memoryFaults) trust(n *node, g *corruptGroup) {
	g.lost = g.lost || n.corruptionMark(g.id) != 0
	n.crash(endKill)
	err := replica.Trust(n.disk, g.id) // it is refused if the mark was not written yet: the next look tries again
	s.w.logf("the operator trusts %v in group %d: %v", n, g.id, err)
	n.start()
}
