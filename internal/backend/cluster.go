package backend

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// NodeRole is what a node is in its cluster.
type NodeRole uint8

// The roles of nodes. The one that leads the metadata is the leader.
const (
	RoleLeader NodeRole = iota
	RoleFollower
)

// NodeStatus is how a node is.
type NodeStatus uint8

// The states of nodes.
const (
	NodeHealthy NodeStatus = iota
	NodeStarting
	NodeStopping
	NodeUnreachable
)

// Node is a node of the cluster, as clients are told of it. A port of 0 is not offered.
type Node struct {
	Name      string
	Replica   uint8
	Address   string // IP address or host name that clients can dial
	TCP       uint16
	QUIC      uint16
	HTTP      uint16
	WebSocket uint16
	Role      NodeRole
	Status    NodeStatus
	// Level is what the last handshake with the node proves, or 0 if there was none. For this node it
	// is the highest level that it allows.
	Level schema.Level
}

// Roster is the cluster; Self is the index of this node.
type Roster struct {
	Name   string
	ID     metadata.ClusterID // zero below schema.Level3
	Nodes  []Node
	Self   int
	Levels Levels
}

// Lacking names the nodes that are known to run a release below a level which the cluster does not support.
func (r Roster) Lacking(level schema.Level) (names []string) {
	if r.Levels.Supports(level) {
		return nil
	}
	for _, n := range r.Nodes {
		if n.Level != 0 && n.Level < level {
			names = append(names, n.Name)
		}
	}
	return names
}

// GroupStatus is how this node stands in a consensus group. Group 0 is the metadata.
type GroupStatus struct {
	Group                    uint64
	Stream, Topic, Partition uint32
	View, LogView            uint32
	Head                     uint64 // last op in the log here
	CommitMin                uint64 // last op applied here
	CommitMax                uint64 // last op known here to be committed
	State                    uint8  // of the replica, as the core counts them
	Leader                   uint8  // replica that leads View
	Primary                  bool   // this node may propose now
	Led                      bool   // Leader leads, as far as is known here
	Readable                 bool   // what is applied here is not of the past
	Transferring             bool   // this node takes a checkpoint from another
}

// StepDown has this node give up the groups that it leads.
type StepDown struct {
	All   bool   // every group
	Group uint64 // else this one
}

// StepDownOutcome is what became of a group that was to be given up.
type StepDownOutcome uint8

// The outcomes.
const (
	StepDownBegun       StepDownOutcome = iota // the view ends; the successor takes over, or another
	StepDownNotPrimary                         // this node does not lead the group
	StepDownNoSuccessor                        // no other replica is heard and caught up
	StepDownUnknown                            // this node does not have the group
)

// SteppedDown is the outcome for a group.
type SteppedDown struct {
	Group     uint64
	Outcome   StepDownOutcome
	Successor uint8 // replica, if it has begun
}
