package topology

import (
	"iter"
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// Limits of the table of nodes.
const (
	// NodesMax is the number of node ids: 0 .. NodesMax-1.
	NodesMax = membership.NodesMax
	// AddressesMax limits the addresses of a node.
	AddressesMax = 16
	// RemovedDisksMax is how many removed disks are remembered. An older one is refused as unknown.
	RemovedDisksMax = 1000
)

// DiskID identifies a data directory. It is random, and not zero.
type DiskID [16]byte

// Address says where one of a node's listeners is reached. The state machine does not interpret it.
type Address struct{ Listener, HostPort string }

// NodeInfo is what a node says about itself. Ids, names and disks are unique in the cluster.
type NodeInfo struct {
	ID        membership.NodeID // is used again after a removal
	Name      string
	Disk      DiskID
	Zone      string // may be empty
	Addresses []Address
}

// NodeState says whether a node should get replicas. It guides the primary's choices, and restricts no operation.
type NodeState uint8

// The states. The numbers are stored.
const (
	NodeJoining  NodeState = 1 + iota // its disk is admitted, and may still lack the metadata
	NodeActive                        // it takes new replicas
	NodeDraining                      // its replicas move away, so that it can be removed
)

func (s NodeState) String() string { return [...]string{"none", "joining", "active", "draining"}[s] }

// Node is a node of the cluster, with its current disk.
type Node struct {
	NodeInfo
	State NodeState
	// AdmittedOp is the op that admitted the disk.
	AdmittedOp uint64
	// FirstMemberID is the member id of the disk's replica of the metadata, and 0 for a founder. A member of this node with
	// a lower id was on a former disk.
	FirstMemberID uint64
}

// RemovedDisk is a disk that can never be part of the cluster again.
type RemovedDisk struct {
	Disk     DiskID
	Name     string // of its node
	Op       uint64 // that removed it
	Replaced bool   // Its node has stayed, with another disk.
	Lost     bool   // A recovery has removed it.
}

// Refusal tells the operator why the disk is refused.
func (d RemovedDisk) Refusal() error {
	if d.Lost {
		return galgo.Errorf(CodeNodeOutdated, "node %q was named as lost in galgo cluster recover, and the cluster has gone on without its data; "+
			"to add it again, start it with an empty data directory and --join", d.Name)
	}
	if d.Replaced {
		return galgo.Errorf(CodeNodeOutdated, "this data directory of node %q was replaced by another one at op %d; start the node with that one, "+
			"or with an empty one and --replace", d.Name, d.Op)
	}
	return galgo.Errorf(CodeNodeOutdated, "node %q was removed from the cluster at op %d; to add it again, start it with an empty data directory", d.Name, d.Op)
}

// nodeTable holds the nodes. It is empty below schema.Level4, and small enough to need no index.
type nodeTable struct {
	byID    cow.Map[uint32, *Node]
	removed cow.Map[uint64, RemovedDisk] // by the op that removed it
}

// Nodes yields the nodes, by id.
func (nt *nodeTable) Nodes() iter.Seq[*Node] { return cow.Values(nt.byID, 0, NodesMax) }

// CountNodes returns the length of Nodes.
func (nt *nodeTable) CountNodes() int { return cow.Len(nt.byID) }

// CountRemovedDisks returns how many removed disks are remembered.
func (nt *nodeTable) CountRemovedDisks() int { return cow.Len(nt.removed) }

// Staying returns the number of nodes that are not draining.
func (nt *nodeTable) Staying() (count int) {
	for n := range nt.Nodes() {
		if n.State != NodeDraining {
			count++
		}
	}
	return count
}

// Node finds a node by its id.
func (nt *nodeTable) Node(id membership.NodeID) (*Node, bool) { return cow.Get(nt.byID, uint32(id)) }

// NodeNamed finds a node by its name.
func (nt *nodeTable) NodeNamed(name string) (*Node, bool) {
	return nt.findNode(func(n *Node) bool { return n.Name == name })
}

// NodeWithDisk finds a node by its current disk.
func (nt *nodeTable) NodeWithDisk(disk DiskID) (*Node, bool) {
	return nt.findNode(func(n *Node) bool { return n.Disk == disk })
}

func (nt *nodeTable) findNode(matches func(*Node) bool) (*Node, bool) {
	for n := range nt.Nodes() {
		if matches(n) {
			return n, true
		}
	}
	return nil, false
}

// RemovedDisk finds one of the disks that were removed or replaced last.
func (nt *nodeTable) RemovedDisk(disk DiskID) (RemovedDisk, bool) {
	for d := range cow.Values(nt.removed, 0, math.MaxUint64) {
		if d.Disk == disk {
			return d, true
		}
	}
	return RemovedDisk{}, false
}

// HasNodes reports whether all the nodes exist.
func (nt *nodeTable) HasNodes(ids []membership.NodeID) bool {
	return !slices.ContainsFunc(ids, func(id membership.NodeID) bool { return !cow.Has(nt.byID, uint32(id)) })
}

func (nt *nodeTable) putNode(n Node) { cow.Set(&nt.byID, uint32(n.ID), &n) }

func (nt *nodeTable) rememberRemoved(d RemovedDisk) {
	cow.Set(&nt.removed, d.Op, d)
	if cow.Len(nt.removed) > RemovedDisksMax {
		oldest, _, _ := cow.At(nt.removed, 0)
		cow.Delete(&nt.removed, oldest)
	}
}

// Results of a NodeOp that has changed nothing. Table.CheckNodeOp has the reason.
const (
	// CodeNodeConflict means that a name or a disk belongs to another node, or that no node id is free.
	CodeNodeConflict = galgo.CodeInvalidConfiguration
	// CodeNodeOutdated means that the disk is not in the cluster, or that its node is in another state than expected.
	CodeNodeOutdated = galgo.CodeStaleClient
	// CodeNodeInUse refuses the removal of a node that a recorded or wanted list names.
	CodeNodeInUse = galgo.CodeLifecycleBusy
)

// CheckNodeOp returns the *galgo.Error with which an op is refused.
func (t *Table) CheckNodeOp(o *NodeOp) error {
	if err := o.validate(); err != nil {
		return galgo.Errorf(galgo.CodeInvalidCommand, "%v", err)
	}
	if !t.HasFounders() {
		return schema.Level3.Require(schema.Membership)
	}
	if d, ok := t.RemovedDisk(o.Disk); ok {
		if o.Step == NodeRemove && !d.Replaced {
			return nil // a retry
		}
		return d.Refusal()
	}
	if o.Step == NodeAdmit {
		return t.checkAdmission(o)
	}
	n, ok := t.NodeWithDisk(o.Disk)
	if !ok {
		return galgo.Errorf(CodeNodeOutdated, "no node of this cluster has the disk %x; check that the data directory belongs to this cluster", o.Disk[:])
	}
	isRetry := o.Step == NodeSetState && n.State == o.State
	if o.From != 0 && o.From != n.State && !isRetry {
		return galgo.Errorf(CodeNodeOutdated, "node %q is %v, and no longer %v; repeat the request if it still applies", n.Name, n.State, o.From)
	}
	if !isRetry && t.Staying() < int(o.Staying) {
		return galgo.Errorf(CodeNodeOutdated, "another node has begun to drain meanwhile; repeat the request for node %q if it still applies", n.Name)
	}
	if c := t.ReplicasOn(n.ID); o.Step == NodeRemove && c != (ReplicaCounts{}) {
		return galgo.Errorf(CodeNodeInUse, "node %q is a recorded member of %d groups and a wanted member of %d; drain it, and wait until its replicas have moved",
			n.Name, c.Recorded, c.Wanted)
	}
	return nil
}

func (t *Table) checkAdmission(o *NodeOp) error {
	owner, hasOwner := t.NodeWithDisk(o.Disk)
	former, nameTaken := t.NodeNamed(o.Name)
	switch {
	case hasOwner && owner.Name != o.Name:
		return galgo.Errorf(CodeNodeConflict, "the data directory belongs to node %q, not to %q; use that name, or an empty directory", owner.Name, o.Name)
	case nameTaken && !hasOwner && !o.Replace && !former.IsLost():
		return galgo.Errorf(CodeNodeConflict, "node %q is in the cluster with another data directory; mount that one, or use --replace if it is lost", o.Name)
	case !nameTaken && cow.Len(t.byID) >= NodesMax:
		return galgo.Errorf(CodeNodeConflict, "node %q cannot join, because the cluster has %d nodes, which is the limit; remove one first", o.Name, NodesMax)
	}
	return nil
}

// ApplyNodeOp runs an op that has passed CheckNodeOp, and returns the groups whose reassignment it has cancelled. changed is
// false if the table is as the op wants it.
func (t *Table) ApplyNodeOp(o *NodeOp, op uint64) (cancelled []uint64, changed bool) {
	old, known := t.NodeWithDisk(o.Disk)
	switch {
	case o.Step == NodeAdmit && !known:
		return t.admit(o.NodeInfo, op), true
	case o.Step == NodeUpdate && (o.Zone != old.Zone || !slices.Equal(o.Addresses, old.Addresses)):
		n := *old
		n.Zone, n.Addresses = o.Zone, o.Addresses
		if t.IsSingle() && o.Name != "" { // Only a state with schema.SingleNode has such a node.
			n.Name = o.Name
		}
		t.putNode(n)
	case o.Step == NodeSetState && o.State != old.State:
		n := *old
		n.State = o.State
		t.putNode(n)
	case o.Step == NodeRemove && known:
		cow.Delete(&t.byID, uint32(old.ID))
		t.rememberRemoved(RemovedDisk{Disk: old.Disk, Name: old.Name, Op: op})
	default:
		return nil, false
	}
	return nil, true
}

func (t *Table) admit(info NodeInfo, op uint64) (cancelled []uint64) {
	n := Node{NodeInfo: info, State: NodeJoining, AdmittedOp: op, FirstMemberID: t.newMemberID()}
	if former, ok := t.NodeNamed(info.Name); ok {
		n.ID = former.ID
		if former.State == NodeDraining && !former.IsLost() { // A new disk does not undo the operator's decision.
			n.State = NodeDraining
		}
		t.rememberRemoved(RemovedDisk{Disk: former.Disk, Name: former.Name, Op: op, Replaced: true})
		cancelled = t.cancelAllThatWant(n.ID)
	} else {
		n.ID = membership.NodeID(cow.LowestFree(t.byID))
	}
	t.putNode(n)
	return cancelled
}
