package metadata

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"galgo/internal/metadata/cow"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// NodeStep is what a NodeOp does. Each comment lists the fields that the step uses besides Disk, which identifies the
// node. Its id could not, because an op may be delayed until another node has that.
type NodeStep uint8

// The steps. The numbers are stored.
const (
	// NodeAdmit uses Name, Zone, Addresses and Replace. A new name gets the lowest free id. A known one keeps its id, and
	// needs Replace unless it has this disk already.
	NodeAdmit    NodeStep = 1 + iota
	NodeUpdate            // Zone, Addresses
	NodeSetState          // State, which is not NodeJoining; From, Staying
	NodeRemove            // From
)

// NodeOp is the body of schema.OperationNode. Applying one again does no harm.
//
//	size  field
//	   1  version  1
//	   1  step     1 admit, 2 update, 3 set the state, 4 remove
//	   1  replace  0 or 1
//	   1  from     the state that the node must have; 0: any
//	   1  state    1 joining, 2 active, 3 draining; 0: none
//	   1  staying  so many nodes must not be draining before the op
//	   n  node     see appendNodeInfo
type NodeOp struct {
	Step    NodeStep
	Replace bool
	// From, unless it is 0, keeps a delayed op from undoing a later decision.
	From, State NodeState
	// Staying keeps two removals that were each checked alone from leaving too few nodes together.
	Staying uint8
	NodeInfo
}

// Encode returns the body.
func (o NodeOp) Encode() []byte {
	b := appendBool([]byte{internalVersion, uint8(o.Step)}, o.Replace)
	return appendNodeInfo(append(b, uint8(o.From), uint8(o.State), o.Staying), o.NodeInfo)
}

// DecodeNodeOp reads the body of schema.OperationNode.
func DecodeNodeOp(body []byte) (NodeOp, error) {
	r := reader{part: "node body", b: body}
	r.version(internalVersion)
	o := NodeOp{NodeStep(r.u8()), r.bool(), NodeState(r.u8()), NodeState(r.u8()), r.u8(), r.nodeInfo()}
	if err := o.validate(); err != nil {
		r.fail(ErrCorrupt, "%v", err)
	}
	return o, r.end()
}

func (o *NodeOp) validate() error {
	switch {
	case o.Step < NodeAdmit || o.Step > NodeRemove:
		return fmt.Errorf("step %d is unknown", o.Step)
	case o.From > NodeDraining || o.State > NodeDraining || o.Step == NodeSetState && o.State < NodeActive:
		return fmt.Errorf("a node cannot go from state %d to state %d", o.From, o.State)
	case o.Step == NodeAdmit && o.Name == "":
		return errors.New("a node needs a name")
	case o.Disk == DiskID{}:
		return errors.New("the disk id is zero")
	case len(o.Addresses) > AddressesMax:
		return fmt.Errorf("the node has %d addresses, at most %d are allowed", len(o.Addresses), AddressesMax)
	}
	texts := []string{o.Name, o.Zone}
	for _, a := range o.Addresses {
		texts = append(texts, a.Listener, a.HostPort)
	}
	for _, text := range texts {
		if len(text) > NameMax || !utf8.ValidString(text) {
			return fmt.Errorf("the name, zone or address %q must be UTF-8 of at most %d bytes", text, NameMax)
		}
	}
	return nil
}

// appendNodeInfo appends
//
//	size  field
//	   1  id         0..127
//	 1+n  name
//	  16  disk       not zero
//	 1+n  zone
//	   4  addresses  count, at most 16; each:
//	 1+n    listener
//	 1+n    host and port
func appendNodeInfo(b []byte, n NodeInfo) []byte {
	b = appendName(append(appendName(append(b, uint8(n.ID)), n.Name), n.Disk[:]...), n.Zone)
	return appendList(b, n.Addresses, func(b []byte, a Address) []byte { return appendNames(b, a.Listener, a.HostPort) })
}

const nodeInfoSizeMin = 1 + 1 + 16 + 1 + 4

func (r *reader) nodeInfo() NodeInfo {
	address := func() Address { return Address{r.name(0, NameMax), r.name(0, NameMax)} }
	return NodeInfo{r.nodeID(), r.name(0, NameMax), r.array16(), r.name(0, NameMax), readList(r, AddressesMax, 2, address)}
}

func (r *reader) nodeID() membership.NodeID {
	id := r.u8()
	if id >= NodesMax {
		r.fail(ErrCorrupt, "node id %d, at most %d", id, NodesMax-1)
	}
	return membership.NodeID(id)
}

// founders reads the nodes of a cluster below schema.Level4, in which a node's id is its replica index in every group.
func (r *reader) founders() []NodeInfo {
	founders := readList(r, vsr.ReplicasMax, nodeInfoSizeMin, r.nodeInfo)
	if len(founders) == 0 {
		r.fail(ErrCorrupt, "the cluster has no founder")
	}
	for i, n := range founders {
		if int(n.ID) != i {
			r.fail(ErrCorrupt, "founder %d has the node id %d", i, n.ID)
		}
		r.checkDistinct(n, founders[:i])
	}
	return founders
}

func (r *reader) checkDistinct(n NodeInfo, others []NodeInfo) {
	taken := slices.ContainsFunc(others, func(o NodeInfo) bool { return o.Name == n.Name || o.Disk == n.Disk })
	if taken || n.Name == "" || n.Disk == (DiskID{}) {
		r.fail(ErrCorrupt, "the name %q or the disk %x of node %d is empty, or belongs to another node", n.Name, n.Disk[:], n.ID)
	}
}

func (n *Node) size() int       { return len(appendNode(nil, n)) }
func (d RemovedDisk) size() int { return removedDiskSizeMin + len(d.Name) }

// appendNodes appends
//
//	size  field
//	   4  nodes              count; each, ascending by id:
//	   n    node             see appendNodeInfo
//	   1    state            1 joining, 2 active, 3 draining
//	   8    admitted_op
//	   8    first_member_id  0 for a founder's first disk
//	   4  removed            count, at most 1000; each, oldest first:
//	  16    disk
//	 1+n    name
//	   8    op
//	   1    reason           0 removed, 1 replaced, 2 lost
func (nt *nodeTable) appendNodes(b []byte) []byte {
	b = le.AppendUint32(appendList(b, slices.Collect(nt.Nodes()), appendNode), uint32(cow.Len(nt.removed)))
	cow.Each(nt.removed, func(_ uint64, d RemovedDisk) bool {
		b = append(le.AppendUint64(appendName(append(b, d.Disk[:]...), d.Name), d.Op), d.reason())
		return true
	})
	return b
}

func appendNode(b []byte, n *Node) []byte {
	return appendUint64s(append(appendNodeInfo(b, n.NodeInfo), uint8(n.State)), n.AdmittedOp, n.FirstMemberID)
}

const reasonReplaced, reasonLost = 1, 2

func (d RemovedDisk) reason() uint8 {
	switch {
	case d.Replaced:
		return reasonReplaced
	case d.Lost:
		return reasonLost
	}
	return 0
}

const removedDiskSizeMin = 16 + 1 + 8 + 1

func (nt *nodeTable) decodeNodes(r *reader, applied uint64) {
	var earlier []NodeInfo
	for range r.count(NodesMax, nodeInfoSizeMin) {
		n := Node{r.nodeInfo(), NodeState(r.u8()), r.u64(), r.u64()}
		r.checkDistinct(n.NodeInfo, earlier)
		switch {
		case len(earlier) > 0 && n.ID <= earlier[len(earlier)-1].ID:
			r.fail(ErrCorrupt, "node %d is out of order", n.ID)
		case n.State < NodeJoining || n.State > NodeDraining:
			r.fail(ErrCorrupt, "node %d has the unknown state %d", n.ID, n.State)
		case n.AdmittedOp == 0 || n.AdmittedOp > applied:
			r.fail(ErrCorrupt, "node %d was admitted at op %d; the last applied op is %d", n.ID, n.AdmittedOp, applied)
		}
		nt.putNode(n)
		earlier = append(earlier, n.NodeInfo)
	}
	var before uint64
	for range r.count(removedDisksMax, removedDiskSizeMin) {
		d, reason := RemovedDisk{Disk: r.array16(), Name: r.name(1, NameMax), Op: r.u64()}, r.u8()
		if d.Replaced, d.Lost = reason == reasonReplaced, reason == reasonLost; reason != d.reason() {
			r.fail(ErrCorrupt, "the disk %x was removed for the unknown reason %d", d.Disk[:], reason)
		}
		if _, inUse := nt.NodeWithDisk(d.Disk); inUse || d.Op <= before || d.Op > applied {
			r.fail(ErrCorrupt, "the disk %x, removed at op %d, is in use or out of order", d.Disk[:], d.Op)
		}
		nt.rememberRemoved(d)
		before = d.Op
	}
}
