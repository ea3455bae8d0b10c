package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// ClusterMetadata is the membership of a cluster.
type ClusterMetadata struct {
	Name  string
	Nodes []ClusterNode
}

// Append appends the wire encoding of m to b.
func (m ClusterMetadata) Append(b []byte) []byte { return clusterToWire(m).Append(b) }

// ClusterNode is a cluster member and its client ports. A port of 0 means that the transport is
// disabled.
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

// NodeRole is the role of a node in its cluster: RoleLeader or RoleFollower.
type NodeRole uint8

// The roles of nodes.
const (
	RoleLeader   NodeRole = 0
	RoleFollower NodeRole = 1
)

// String returns the name of the role.
func (r NodeRole) String() string { return wire.NodeRole(r).String() }

// NodeStatus is the health of a node.
type NodeStatus uint8

// The states of nodes.
const (
	NodeHealthy     NodeStatus = 0
	NodeStarting    NodeStatus = 1
	NodeStopping    NodeStatus = 2
	NodeUnreachable NodeStatus = 3
	NodeMaintenance NodeStatus = 4
)

// String returns the name of the status.
func (s NodeStatus) String() string { return wire.NodeStatus(s).String() }

// NodeGroups holds the status of each consensus group on one node.
type NodeGroups struct {
	Replica uint8 // replica number of the node
	Groups  []GroupStatus
}

// Append appends the wire encoding of g to b.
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
	Leader    uint8 // the primary of View
}

// GroupState is the Viewstamped Replication status of a node in a consensus group.
type GroupState uint8

// The states of a node in a consensus group.
const (
	GroupNormal     GroupState = 0
	GroupViewChange GroupState = 1
	GroupRecovering GroupState = 2
	GroupLearner    GroupState = 3 // the replica copies committed operations, and does not vote
)

// String returns the name of the state.
func (s GroupState) String() string { return wire.GroupState(s).String() }

// GroupFlags describe the role and health of a node in a consensus group.
type GroupFlags uint8

// The flags of a group.
const (
	GroupPrimary      GroupFlags = 1 << iota // the node is the primary and accepts writes
	GroupLed                                 // the node knows of a live primary
	GroupReadable                            // the node's applied state is up to date
	GroupTransferring                        // the node is receiving a checkpoint from a peer
)

// SteppedDown is the result of a step-down for one consensus group.
type SteppedDown struct {
	Group     uint64
	Outcome   StepDownOutcome
	Successor uint8 // replica that takes over, if Outcome is StepDownBegun
}

// StepDownOutcome says whether a node hands over a group, or why it does not.
type StepDownOutcome uint8

// The outcomes of StepDown.
const (
	StepDownBegun       StepDownOutcome = 0 // the successor, or another node, becomes the primary
	StepDownNotPrimary  StepDownOutcome = 1 // the node is not the primary
	StepDownNoSuccessor StepDownOutcome = 2 // no other node is reachable and caught up
	StepDownUnknown     StepDownOutcome = 3 // the node does not have the group
)

// String describes the outcome.
func (o StepDownOutcome) String() string { return wire.StepDownOutcome(o).String() }

// ClusterMetadata returns the nodes of the cluster and their roles.
func (c *Client) ClusterMetadata(ctx context.Context) (ClusterMetadata, error) {
	const name = "cluster metadata"
	a, err := c.do(ctx, c.calls.newCall(name, wire.CommandGetClusterMetadata, nil))
	if err != nil {
		return ClusterMetadata{}, err
	}
	if a.header.Context == wire.ContextSpread { // The server has changed the list for the sake of Iggy's clients.
		return query(ctx, c, name, wire.CommandGetAllNodes, nil, decodeAs(wire.DecodeAllNodes, clusterOf))
	}
	m, err := wire.DecodeClusterMetadata(a.payload)
	if err != nil {
		return ClusterMetadata{}, undecodable(name, wire.CommandGetClusterMetadata, err)
	}
	return clusterOf(m), nil
}

// Groups reads the consensus groups of the node that the client is connected to.
func (c *Client) Groups(ctx context.Context) (NodeGroups, error) {
	return query(ctx, c, "groups of the node", wire.CommandGetGroups, nil, decodeAs(wire.DecodeNodeGroups, nodeGroupsOf))
}

// StepDown asks the connected node to hand over the consensus groups whose primary it is: the given
// groups, or all if none is given. Group 0 is the metadata.
func (c *Client) StepDown(ctx context.Context, groups ...uint64) ([]SteppedDown, error) {
	requests := []wire.StepDownRequest{{All: true}}
	if len(groups) > 0 {
		requests = nil
		for _, g := range groups {
			requests = append(requests, wire.StepDownRequest{Group: g})
		}
	}
	var all []SteppedDown
	for _, req := range requests {
		reply, err := query(ctx, c, "step down", wire.CommandStepDown, req, wire.DecodeStepDownReply)
		if err != nil {
			return all, err
		}
		all = append(all, each(reply.Groups, steppedDownOf)...)
	}
	return all, nil
}
