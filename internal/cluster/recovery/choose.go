package recovery

import (
	"cmp"
	"slices"

	"galgo/internal/metadata/schema"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const epochJump = replica.ForcedEpochJump

// copyOn is a copy with its node.
type copyOn struct {
	*shard.Copy
	node membership.NodeID
}

func (c copyOn) member() vsr.Member { return vsr.Member{Node: uint8(c.node), ID: c.MemberID} }

// isEmpty reports whether a copy says nothing about its group (F5). An empty member says that it has got no op.
func (c copyOn) isEmpty() bool { return c.Head() == 0 && (c.InDoubt || !c.Members.Has(c.member())) }

// copies are all that the survivors have of one group.
type copies []copyOn

// keepsQuorum reports whether a group goes on by itself (F4). Unless the operator accepts corruption, holes are left to
// the repair.
func (all copies) keepsQuorum(a membership.Assignment, acceptCorruption bool) bool {
	entered := false
	for _, c := range all {
		entered = entered || c.Epoch >= a.Epoch
		for _, e := range []struct {
			epoch   vsr.Epoch
			members membership.List
		}{{c.Epoch, c.Members}, {c.NextEpoch, c.NextMembers}} {
			recordable := e.epoch == a.Epoch+1 && a.Reassigning() && (e.members == a.Wanted || e.members == a.Recorded)
			if e.epoch > a.Epoch && !(recordable && all.areQuorum(e.members, acceptCorruption)) {
				return false
			}
		}
	}
	return entered && all.areQuorum(a.Recorded, acceptCorruption)
}

func (all copies) areQuorum(members membership.List, withoutHoles bool) bool {
	n := 0
	for _, c := range all {
		if members.Has(c.member()) && !c.InDoubt && !(withoutHoles && c.End < c.Head()) {
			n++
		}
	}
	return n >= vsr.QuorumsOf(members.Len()).ViewChange
}

// commit returns the highest op that a copy knows to be committed.
func (all copies) commit() (op vsr.Op) {
	for _, c := range all {
		op = max(op, c.Commit)
	}
	return op
}

// head returns the last op that may continue the log of the winner. Copies of the same view have the same ops.
func (all copies) head(winner copyOn) vsr.Op {
	op := all.commit()
	for _, c := range all {
		if c.Epoch == winner.Epoch && c.LogView == winner.LogView {
			op = max(op, c.Head())
		}
	}
	return op
}

// voters returns the members of the metadata after the recovery. It takes one node of each zone in turn.
func (all copies) voters(zoneOf func(membership.NodeID) string) membership.List {
	turns, seen := map[membership.NodeID]int{}, map[string]int{}
	for _, c := range all {
		turns[c.node] = seen[zoneOf(c.node)]
		seen[zoneOf(c.node)]++
	}
	byTurn := slices.SortedStableFunc(slices.Values(all), func(a, b copyOn) int { return turns[a.node] - turns[b.node] })
	var members []vsr.Member
	for _, c := range byTurn[:schema.ReplicasPossible(len(all))] {
		members = append(members, c.member())
	}
	return membership.ListOf(members...)
}

// best returns the winner (F3), or false if no copy may win. Its End is below all.commit only if corruption leaves no
// better one. restoring says that an import may still be under way.
func (all copies) best(restoring bool) (copyOn, bool) {
	able := slices.DeleteFunc(slices.Clone(all), func(c copyOn) bool {
		return c.isEmpty() || c.Verdict.NeedsReplacement() || c.Importing && !restoring
	})
	if len(able) == 0 {
		return copyOn{}, false
	}
	return slices.MaxFunc(able, func(a, b copyOn) int {
		return cmp.Or(cmp.Compare(all.committedIn(a), all.committedIn(b)), cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.LogView, b.LogView), cmp.Compare(a.End, b.End))
	}), true
}

// committedIn returns the highest op up to the end of c that any copy knows to be committed.
func (all copies) committedIn(c copyOn) vsr.Op {
	op := min(c.Commit, c.End)
	for _, other := range all {
		if at := min(other.Commit, c.End); at > op && other.Identity(at) == c.Identity(at) {
			op = at
		}
	}
	return op
}

// forcedEpoch returns the reconfiguration that makes a copy the only member.
func (all copies) forcedEpoch(winner copyOn, recorded vsr.Epoch, attempt uint32) replica.ForcedEpoch {
	epoch := recorded
	for _, c := range all {
		epoch = max(epoch, c.Epoch, c.NextEpoch)
	}
	return replica.ForcedEpoch{
		Group: winner.Group, Op: winner.End + 1, Parent: winner.Identity(winner.End), Timestamp: winner.Timestamp + 1,
		Epoch: epoch + vsr.Epoch(attempt)*epochJump, View: winner.View + 1, Members: membership.ListOf(winner.member()),
	}
}
