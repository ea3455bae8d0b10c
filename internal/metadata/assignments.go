package metadata

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// memberOnDisk returns the member of a list that is on the current disk of a node.
func memberOnDisk(l membership.List, n *Node) (vsr.Member, bool) {
	m, ok := l.On(n.ID)
	return m, ok && m.ID >= n.FirstMemberID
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

func newAssignmentTable() assignmentTable {
	return assignmentTable{
		recorded: newTable[uint64, recordedEpoch](), open: newTable[uint64, reassignment](), pinned: cow.New[uint64, struct{}](),
		counts: cow.New[membership.NodeID, ReplicaCounts](), wantedBy: cow.New[string, uint64](),
	}
}

func (at *assignmentTable) copied() assignmentTable {
	return assignmentTable{at.founders, at.lastMemberID, cow.Clone(at.recorded), cow.Clone(at.open), cow.Clone(at.pinned), cow.Clone(at.counts), cow.Clone(at.wantedBy)}
}

func wantedKey(node uint8, group uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte{node}, group))
}

// used reports whether the state has assignments.
func (at *assignmentTable) used() bool { return at.founders.Len() > 0 }

// found makes the first nodes the members of all the groups that exist.
func (at *assignmentTable) found(nodes int, c *catalog) {
	at.founders = membership.All(nodes)
	at.count(at.founders, ReplicaCounts{Recorded: 1 + cow.Len(c.partitions)})
	cow.Each(c.partitions, func(_ partitionKey, p *Partition) bool {
		at.countPreferred(p.Group, at.founders, 1)
		return true
	})
}

func (at *assignmentTable) newMemberID() uint64 {
	at.lastMemberID++
	return at.lastMemberID
}

// IsMemberIDIssued reports whether a member id has been given out. Only then does it mean anything that no list names a
// replica with that id, because otherwise the replica is newer than the view (G7).
func (at *assignmentTable) IsMemberIDIssued(id uint64) bool {
	return at.used() && id <= at.lastMemberID
}

// ReplicasOn counts the groups that name a node, even for a former disk.
func (at *assignmentTable) ReplicasOn(node membership.NodeID) ReplicaCounts {
	c, _ := cow.Get(at.counts, node)
	return c
}

// CountReassignments returns the length of View.Reassignments.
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

// assignmentOf returns the assignment of a group that exists.
func (at *assignmentTable) assignmentOf(group, incarnation uint64) Assignment {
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
	members := at.assignmentOf(group, 0).Recorded
	at.count(members, ReplicaCounts{Recorded: -1})
	at.countPreferred(group, members, -1)
	cow.Delete(&at.recorded, group)
	at.setReassignment(group, reassignment{})
}

// dropRemoved forgets the groups of deleted partitions.
func (at *assignmentTable) dropRemoved(removed []Change) {
	for i := 0; at.used() && i < len(removed); i++ {
		at.dropGroup(removed[i].Group)
		at.setPinned(removed[i].Group, false)
	}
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

// Assignment returns the assignment of a consensus group, and allocates nothing. It returns false if there is no such
// group, or if the cluster is below schema.Level4.
func (v *View) Assignment(group uint64) (Assignment, bool) { return reassigner{&v.s}.find(group) }

// Assignments yields the assignments of all groups: that of the metadata, and then as AllPartitions does.
func (v *View) Assignments() iter.Seq[Assignment] {
	return func(yield func(Assignment) bool) {
		if at := &v.s.assignments; at.used() && yield(at.assignmentOf(metadataGroup, 0)) {
			cow.Each(v.s.catalog.partitions, func(_ partitionKey, p *Partition) bool { return yield(at.assignmentOf(p.Group, p.CreatedRevision)) })
		}
	}
}

// Reassignments yields the assignments that have wanted members, by group. It visits no others.
func (v *View) Reassignments() iter.Seq[Assignment] {
	return func(yield func(Assignment) bool) {
		cow.Each(v.s.assignments.open, func(group uint64, _ reassignment) bool {
			a, _ := v.Assignment(group)
			return yield(a)
		})
	}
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
		if m, ok := memberOnDisk(list, n); ok {
			return m.ID, true
		}
	}
	return 0, false
}

const metadataGroup = uint64(vsr.MetadataGroup)

func (m *Machine) onReassign(in *Input) Output {
	o, s := decoded(in, DecodeReassignOp), reassigner{&m.s}
	switch {
	case s.level < schema.Level4:
		return Output{Body: schema.AppendResultError(nil, errNeedsLevel4.Code)}
	case o.Step.hasNodes() && s.size() > StateMax:
		return Output{Body: schema.AppendResultError(nil, fullCode(in.Operation))}
	}
	out := Output{Body: schema.AppendResultOK(nil)}
	for i := range o.Groups {
		if e := &o.Groups[i]; s.apply(o.Step, e) {
			out.Changes = append(out.Changes, s.changeOf(e.Group))
		}
	}
	return out
}

// reassigner applies the steps of reassignments, as "Membership changes" in docs/internals/membership.md specifies them.
type reassigner struct{ *state }

func (s reassigner) find(group uint64) (Assignment, bool) {
	if !s.assignments.used() {
		return Assignment{}, false
	}
	if group == metadataGroup {
		return s.assignments.assignmentOf(group, 0), true
	}
	p, ok := s.catalog.PartitionOf(group)
	if !ok {
		return Assignment{}, false
	}
	return s.assignments.assignmentOf(group, p.CreatedRevision), true
}

func (s reassigner) changeOf(group uint64) Change {
	if p, ok := s.catalog.PartitionOf(group); ok {
		return p.change(AssignmentChanged)
	}
	return Change{Kind: AssignmentChanged}
}

// apply reports whether the entry has changed the assignment. Every reassignment ends with a new epoch, so a delayed
// entry cannot apply to a later one.
func (s reassigner) apply(step ReassignStep, e *ReassignEntry) bool {
	a, ok := s.find(e.Group)
	switch {
	case !ok || a.Incarnation != e.Incarnation:
		return false
	case step == ReassignRecord:
		return e.Epoch == a.Epoch+1 && s.record(a, membership.ListOf(e.Members...))
	case e.Epoch != a.Epoch:
		return false
	case step == ReassignUnlessPinned && s.assignments.IsPinned(a.Group):
		return false
	case step == ReassignCancel:
		return s.cancel(a)
	case step == ReassignPin:
		return s.pin(a, e)
	case step == ReassignUnpin:
		return s.assignments.setPinned(a.Group, false)
	}
	return s.request(a, e.Nodes)
}

func (s reassigner) request(a Assignment, nodes []membership.NodeID) bool {
	if a.Reassigning() || a.Epoch == math.MaxUint32 || !s.nodes.hasAll(nodes) {
		return false
	}
	members := make([]vsr.Member, len(nodes))
	for i, id := range nodes {
		n, _ := s.nodes.Node(id)
		switch m, stays := memberOnDisk(a.Recorded, n); {
		case stays:
			members[i] = m
		case a.Group == metadataGroup:
			members[i] = vsr.Member{Node: uint8(id), ID: n.FirstMemberID}
		default:
			members[i] = vsr.Member{Node: uint8(id), ID: s.assignments.newMemberID()}
		}
	}
	wanted := membership.ListOf(members...)
	if wanted == a.Recorded {
		return false
	}
	s.assignments.setReassignment(a.Group, reassignment{wanted: wanted})
	s.assignments.setPinned(a.Group, false)
	return true
}

// cancel keeps the wanted members, because the reconfiguration to them may have committed already.
func (s reassigner) cancel(a Assignment) bool {
	if !a.Reassigning() || a.Cancelled {
		return false
	}
	s.assignments.setReassignment(a.Group, reassignment{a.Wanted, true})
	s.assignments.setPinned(a.Group, false)
	return true
}

// cancelAllThatWant cancels the reassignments whose wanted members include one on a node, even one that stays, because
// they may have no quorum without it.
func (s reassigner) cancelAllThatWant(node membership.NodeID) (changes []Change) {
	from, to := wantedKey(uint8(node), 0), wantedKey(uint8(node)+1, 0)
	for _, group := range slices.Collect(cow.Values(s.assignments.wantedBy, from, to)) {
		a, _ := s.find(group)
		s.cancel(a)
		changes = append(changes, s.changeOf(group))
	}
	return changes
}

func (s reassigner) record(a Assignment, members membership.List) bool {
	if members != a.Wanted && !(a.Cancelled && members == a.Recorded) {
		return false
	}
	s.assignments.dropGroup(a.Group)
	s.assignments.addGroup(a.Group, a.Epoch+1, members)
	return true
}
