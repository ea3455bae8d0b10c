package topology

import (
	"encoding/binary"
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var le = binary.LittleEndian

// ReassignGroupsMax limits the groups of a ReassignOp.
const ReassignGroupsMax = 1000

// ReassignStep is what a ReassignOp does.
type ReassignStep uint8

// The steps. The numbers are stored.
const (
	// ReassignRequest opens a reassignment to Nodes, unless the group has one, a node is unknown, or the members would stay the same.
	ReassignRequest ReassignStep = 1 + iota
	// ReassignCancel marks the reassignment as cancelled.
	ReassignCancel
	// ReassignRecord ends the reassignment if Members are the wanted ones or, after a cancellation, the recorded ones, in the same order.
	ReassignRecord
	// ReassignPin is ReassignRequest for a partition whose nodes an operator has chosen; see View.IsPinned.
	ReassignPin
	// ReassignUnpin leaves a partition to the allocator again.
	ReassignUnpin
	// ReassignUnlessPinned is ReassignRequest from a proposer that has seen no pin. It needs schema.Level5.
	ReassignUnlessPinned
)

func (s ReassignStep) HasNodes() bool {
	return s == ReassignRequest || s == ReassignPin || s == ReassignUnlessPinned
}

// ReassignOp is the body of schema.OperationReassign. An entry that does not apply changes nothing, and the op still succeeds.
//
//	size  field
//	   1  version        1
//	   1  step           1 request, 2 cancel, 3 record, 4 pin, 5 unpin, 6 request unless pinned
//	   4  groups         count, at most 1000; each:
//	   8    group        0: the metadata
//	   8    incarnation
//	   4    epoch        the recorded one; in a record, the one after it
//	 1+n    nodes        only in a request and a pin: count, 1, 3 or 5; a node id each
//	1+9n    members      only in a record: count, 1..32; a node id and a member id each
type ReassignOp struct {
	Step   ReassignStep
	Groups []ReassignEntry
}

// ReassignEntry is the part of a ReassignOp that concerns one group.
type ReassignEntry struct {
	Group, Incarnation uint64 // as in Assignment
	Epoch              vsr.Epoch
	Nodes              []membership.NodeID
	Members            []vsr.Member
}

// Entry returns the entry that requests a reassignment to some nodes or, without any, cancels the current one.
func (a Assignment) Entry(nodes ...membership.NodeID) ReassignEntry {
	return ReassignEntry{Group: a.Group, Incarnation: a.Incarnation, Epoch: a.Epoch, Nodes: nodes}
}

// Encode returns the body.
func (o ReassignOp) Encode() []byte {
	return stored.AppendList([]byte{stored.BodyVersion, uint8(o.Step)}, o.Groups, func(b []byte, e ReassignEntry) []byte {
		b = le.AppendUint32(stored.AppendUint64s(b, e.Group, e.Incarnation), uint32(e.Epoch))
		switch o.Step {
		case ReassignRequest, ReassignPin, ReassignUnlessPinned:
			return AppendNodeIDs(b, e.Nodes)
		case ReassignRecord:
			return appendMembers(b, membership.ListOf(e.Members...))
		}
		return b
	})
}

// DecodeReassignOp reads the body of schema.OperationReassign.
func DecodeReassignOp(body []byte) (ReassignOp, error) {
	r := stored.NewReader("reassign body", body)
	r.Version(stored.BodyVersion)
	o := ReassignOp{Step: ReassignStep(r.Uint8())}
	if o.Step < ReassignRequest || o.Step > ReassignUnlessPinned {
		r.Fail(stored.ErrVersion, "step %d is unknown", o.Step)
	}
	o.Groups = stored.ReadList(r, ReassignGroupsMax, 8+8+4, func() ReassignEntry {
		e := ReassignEntry{Group: r.Uint64(), Incarnation: r.Uint64(), Epoch: vsr.Epoch(r.Uint32())}
		switch o.Step {
		case ReassignRequest, ReassignPin, ReassignUnlessPinned:
			e.Nodes = ReadNodeIDs(r)
			checkOdd(r, len(e.Nodes))
		case ReassignRecord:
			e.Members = readMemberList(r).Slice()
		}
		return e
	})
	return o, r.End()
}

func AppendNodeIDs(b []byte, nodes []membership.NodeID) []byte {
	b = append(b, uint8(len(nodes)))
	for _, id := range nodes {
		b = append(b, uint8(id))
	}
	return b
}

// ReadNodeIDs reads the nodes of a list of members that an epoch may have.
func ReadNodeIDs(r *stored.Reader) []membership.NodeID {
	nodes := make([]membership.NodeID, r.Uint8())
	members := make([]vsr.Member, len(nodes))
	for i := range nodes {
		nodes[i] = readNodeID(r)
		members[i].Node = uint8(nodes[i])
	}
	if err := vsr.CheckMembers(members); err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
	}
	return nodes
}

// ReadPlacedNodes reads the nodes of a new partition.
func ReadPlacedNodes(r *stored.Reader) []membership.NodeID {
	nodes := ReadNodeIDs(r)
	checkPlaced(r, len(nodes))
	return nodes
}

func checkOdd(r *stored.Reader, members int) {
	if members != 1 && members != 3 && members != 5 {
		r.Fail(stored.ErrCorrupt, "%d members, want 1, 3 or 5", members)
	}
}

// checkPlaced also allows the two members of schema.ReplicaRules.TwoFounders.
func checkPlaced(r *stored.Reader, members int) {
	if members != 2 {
		checkOdd(r, members)
	}
}

func appendMembers(b []byte, l membership.List) []byte { return l.Append(append(b, uint8(l.Len()))) }

// readMemberList allows as many members as there can be founders, because a cancellation keeps those for another epoch.
func readMemberList(r *stored.Reader) membership.List {
	n := r.Uint8()
	if n < 1 || n > vsr.ReplicasMax {
		r.Fail(stored.ErrCorrupt, "%d members, want 1..%d", n, vsr.ReplicasMax)
	}
	var members []vsr.Member
	for ; n > 0 && r.Err() == nil; n-- {
		m := vsr.Member{Node: uint8(readNodeID(r)), ID: r.Uint64()}
		if slices.ContainsFunc(members, func(o vsr.Member) bool { return o.Node == m.Node }) {
			r.Fail(stored.ErrCorrupt, "node %d has two members", m.Node)
		}
		members = append(members, m)
	}
	return membership.ListOf(members...)
}

func (r recordedEpoch) size() int { return 8 + 1 + len(r) }
func (r reassignment) size() int  { return 8 + 1 + 1 + r.wanted.Len()*membership.MemberSize }

// Size is the number of bytes that the section of AppendSection adds to a snapshot without sections.
func (t *Table) Size() int {
	if !t.HasFounders() {
		return 0
	}
	return 2 + 4*4 + 1 + 8 + t.byID.Bytes + t.removed.Bytes + t.recorded.Bytes + t.open.Bytes + t.pinsSize()
}

// AppendSection appends
//
//	size  field
//	   n  nodes           see appendNodes
//	   1  founders        count, 1..32; their node ids are 0 and up
//	   8  last_member_id  the highest that was given out
//	   4  recorded        count; each, ascending by group. Other groups are in epoch 0, with the founders and member id 0:
//	   8    group         0: the metadata
//	   4    epoch
//	1+9n    members       count, 1..32; a node id and a member id each
//	   4  reassignments   count; each, ascending by group:
//	   8    group
//	   1    cancelled     0 or 1
//	1+9n    wanted        count, 1, 3 or 5; a node id and a member id each
func (t *Table) AppendSection(b []byte) []byte {
	b = le.AppendUint64(append(t.appendNodes(b), uint8(t.founders.Len())), t.lastMemberID)
	b = le.AppendUint32(b, uint32(cow.Len(t.recorded)))
	cow.Each(t.recorded, func(group uint64, r recordedEpoch) bool {
		b = appendMembers(le.AppendUint32(le.AppendUint64(b, group), uint32(r.epoch())), r.members())
		return true
	})
	b = le.AppendUint32(b, uint32(cow.Len(t.open)))
	cow.Each(t.open, func(group uint64, r reassignment) bool {
		b = appendMembers(stored.AppendBool(le.AppendUint64(b, group), r.cancelled), r.wanted)
		return true
	})
	return b
}

// DecodeSection fills an empty table. level and applied are those of the snapshot.
func (t *Table) DecodeSection(c Catalog, level schema.Level, applied uint64, r *stored.Reader) {
	t.decodeNodes(r, applied)
	founders := int(r.Uint8())
	if founders < 1 || founders > vsr.ReplicasMax || !level.Has(schema.Membership) {
		r.Fail(stored.ErrCorrupt, "%d founders at level %d, want 1..%d and level %d", founders, level, vsr.ReplicasMax, schema.Level4)
	}
	if r.Err() != nil {
		return
	}
	t.setFounders(c, founders)
	t.lastMemberID = r.Uint64()

	d := membershipDecoder{t, c, r, map[uint64]replicaKey{}}
	for n := range t.Nodes() {
		d.checkMembers(metadataGroup, membership.ListOf(vsr.Member{Node: uint8(n.ID), ID: n.FirstMemberID}))
	}
	d.eachGroup(d.recorded)
	d.eachGroup(d.reassignment)
	for m := range t.founders.All() {
		if t.ReplicasOn(membership.NodeID(m.Node)).Recorded > 0 && !cow.Has(t.byID, uint32(m.Node)) {
			r.Fail(stored.ErrCorrupt, "the founder %d is a member, but no node", m.Node)
		}
	}
}

type replicaKey struct {
	group uint64
	node  uint8
}

type membershipDecoder struct {
	t       *Table
	catalog Catalog
	r       *stored.Reader
	owners  map[uint64]replicaKey // by member id
}

// eachGroup reads a list whose entries begin with a group.
func (d membershipDecoder) eachGroup(rest func(Assignment)) {
	var before uint64
	for i := range d.r.Count(math.MaxUint32, 8+1+1+membership.MemberSize) {
		group := d.r.Uint64()
		a, ok := d.t.Find(d.catalog, group)
		if !ok || i > 0 && group <= before {
			d.r.Fail(stored.ErrCorrupt, "group %d has members, but is missing or out of order", group)
		}
		if d.r.Err() != nil {
			return
		}
		rest(a)
		before = group
	}
}

func (d membershipDecoder) recorded(a Assignment) {
	epoch, members := vsr.Epoch(d.r.Uint32()), readMemberList(d.r)
	if epoch == 0 || members != d.t.founders {
		checkPlaced(d.r, members.Len())
	}
	if epoch == 0 && (a.Group == metadataGroup || slices.ContainsFunc(members.Slice(), func(m vsr.Member) bool { return m.ID == 0 })) {
		d.r.Fail(stored.ErrCorrupt, "group %d is older than the level, but has stored members in epoch 0", a.Group)
	}
	if d.checkMembers(a.Group, members); d.r.Err() != nil {
		return
	}
	d.t.dropGroup(a.Group)
	d.t.addGroup(a.Group, epoch, members)
}

func (d membershipDecoder) reassignment(a Assignment) {
	cancelled, wanted := d.r.Bool(), readMemberList(d.r)
	checkOdd(d.r, wanted.Len())
	if wanted == a.Recorded || a.Epoch == math.MaxUint32 {
		d.r.Fail(stored.ErrCorrupt, "group %d cannot go from epoch %d to the members %v", a.Group, a.Epoch, wanted)
	}
	d.checkMembers(a.Group, wanted)
	d.t.setReassignment(a.Group, reassignment{wanted, cancelled})
}

// checkMembers checks that each member is on a node, and has an id that was given to it alone.
func (d membershipDecoder) checkMembers(group uint64, members membership.List) {
	for m := range members.All() {
		key := replicaKey{group, m.Node}
		owner, taken := d.owners[m.ID]
		switch {
		case !cow.Has(d.t.byID, uint32(m.Node)):
			d.r.Fail(stored.ErrCorrupt, "group %d has a member on the unknown node %d", group, m.Node)
		case m.ID > d.t.lastMemberID || m.ID == 0 && int(m.Node) >= d.t.founders.Len() || m.ID > 0 && taken && owner != key:
			d.r.Fail(stored.ErrCorrupt, "the member id %d was not given to node %d in group %d", m.ID, m.Node, group)
		}
		d.owners[m.ID] = key
	}
}
