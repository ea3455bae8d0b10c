package topology

import (
	"math"
	"slices"
	"strings"

	"galgo/internal/metadata/cow"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// lostDiskPrefix begins the disk id of a lost node. No data directory has such an id.
const lostDiskPrefix = "lostdisk"

// IsLost reports whether a recovery has removed the disk of a node, and left the node because some groups name it.
func (n *Node) IsLost() bool { return strings.HasPrefix(string(n.Disk[:]), lostDiskPrefix) }

// LostNode finds a disk that a recovery has removed, by the name of its node.
func (nt *nodeTable) LostNode(name string) (RemovedDisk, bool) {
	for d := range cow.Values(nt.removed, 0, math.MaxUint64) {
		if d.Lost && d.Name == name {
			return d, true
		}
	}
	return RemovedDisk{}, false
}

// HasLostNodes reports whether the cluster remembers a disk that a recovery has removed.
func (nt *nodeTable) HasLostNodes() bool {
	for d := range cow.Values(nt.removed, 0, math.MaxUint64) {
		if d.Lost {
			return true
		}
	}
	return false
}

// BeginRecovery skips some member ids, which lost ops may have given out, and cancels all reassignments.
func (t *Table) BeginRecovery(skip uint64) {
	t.lastMemberID += skip
	for _, group := range slices.Collect(t.ReassignedGroups()) {
		t.cancel(t.AssignmentOf(group, 0))
	}
}

// Force gives a group a new epoch without a reassignment.
func (t *Table) Force(group uint64, epoch vsr.Epoch, members membership.List) {
	t.dropGroup(group)
	t.setPinned(group, false)
	t.addGroup(group, epoch, members)
}

// RemoveLost gives each removal one of the ops that were skipped, because that is its key.
func (t *Table) RemoveLost(lost membership.NodeSet, applied uint64) {
	op := applied - uint64(lost.Len())
	for id := range lost.Nodes() {
		old, _ := t.Node(id)
		op++
		t.rememberRemoved(RemovedDisk{Disk: old.Disk, Name: old.Name, Op: op, Lost: true})
		if t.ReplicasOn(id) == (ReplicaCounts{}) {
			cow.Delete(&t.byID, uint32(id))
			continue
		}
		n := Node{NodeInfo: NodeInfo{ID: id, Name: old.Name, Zone: old.Zone}, State: NodeDraining, AdmittedOp: op, FirstMemberID: t.newMemberID()}
		n.Disk = DiskID(le.AppendUint64([]byte(lostDiskPrefix), n.FirstMemberID))
		t.putNode(n)
	}
}
