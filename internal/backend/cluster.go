package backend

import (
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

type NodeRole uint8

// The primary of the metadata group is reported as the leader.
const (
	RoleLeader NodeRole = iota
	RoleFollower
)

// NodeStatus is the health of a node, as this node sees it.
type NodeStatus uint8

const (
	NodeHealthy NodeStatus = iota
	NodeStarting
	NodeStopping
	NodeUnreachable
)

// Node is a cluster node, as it is advertised to clients. A port of 0 is disabled.
type Node struct {
	Name      string
	Replica   membership.NodeID
	Address   string // IP address or host name that clients can dial
	TCP       uint16
	QUIC      uint16
	HTTP      uint16
	WebSocket uint16
	Broker    uint16 // the port at which the node is a broker for Kafka's clients; 0 on a single node
	// BrokerExternal is the host:port that the node has announced for Kafka's clients of a second network, if any.
	BrokerExternal string
	Zone           string
	Role           NodeRole
	Status         NodeStatus
	// MovedAt is when the local node has last seen the addresses change, or zero if it has not since its start.
	MovedAt time.Time
	// CatchingUp means that the node says that some of its replicas are far behind. It is not a NodeStatus,
	// because the node forwards writes and may lead other groups, so clients must still be told of it.
	CatchingUp bool
}

// Membership lists the nodes of the cluster. Self is the index of this node.
type Membership struct {
	Name    string
	Unnamed bool // Name is a default, and no value for cluster.name.
	ID      metadata.ClusterID
	Nodes   []Node
	Self    int
	// LevelAllowed is the highest level that the release and the settings of this node allow.
	LevelAllowed schema.Level
}

// GroupStatus is the state of this node's replica of a consensus group. Group 0 is the metadata.
type GroupStatus struct {
	Group                    uint64
	Stream, Topic, Partition uint32
	View, LogView            uint32
	Head                     uint64            // last op in the log here
	CommitMin                uint64            // last op applied here
	CommitMax                uint64            // last op known here to be committed
	State                    uint8             // a vsr.Status
	Leader                   membership.NodeID // the primary of View
	Primary                  bool              // this node may propose now
	Led                      bool              // Leader is known to be active
	Readable                 bool              // the local state is recent enough to serve reads
	Transferring             bool              // this node is receiving a checkpoint from another
	Moving                   bool              // see replica.Status
}

// StepDown requests that this node give up the primary role.
type StepDown struct {
	All   bool   // every group
	Group uint64 // else this one
}

// StepDownOutcome is the result of a step-down in one group.
type StepDownOutcome uint8

const (
	StepDownBegun       StepDownOutcome = iota // a view change has begun
	StepDownNotPrimary                         // this node does not lead the group
	StepDownNoSuccessor                        // no other replica is reachable and caught up
	StepDownUnknown                            // this node does not have the group
)

// SteppedDown is the outcome of a step-down in one consensus group.
type SteppedDown struct {
	Group     uint64
	Outcome   StepDownOutcome
	Successor membership.NodeID // the node that is asked to take over, with StepDownBegun
}
