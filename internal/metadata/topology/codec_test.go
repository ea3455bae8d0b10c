package topology

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// partitions is a Catalog of some groups.
type partitions []uint64

func (p partitions) PartitionGroups() iter.Seq[uint64] { return slices.Values(p) }
func (p partitions) CreatedRevisionOf(group uint64) (uint64, bool) {
	return 0, slices.Contains(p, group)
}

// grownTable has the groups 1 and 2 on a founder, and the metadata on a second node, whose disk was replaced while group 2 moved to it.
func grownTable() Table {
	t, second := New(), []membership.NodeID{1}
	t.Found(partitions{1}, []NodeInfo{{Name: "a", Disk: DiskID{9}}}, 6)
	t.admit(NodeInfo{Name: "b", Disk: DiskID{1}}, 7)
	t.AddPartition(2, []membership.NodeID{0})
	t.request(t.AssignmentOf(2, 0), second)
	t.admit(NodeInfo{Name: "b", Disk: DiskID{2}}, 10)
	t.request(t.AssignmentOf(metadataGroup, 0), second)
	moving := t.AssignmentOf(metadataGroup, 0)
	t.record(moving, moving.Wanted)
	return t
}

func TestInvalidMembershipSections(t *testing.T) {
	one := func(node uint8, id uint64) membership.List { return membership.ListOf(vsr.Member{Node: node, ID: id}) }
	members := func(group uint64, epoch vsr.Epoch, l membership.List) func(*Table) {
		return func(s *Table) { s.addGroup(group, epoch, l) }
	}
	wanted := func(group uint64, l membership.List) func(*Table) {
		return func(s *Table) { s.setReassignment(group, reassignment{wanted: l}) }
	}
	node := func(change func(*Node)) func(*Table) {
		return func(s *Table) {
			old, _ := s.Node(1)
			n := *old
			change(&n)
			s.putNode(n)
		}
	}
	two := membership.ListOf(vsr.Member{}, vsr.Member{Node: 1, ID: 1})
	for _, c := range []struct {
		want   string
		change func(*Table)
	}{
		{"belongs to another node", node(func(n *Node) { n.Name = "a" })},
		{"unknown state", node(func(n *Node) { n.State = 0 })},
		{"was admitted at op", node(func(n *Node) { n.AdmittedOp = 99 })},
		{"is in use", node(func(n *Node) { n.Disk = DiskID{1} })},
		{"id 5 was not given", node(func(n *Node) { n.FirstMemberID = 5 })},
		{"is a member, but no node", func(s *Table) { members(2, 0, one(1, 2))(s); cow.Delete(&s.byID, 0) }},
		{"is missing", members(9, 1, one(0, 0))},
		{"is missing", wanted(9, one(0, 0))},
		{"unknown node", members(1, 1, one(7, 1))},
		{"id 0 was not given", members(1, 1, one(1, 0))},
		{"id 2 was not given", members(1, 1, one(0, 2))},
		{"id 4 was not given", wanted(1, one(1, 4))},
		{"stored members in epoch 0", members(1, 0, one(0, 0))},
		{"0 members", func(s *Table) { cow.Set(&s.recorded, 1, "\x01\x00\x00\x00") }},
		{"4 members", members(1, 1, membership.All(4))},
		{"2 members", wanted(1, two)},
		{"cannot go from", wanted(1, one(0, 0))},
	} {
		table, decoded := grownTable(), New()
		c.change(&table)
		r := stored.NewReader("section", table.AppendSection(nil))
		decoded.DecodeSection(partitions{1, 2}, schema.Level4, 12, r)
		if err := r.End(); !errors.Is(err, stored.ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want an error with %q", err, c.want)
		}
	}
}
