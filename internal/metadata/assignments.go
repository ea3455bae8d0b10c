package metadata

import (
	"iter"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const metadataGroup = uint64(vsr.MetadataGroup)

func (m *Machine) onReassign(in *Input) Output {
	o, s := decoded(in, topology.DecodeReassignOp), &m.s
	switch {
	case !s.level.Has(schema.Membership):
		return Output{Body: schema.AppendResultError(nil, galgo.CodeFeatureUnavailable)}
	case o.Step.HasNodes() && s.size() > StateMax:
		return Output{Body: schema.AppendResultError(nil, fullCode(in.Operation))}
	}
	out := Output{Body: schema.AppendResultOK(nil)}
	for i := range o.Groups {
		if e := &o.Groups[i]; s.topology.Reassign(&s.catalog, o.Step, e) {
			out.Changes = append(out.Changes, s.assignmentChange(e.Group))
		}
	}
	return out
}

func (s *state) assignmentChange(group uint64) Change {
	if p, ok := s.catalog.PartitionOf(group); ok {
		return p.change(AssignmentChanged)
	}
	return Change{Kind: AssignmentChanged}
}

// Assignment returns the assignment of a consensus group, and allocates nothing. It returns false if there is no such
// group, or if the cluster is below schema.Level4.
func (v *View) Assignment(group uint64) (topology.Assignment, bool) {
	return v.s.topology.Find(&v.s.catalog, group)
}

// Assignments yields the assignments of all groups: that of the metadata, and then as AllPartitions does.
func (v *View) Assignments() iter.Seq[topology.Assignment] {
	return func(yield func(topology.Assignment) bool) {
		if v.HasFounders() && yield(v.AssignmentOf(metadataGroup, 0)) {
			cow.Each(v.s.catalog.partitions, func(_ partitionKey, p *Partition) bool { return yield(v.AssignmentOf(p.Group, p.CreatedRevision)) })
		}
	}
}

// Reassignments yields the assignments that have wanted members, by group. It visits no others.
func (v *View) Reassignments() iter.Seq[topology.Assignment] {
	return func(yield func(topology.Assignment) bool) {
		for group := range v.ReassignedGroups() {
			if a, _ := v.Assignment(group); !yield(a) {
				return
			}
		}
	}
}

// IsFixedPair reports whether two founders are the members of every group, and no change of that has begun. A lost disk
// of theirs can have made no promise outside epoch 0, so rule 23 covers the disk that takes its place.
func (v *View) IsFixedPair() bool {
	if v.CountFounders() != 2 {
		return false
	}
	for a := range v.Assignments() {
		if a.Initial().Len() != 2 || a.Reassigning() {
			return false
		}
	}
	return true
}

// MemberID returns the id of the replica that the current disk of a node should have of a group, or false if it should
// have none. Every node has a replica of the metadata. A node that asks about itself must check that Node.Disk is its own.
func (v *View) MemberID(group uint64, node membership.NodeID) (uint64, bool) {
	n, ok := v.Node(node)
	if !ok {
		return 0, false
	}
	if group == metadataGroup {
		return n.FirstMemberID, true
	}
	a, _ := v.Assignment(group)
	for _, list := range [...]membership.List{a.Recorded, a.Wanted} {
		if m, ok := topology.MemberOnDisk(list, n); ok {
			return m.ID, true
		}
	}
	return 0, false
}

// MembersOnFormerDisks counts the groups that still have a member on a disk which a node had before the one with that
// Node.FirstMemberID.
func (v *View) MembersOnFormerDisks(node membership.NodeID, firstMemberID uint64) (count int) {
	for a := range v.Assignments() {
		if m, named := a.Recorded.On(node); named && m.ID < firstMemberID {
			count++
		}
	}
	return count
}

// RequestStep returns the step with which the allocator requests other members for a group. A pin on the present members
// changes no epoch, so a plain request would undo one that was made after this view.
func (v *View) RequestStep(group uint64) topology.ReassignStep {
	if v.IsPinned(group) {
		return topology.ReassignRequest
	}
	return topology.ReassignUnlessPinned
}

// addPlaced stores the members of new partitions, whose placement fits.
func (s *state) addPlaced(created []Change, t topicPlacement) {
	for i := 0; s.topology.HasFounders() && i < len(created); i++ {
		s.topology.AddPartition(created[i].Group, t[i])
	}
}

// dropRemoved forgets the members and the stops of deleted partitions.
func (s *state) dropRemoved(removed []Change) {
	for i := 0; s.topology.HasFounders() && i < len(removed); i++ {
		s.topology.RemovePartition(removed[i].Group)
		s.mirrors.RemovePartition(removed[i].Group)
	}
}
