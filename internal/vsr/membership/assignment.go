package membership

import "galgo/internal/vsr"

// Assignment says which members a group has, and which it should have. The group itself is in Epoch or, during a
// reassignment, in the next one.
type Assignment struct {
	Epoch    vsr.Epoch
	Recorded List // of Epoch
	// Wanted is empty unless the group has a reassignment. A cancellation does not change it.
	Wanted    List
	Cancelled bool
}

// Reassigning reports whether the group has a reassignment, even a cancelled one.
func (a Assignment) Reassigning() bool { return a.Wanted.Len() > 0 }

// Initial returns the members of epoch 0, which are not in the group's log. The list is empty once a later epoch is recorded.
func (a Assignment) Initial() List {
	if a.Epoch > 0 {
		return List{}
	}
	return a.Recorded
}

// Nodes returns the nodes that should have a replica.
func (a Assignment) Nodes() NodeSet { return a.Recorded.Set().Union(a.Wanted.Set()) }

// OperationReconfigure is the operation that changes the members of a group. A state machine ignores it.
const OperationReconfigure = vsr.OperationReconfigure
