package topology

import (
	"iter"

	"galgo/internal/metadata/cow"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// View holds the nodes and the assignments.
type View struct {
	nodeTable
	assignmentTable
}

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{
		nodeTable{cow.NewSized[uint32]((*Node).size), cow.NewSized[uint64](RemovedDisk.size)},
		assignmentTable{
			recorded: cow.NewSized[uint64](recordedEpoch.size), open: cow.NewSized[uint64](reassignment.size), pinned: cow.New[uint64, struct{}](),
			counts: cow.New[membership.NodeID, ReplicaCounts](), wantedBy: cow.New[string, uint64](),
		},
	}}
}

// Clone copies the table in O(1); see cow.Clone.
func (t *Table) Clone() Table {
	return Table{View{
		nodeTable{cow.Clone(t.byID), cow.Clone(t.removed)},
		assignmentTable{t.founders, t.lastMemberID, cow.Clone(t.recorded), cow.Clone(t.open), cow.Clone(t.pinned), cow.Clone(t.counts), cow.Clone(t.wantedBy)},
	}}
}

// Catalog tells the table which partitions exist.
type Catalog interface {
	// PartitionGroups yields their consensus groups.
	PartitionGroups() iter.Seq[uint64]
	// CreatedRevisionOf returns false if no partition has the group.
	CreatedRevisionOf(group uint64) (uint64, bool)
}

// Found admits the disks of the founders at an op, and makes them the members of all groups that exist.
func (t *Table) Found(c Catalog, founders []NodeInfo, op uint64) {
	for _, info := range founders {
		t.putNode(Node{NodeInfo: info, State: NodeActive, AdmittedOp: op})
	}
	t.setFounders(c, len(founders))
}

func (t *Table) setFounders(c Catalog, nodes int) {
	t.founders = membership.All(nodes)
	groups := 1 // that of the metadata
	for group := range c.PartitionGroups() {
		t.countPreferred(group, t.founders, 1)
		groups++
	}
	t.count(t.founders, ReplicaCounts{Recorded: groups})
}

// Find returns false if there is no such group, or if the table is empty.
func (t *Table) Find(c Catalog, group uint64) (Assignment, bool) {
	if !t.HasFounders() {
		return Assignment{}, false
	}
	if group == metadataGroup {
		return t.AssignmentOf(group, 0), true
	}
	incarnation, ok := c.CreatedRevisionOf(group)
	if !ok {
		return Assignment{}, false
	}
	return t.AssignmentOf(group, incarnation), true
}

// AddPartition gives the group of a new partition a member on each of some nodes, which must exist.
func (t *Table) AddPartition(group uint64, nodes []membership.NodeID) {
	members := make([]vsr.Member, len(nodes))
	for i, node := range nodes {
		members[i] = vsr.Member{Node: uint8(node), ID: t.newMemberID()}
	}
	t.addGroup(group, 0, membership.ListOf(members...))
}

// RemovePartition forgets the group of a deleted partition.
func (t *Table) RemovePartition(group uint64) {
	t.dropGroup(group)
	t.setPinned(group, false)
}
