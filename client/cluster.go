package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// ClusterMetadata is the roster of a cluster.
type ClusterMetadata struct {
	Name  string
	Nodes []ClusterNode
}

// Append appends the roster as a server sends it.
func (m ClusterMetadata) Append(b []byte) []byte { return clusterToWire(m).Append(b) }

// ClusterNode is a node of the roster. A port of 0 is not offered.
type ClusterNode struct {
	Name      string
	Address   string // IP address or host name that clients can dial
	TCP       uint16
	QUIC      uint16
	HTTP      uint16
	WebSocket uint16
	Role      NodeRole
	Status    NodeStatus
}

// NodeRole is what a node is in its cluster: RoleLeader or RoleFollower.
type NodeRole uint8

// The roles of nodes.
const (
	RoleLeader   NodeRole = 0
	RoleFollower NodeRole = 1
)

// String is the role in a word.
func (r NodeRole) String() string { return wire.NodeRole(r).String() }

// NodeStatus is how a node is.
type NodeStatus uint8

// The states of nodes.
const (
	NodeHealthy     NodeStatus = 0
	NodeStarting    NodeStatus = 1
	NodeStopping    NodeStatus = 2
	NodeUnreachable NodeStatus = 3
	NodeMaintenance NodeStatus = 4
)

// String is the status in a word.
func (s NodeStatus) String() string { return wire.NodeStatus(s).String() }

// NodeGroups are the consensus groups of a node.
type NodeGroups struct {
	Replica uint8 // number of the node in the roster
	Groups  []GroupStatus
}

// Append appends the groups as a server sends them.
func (g NodeGroups) Append(b []byte) []byte { return nodeGroupsToWire(g).Append(b) }

// GroupStatus is a consensus group as one node sees it. There is one for each
// partition; group 0 is the metadata.
type GroupStatus struct {
	Group     uint64
	Stream    uint32
	Topic     uint32
	Partition uint32
	View      uint32
	LogView   uint32
	Head      uint64 // last op in the log of the node
	CommitMin uint64 // last op that the node has applied
	CommitMax uint64 // last op that the node knows to be committed
	State     GroupState
	Flags     GroupFlags
	Leader    uint8 // replica that leads View
}

// GroupState is where a node stands in the protocol of a consensus group.
type GroupState uint8

// The states of a node in a consensus group.
const (
	GroupNormal     GroupState = 0
	GroupViewChange GroupState = 1
	GroupRecovering GroupState = 2
)

// String is the state in a word.
func (s GroupState) String() string { return wire.GroupState(s).String() }

// GroupFlags say what a node is in a consensus group.
type GroupFlags uint8

// The flags of a group.
const (
	GroupPrimary      GroupFlags = 1 << iota // the node leads the group and takes writes
	GroupLed                                 // the group has a leader, as far as the node knows
	GroupReadable                            // what the node has applied is current
	GroupTransferring                        // the node takes a checkpoint from another one
)

// SteppedDown tells whether a node hands over a consensus group.
type SteppedDown struct {
	Group     uint64
	Outcome   StepDownOutcome
	Successor uint8 // replica that takes over, if Outcome is StepDownBegun
}

// StepDownOutcome says whether a node hands over a group, or why it does not.
type StepDownOutcome uint8

// The outcomes of StepDown.
const (
	StepDownBegun       StepDownOutcome = 0 // the successor takes over, or another node
	StepDownNotPrimary  StepDownOutcome = 1 // the node does not lead the group
	StepDownNoSuccessor StepDownOutcome = 2 // no other node is reached and caught up
	StepDownUnknown     StepDownOutcome = 3 // the node does not have the group
)

// String is the outcome in words.
func (o StepDownOutcome) String() string { return wire.StepDownOutcome(o).String() }

// ClusterMetadata reads the roster.
func (c *Client) ClusterMetadata(ctx context.Context) (ClusterMetadata, error) {
	return query(ctx, c, "cluster metadata", wire.CommandGetClusterMetadata, nil, decodeAs(wire.DecodeClusterMetadata, clusterOf))
}

// Groups reads the consensus groups of the node that the client is connected to.
func (c *Client) Groups(ctx context.Context) (NodeGroups, error) {
	return query(ctx, c, "groups of the node", wire.CommandGetGroups, nil, decodeAs(wire.DecodeNodeGroups, nodeGroupsOf))
}

// StepDown has the node that the client is connected to hand over the consensus groups that
// it leads to other nodes: all, or only the given ones. Group 0 is the metadata.
func (c *Client) StepDown(ctx context.Context, groups ...uint64) ([]SteppedDown, error) {
	asked := []wire.StepDownRequest{{All: true}}
	if len(groups) > 0 {
		asked = nil
		for _, g := range groups {
			asked = append(asked, wire.StepDownRequest{Group: g})
		}
	}
	var all []SteppedDown
	for _, req := range asked {
		reply, err := query(ctx, c, "step down", wire.CommandStepDown, req, wire.DecodeStepDownReply)
		if err != nil {
			return all, err
		}
		all = append(all, each(reply.Groups, steppedDownOf)...)
	}
	return all, nil
}
