package topology

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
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
//	   n  node     see AppendNodeInfo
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
	b := stored.AppendBool([]byte{stored.BodyVersion, uint8(o.Step)}, o.Replace)
	return AppendNodeInfo(append(b, uint8(o.From), uint8(o.State), o.Staying), o.NodeInfo)
}

// DecodeNodeOp reads the body of schema.OperationNode.
func DecodeNodeOp(body []byte) (NodeOp, error) {
	r := stored.NewReader("node body", body)
	r.Version(stored.BodyVersion)
	o := NodeOp{NodeStep(r.Uint8()), r.Bool(), NodeState(r.Uint8()), NodeState(r.Uint8()), r.Uint8(), readNodeInfo(r)}
	if err := o.validate(); err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
	}
	return o, r.End()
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
		if len(text) > galgo.NameMax || !utf8.ValidString(text) {
			return fmt.Errorf("the name, zone or address %q must be UTF-8 of at most %d bytes", text, galgo.NameMax)
		}
	}
	return nil
}

// AppendNodeInfo appends
//
//	size  field
//	   1  id         0..127
//	 1+n  name
//	  16  disk       not zero
//	 1+n  zone
//	   4  addresses  count, at most 16; each:
//	 1+n    listener
//	 1+n    host and port
func AppendNodeInfo(b []byte, n NodeInfo) []byte {
	b = stored.AppendName(append(stored.AppendName(append(b, uint8(n.ID)), n.Name), n.Disk[:]...), n.Zone)
	return stored.AppendList(b, n.Addresses, func(b []byte, a Address) []byte { return stored.AppendNames(b, a.Listener, a.HostPort) })
}

const nodeInfoSizeMin = 1 + 1 + 16 + 1 + 4

func readNodeInfo(r *stored.Reader) NodeInfo {
	address := func() Address { return Address{r.Name(0, galgo.NameMax), r.Name(0, galgo.NameMax)} }
	return NodeInfo{readNodeID(r), r.Name(0, galgo.NameMax), r.Array16(), r.Name(0, galgo.NameMax), stored.ReadList(r, AddressesMax, 2, address)}
}

func readNodeID(r *stored.Reader) membership.NodeID {
	id := r.Uint8()
	if id >= NodesMax {
		r.Fail(stored.ErrCorrupt, "node id %d, at most %d", id, NodesMax-1)
	}
	return membership.NodeID(id)
}

// ReadFounders reads the nodes of a cluster below schema.Level4, in which a node's id is its replica index in every group.
func ReadFounders(r *stored.Reader) []NodeInfo {
	founders := stored.ReadList(r, vsr.ReplicasMax, nodeInfoSizeMin, func() NodeInfo { return readNodeInfo(r) })
	if len(founders) == 0 {
		r.Fail(stored.ErrCorrupt, "the cluster has no founder")
	}
	for i, n := range founders {
		if int(n.ID) != i {
			r.Fail(stored.ErrCorrupt, "founder %d has the node id %d", i, n.ID)
		}
		checkDistinct(r, n, founders[:i])
	}
	return founders
}

func checkDistinct(r *stored.Reader, n NodeInfo, others []NodeInfo) {
	taken := slices.ContainsFunc(others, func(o NodeInfo) bool { return o.Name == n.Name || o.Disk == n.Disk })
	if taken || n.Name == "" || n.Disk == (DiskID{}) {
		r.Fail(stored.ErrCorrupt, "the name %q or the disk %x of node %d is empty, or belongs to another node", n.Name, n.Disk[:], n.ID)
	}
}

func (n *Node) size() int       { return len(appendNode(nil, n)) }
func (d RemovedDisk) size() int { return removedDiskSizeMin + len(d.Name) }

// appendNodes appends
//
//	size  field
//	   4  nodes              count; each, ascending by id:
//	   n    node             see AppendNodeInfo
//	   1    state            1 joining, 2 active, 3 draining
//	   8    admitted_op
//	   8    first_member_id  0 for a founder's first disk
//	   4  removed            count, at most 1000; each, oldest first:
//	  16    disk
//	 1+n    name
//	   8    op
//	   1    reason           0 removed, 1 replaced, 2 lost
func (nt *nodeTable) appendNodes(b []byte) []byte {
	b = le.AppendUint32(stored.AppendList(b, slices.Collect(nt.Nodes()), appendNode), uint32(cow.Len(nt.removed)))
	cow.Each(nt.removed, func(_ uint64, d RemovedDisk) bool {
		b = append(le.AppendUint64(stored.AppendName(append(b, d.Disk[:]...), d.Name), d.Op), d.reason())
		return true
	})
	return b
}

func appendNode(b []byte, n *Node) []byte {
	return stored.AppendUint64s(append(AppendNodeInfo(b, n.NodeInfo), uint8(n.State)), n.AdmittedOp, n.FirstMemberID)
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

func (nt *nodeTable) decodeNodes(r *stored.Reader, applied uint64) {
	var earlier []NodeInfo
	for range r.Count(NodesMax, nodeInfoSizeMin) {
		n := Node{readNodeInfo(r), NodeState(r.Uint8()), r.Uint64(), r.Uint64()}
		checkDistinct(r, n.NodeInfo, earlier)
		switch {
		case len(earlier) > 0 && n.ID <= earlier[len(earlier)-1].ID:
			r.Fail(stored.ErrCorrupt, "node %d is out of order", n.ID)
		case n.State < NodeJoining || n.State > NodeDraining:
			r.Fail(stored.ErrCorrupt, "node %d has the unknown state %d", n.ID, n.State)
		case n.AdmittedOp == 0 || n.AdmittedOp > applied:
			r.Fail(stored.ErrCorrupt, "node %d was admitted at op %d; the last applied op is %d", n.ID, n.AdmittedOp, applied)
		}
		nt.putNode(n)
		earlier = append(earlier, n.NodeInfo)
	}
	var before uint64
	for range r.Count(RemovedDisksMax, removedDiskSizeMin) {
		d, reason := RemovedDisk{Disk: r.Array16(), Name: r.Name(1, galgo.NameMax), Op: r.Uint64()}, r.Uint8()
		if d.Replaced, d.Lost = reason == reasonReplaced, reason == reasonLost; reason != d.reason() {
			r.Fail(stored.ErrCorrupt, "the disk %x was removed for the unknown reason %d", d.Disk[:], reason)
		}
		if _, inUse := nt.NodeWithDisk(d.Disk); inUse || d.Op <= before || d.Op > applied {
			r.Fail(stored.ErrCorrupt, "the disk %x, removed at op %d, is in use or out of order", d.Disk[:], d.Op)
		}
		nt.rememberRemoved(d)
		before = d.Op
	}
}
