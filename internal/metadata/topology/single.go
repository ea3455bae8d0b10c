package topology

import (
	"slices"

	"galgo/internal/metadata/cow"
)

// noLinks is the only address of a single node.
var noLinks = Address{Listener: "none"}

// SingleNode is what the metadata stores about a node without links. It gets its real name with its first addresses.
func SingleNode(disk DiskID) NodeInfo {
	return NodeInfo{Name: "single", Disk: disk, Addresses: []Address{noLinks}}
}

// IsSingle reports whether the only node is a SingleNode.
func (nt *nodeTable) IsSingle() bool {
	n, ok := nt.Node(0)
	return ok && cow.Len(nt.byID) == 1 && slices.Contains(n.Addresses, noLinks)
}
