package allocator

import (
	"slices"

	"galgo/internal/metadata/topology"
)

// repair reassigns the groups whose members are not as they should be, the most urgent first.
func (r *round) repair() {
	var byCause [CauseZones + 1][]*group
	for i := range r.groups {
		if g := &r.groups[i]; !g.Reassigning() {
			cause := r.causeOf(g)
			byCause[cause] = append(byCause[cause], g)
		}
	}
	for cause := CauseLost; cause <= CauseZones; cause++ {
		for _, g := range byCause[cause] {
			wanted, wait := r.membersFor(g, cause)
			if wait == "" {
				r.request(g, wanted, cause)
				continue
			}
			r.backlog = r.backlog || wait == WaitCopies
			r.WaitingGroups = append(r.WaitingGroups, WaitingGroup{g.Group, cause, wait})
		}
	}
}

func (r *round) isLost(n *node) bool {
	return !n.Up && (n.draining() || n.downFor >= r.Limits.Down && !r.outage)
}

// isPair reports whether a group of two founders keeps both members, because there is no third node.
func (r *round) isPair(g *group) bool { return g.Recorded.Len() == 2 && len(r.staying) == 2 }

func (r *round) causeOf(g *group) Cause {
	var buffer [5]*node
	holders, size := r.appendHolders(buffer[:0], g.Recorded), g.Recorded.Len()
	switch {
	case len(holders) < size || slices.ContainsFunc(holders, r.isLost):
		return CauseLost
	case slices.ContainsFunc(holders, (*node).draining):
		return CauseDraining
	case r.isPair(g):
	case size != g.size && size != roundSize(g.size):
		return CauseCount
	case size == roundSize(size) && slices.ContainsFunc(holders, func(n *node) bool { return inZone(holders, n.Zone) > r.zoneMax[size] }):
		return CauseZones
	}
	return CauseNone
}

// membersFor returns the members that a group should get now, or what it waits for.
func (r *round) membersFor(g *group, cause Cause) (wanted []*node, wait Wait) {
	holders := r.holders(g.Recorded)
	switch {
	case g.Disputed:
		return nil, WaitAgreement
	case !isQuorum(len(filter(holders, isUp)), g.Recorded):
		return nil, WaitQuorum
	case g.isMetadata() && cause == CauseDraining && slices.ContainsFunc(holders, r.hasPartitionsToDrain):
		return nil, WaitPartitions // The operator can undo a drain that cannot finish, and the metadata has lost no voter.
	case r.opIsFull():
		return nil, WaitCopies
	}
	// If the nodes do not suffice, a smaller step may still help. The group never shrinks for that reason.
	size, least := roundSize(g.size), g.Recorded.Len()
	if cause == CauseCount {
		least++
	}
	for {
		wanted, wait = r.membersOfSize(g, holders, size, cause)
		size -= 2
		if wait != WaitNode && wait != WaitRoom || size < least {
			return wanted, wait
		}
	}
}

func (r *round) hasPartitionsToDrain(n *node) bool {
	return n.draining() && r.view.ReplicasOn(n.ID).Recorded > 1
}

func (r *round) membersOfSize(g *group, holders []*node, size int, cause Cause) ([]*node, Wait) {
	keepers := filter(holders, func(n *node) bool { return !n.draining() && !r.isLost(n) })
	kept := r.extend(r.extend(nil, size, filter(keepers, isUp), r.byLevel), size, keepers, r.byLevel)
	hasRoom := func(n *node) bool { return g.isMetadata() || n.fits(g.Bytes, r.Limits.Full) }

	// A replaced disk gets the replicas of the former one. On other nodes they would have to be copied twice.
	// It need not be stable, because the group lacks a copy meanwhile.
	replaced := filter(r.staying, func(n *node) bool {
		_, named := g.Recorded.On(n.ID)
		return named && !slices.Contains(holders, n) && !r.isLost(n) && hasRoom(n)
	})
	fixed := r.extend(kept, size, replaced, r.byLevel)
	if slices.ContainsFunc(kept, func(n *node) bool { return !n.Up }) ||
		slices.ContainsFunc(fixed[len(kept):], func(n *node) bool { return !n.Up || n.State != topology.NodeActive }) {
		return nil, WaitMember
	}

	// Each condition narrows the targets, and the first that leaves too few is what the group waits for.
	wanted, targets := fixed, r.staying
	mayReceive := func(n *node) bool { return g.isMetadata() || r.mayReceive(n) }
	for _, condition := range []struct {
		holds func(*node) bool
		wait  Wait
	}{{(*node).ready, WaitNode}, {hasRoom, WaitRoom}, {mayReceive, WaitCopies}} {
		targets = filter(targets, condition.holds)
		wanted = r.extend(fixed, size, targets, r.byLevel)
		if cause == CauseLost && condition.wait != WaitCopies && len(wanted) < size { // A draining member is better than a lost one.
			fixed = r.extend(fixed, size, filter(holders, isUp), r.byLevel)
			wanted = r.extend(fixed, size, targets, r.byLevel)
		}
		if len(wanted) < size {
			return nil, condition.wait
		}
	}
	added := filter(wanted, func(n *node) bool { return !slices.Contains(holders, n) })
	if !g.isMetadata() && len(added) > 0 && (slices.ContainsFunc(holders, r.isSaturated) || len(filter(added, r.mayReceive)) < len(added)) {
		return nil, WaitCopies
	}
	return wanted, ""
}
