package topology

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// MemberOnDisk returns the member of a list that is on the current disk of a node.
func MemberOnDisk(l membership.List, n *Node) (vsr.Member, bool) {
	m, ok := l.On(n.ID)
	return m, ok && m.ID >= n.FirstMemberID
}

// Assignment is that of one consensus group.
type Assignment struct {
	// Group is 0 for the metadata. Incarnation is the CreatedRevision of the partition, and 0 for the metadata.
	Group, Incarnation uint64
	membership.Assignment
}

// ReplicaCounts says how many groups, including the metadata, name a node in each list. A member that stays is in both.
type ReplicaCounts struct {
	Recorded, Wanted int
	// Preferred counts the partitions whose recorded members have the node as their preferred primary.
	Preferred int
}

// recordedEpoch is an epoch of four bytes, followed by its membership.List. That halves the size of an entry in the tree.
type recordedEpoch string

func (r recordedEpoch) epoch() vsr.Epoch         { return vsr.Epoch(le.Uint32([]byte(r[:4]))) }
func (r recordedEpoch) members() membership.List { return membership.UnpackList(string(r[4:])) }

type reassignment struct {
	wanted    membership.List
	cancelled bool
}

// assignmentTable holds the members of all consensus groups. It is empty below schema.Level4.
type assignmentTable struct {
	// founders are the members of each group that is not in recorded. Those are in epoch 0, and older than the level.
	founders membership.List
	// lastMemberID is the highest member id that has been given out.
	lastMemberID uint64
	recorded     cow.Map[uint64, recordedEpoch]
	open         cow.Map[uint64, reassignment]
	pinned       cow.Map[uint64, struct{}]

	counts   cow.Map[membership.NodeID, ReplicaCounts]
	wantedBy cow.Map[string, uint64] // the groups whose reassignment is not cancelled, by wantedKey
}

func wantedKey(node uint8, group uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte{node}, group))
}

// HasFounders reports whether the table is in use.
func (at *assignmentTable) HasFounders() bool { return at.founders.Len() > 0 }

// CountFounders includes those that have been removed.
func (at *assignmentTable) CountFounders() int { return at.founders.Len() }

func (at *assignmentTable) newMemberID() uint64 {
	at.lastMemberID++
	return at.lastMemberID
}

// IsMemberIDIssued reports whether a member id has been given out. Only then does it mean anything that no list names a
// replica with that id, because otherwise the replica is newer than the view (G7).
func (at *assignmentTable) IsMemberIDIssued(id uint64) bool {
	return at.HasFounders() && id <= at.lastMemberID
}

// ReplicasOn counts the groups that name a node, even for a former disk.
func (at *assignmentTable) ReplicasOn(node membership.NodeID) ReplicaCounts {
	c, _ := cow.Get(at.counts, node)
	return c
}

// ReassignedGroups yields the groups that have wanted members, in ascending order.
func (at *assignmentTable) ReassignedGroups() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		cow.Each(at.open, func(group uint64, _ reassignment) bool { return yield(group) })
	}
}

// CountReassignments returns the length of ReassignedGroups.
func (at *assignmentTable) CountReassignments() int { return cow.Len(at.open) }

func (at *assignmentTable) count(members membership.List, add ReplicaCounts) {
	for m := range members.All() {
		at.countOn(membership.NodeID(m.Node), add)
	}
}

func (at *assignmentTable) countPreferred(group uint64, members membership.List, add int) {
	if group != metadataGroup {
		at.countOn(members.Preferred(vsr.GroupID(group)), ReplicaCounts{Preferred: add})
	}
}

func (at *assignmentTable) countOn(node membership.NodeID, add ReplicaCounts) {
	c := at.ReplicasOn(node)
	cow.Set(&at.counts, node, ReplicaCounts{c.Recorded + add.Recorded, c.Wanted + add.Wanted, c.Preferred + add.Preferred})
}

// AssignmentOf returns the assignment of a group that exists.
func (at *assignmentTable) AssignmentOf(group, incarnation uint64) Assignment {
	a := Assignment{group, incarnation, membership.Assignment{Recorded: at.founders}}
	if r, ok := cow.Get(at.recorded, group); ok {
		a.Epoch, a.Recorded = r.epoch(), r.members()
	}
	open, _ := cow.Get(at.open, group)
	a.Wanted, a.Cancelled = open.wanted, open.cancelled
	return a
}

// addGroup stores the members of a group that is new, or has been dropped.
func (at *assignmentTable) addGroup(group uint64, epoch vsr.Epoch, members membership.List) {
	cow.Set(&at.recorded, group, recordedEpoch(members.Append(le.AppendUint32(nil, uint32(epoch)))))
	at.count(members, ReplicaCounts{Recorded: 1})
	at.countPreferred(group, members, 1)
}

// dropGroup forgets the members and the reassignment of a group.
func (at *assignmentTable) dropGroup(group uint64) {
	members := at.AssignmentOf(group, 0).Recorded
	at.count(members, ReplicaCounts{Recorded: -1})
	at.countPreferred(group, members, -1)
	cow.Delete(&at.recorded, group)
	at.setReassignment(group, reassignment{})
}

// setReassignment replaces the reassignment of a group. The zero value ends it.
func (at *assignmentTable) setReassignment(group uint64, r reassignment) {
	old, _ := cow.Get(at.open, group)
	cow.Delete(&at.open, group)
	at.count(old.wanted, ReplicaCounts{Wanted: -1})
	for m := range old.wanted.All() {
		cow.Delete(&at.wantedBy, wantedKey(m.Node, group))
	}
	if r.wanted.Len() == 0 {
		return
	}
	cow.Set(&at.open, group, r)
	at.count(r.wanted, ReplicaCounts{Wanted: 1})
	for m := range r.wanted.All() {
		if !r.cancelled {
			cow.Set(&at.wantedBy, wantedKey(m.Node, group), group)
		}
	}
}

const metadataGroup = uint64(vsr.MetadataGroup)

// Reassign applies a step to one group, as "Membership changes" in docs/internals/membership.md specifies it.
// It reports whether the entry has changed the assignment. Every reassignment ends with a new epoch, so a delayed
// entry cannot apply to a later one.
func (t *Table) Reassign(c Catalog, step ReassignStep, e *ReassignEntry) bool {
	a, ok := t.Find(c, e.Group)
	switch {
	case !ok || a.Incarnation != e.Incarnation:
		return false
	case step == ReassignRecord:
		return e.Epoch == a.Epoch+1 && t.record(a, membership.ListOf(e.Members...))
	case e.Epoch != a.Epoch:
		return false
	case step == ReassignUnlessPinned && t.IsPinned(a.Group):
		return false
	case step == ReassignCancel:
		return t.cancel(a)
	case step == ReassignPin:
		return t.pin(a, e)
	case step == ReassignUnpin:
		return t.setPinned(a.Group, false)
	}
	return t.request(a, e.Nodes)
}

func (t *Table) request(a Assignment, nodes []membership.NodeID) bool {
	if a.Reassigning() || a.Epoch == math.MaxUint32 || !t.HasNodes(nodes) {
		return false
	}
	members := make([]vsr.Member, len(nodes))
	for i, id := range nodes {
		n, _ := t.Node(id)
		switch m, stays := MemberOnDisk(a.Recorded, n); {
		case stays:
			members[i] = m
		case a.Group == metadataGroup:
			members[i] = vsr.Member{Node: uint8(id), ID: n.FirstMemberID}
		default:
			members[i] = vsr.Member{Node: uint8(id), ID: t.newMemberID()}
		}
	}
	wanted := membership.ListOf(members...)
	if wanted == a.Recorded {
		return false
	}
	t.setReassignment(a.Group, reassignment{wanted: wanted})
	t.setPinned(a.Group, false)
	return true
}

// cancel keeps the wanted members, because the reconfiguration to them may have committed already.
func (t *Table) cancel(a Assignment) bool {
	if !a.Reassigning() || a.Cancelled {
		return false
	}
	t.setReassignment(a.Group, reassignment{a.Wanted, true})
	t.setPinned(a.Group, false)
	return true
}

// cancelAllThatWant cancels the reassignments whose wanted members include one on a node, even one that stays, because
// they may have no quorum without it.
func (t *Table) cancelAllThatWant(node membership.NodeID) (groups []uint64) {
	from, to := wantedKey(uint8(node), 0), wantedKey(uint8(node)+1, 0)
	groups = slices.Collect(cow.Values(t.wantedBy, from, to))
	for _, group := range groups {
		t.cancel(t.AssignmentOf(group, 0))
	}
	return groups
}

func (t *Table) record(a Assignment, members membership.List) bool {
	if members != a.Wanted && !(a.Cancelled && members == a.Recorded) {
		return false
	}
	t.dropGroup(a.Group)
	t.addGroup(a.Group, a.Epoch+1, members)
	return true
}
