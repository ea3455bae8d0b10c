package adminapi

import "galgo"

// MovePartition needs two permissions, so its row names none.
var MovePartition = define[PartitionMove, None](Call{Command: 9082, Name: "partition.move"})

// PartitionMove names a partition, and one of Nodes, Cancel and Unpin.
//
//client:copy
type PartitionMove struct {
	Stream    galgo.Identifier `json:"stream"`
	Topic     galgo.Identifier `json:"topic"`
	Partition uint32           `json:"partition"`
	// Nodes begins with the preferred primary. If it is shorter than the topic's replicas, current ones make up the rest.
	Nodes  []string `json:"nodes,omitempty"`
	Cancel bool     `json:"cancel,omitempty"` // the move that is under way
	Unpin  bool     `json:"unpin,omitempty"`
}

// TopicReplicas says which nodes have the partitions of a topic. The option [galgo.OptionReplicas] sets their number.
//
//client:copy
type TopicReplicas struct {
	Replicas   int                 `json:"replicas"`   // that each partition should have
	Partitions []PartitionReplicas `json:"partitions"` // by id
	Nodes      []ReplicaNode       `json:"nodes" client:"-"`
	Responding string              `json:"responding" client:"-"`
}

// PartitionReplicas has the names of the nodes of a partition.
//
//client:copy
type PartitionReplicas struct {
	Primary string `json:"leader,omitempty"` // empty if the responding node knows of none
	// Replicas begins with the preferred primary. During a move, those that leave come last.
	Replicas []string `json:"replicas" client:"replicas,omitempty"`
	InSync   []string `json:"in_sync" client:"in_sync,omitempty"` // reachable, and not catching up
	Adding   []string `json:"adding,omitempty"`
	Removing []string `json:"removing,omitempty"`
	Pinned   bool     `json:"pinned,omitempty"` // see MovePartition
}

// ReplicaNode is a healthy node, with the addresses that are advertised to the client.
type ReplicaNode struct {
	Name      string `json:"name"`
	Address   string `json:"address"`
	TCP       uint16 `json:"tcp_port"`
	QUIC      uint16 `json:"quic_port"`
	WebSocket uint16 `json:"websocket_port"`
}
