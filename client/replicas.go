package client

import (
	"context"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// TopicReplicas says which nodes have the partitions of a topic. The option [galgo.OptionReplicas] sets their number.
type TopicReplicas struct {
	Replicas   int                 `json:"replicas"`   // that each partition should have
	Partitions []PartitionReplicas `json:"partitions"` // by id
}

// PartitionReplicas has the names of the nodes of a partition.
type PartitionReplicas struct {
	Primary string `json:"leader,omitempty"` // empty if the responding node knows of none
	// Replicas begins with the preferred primary. During a move, those that leave come last.
	Replicas []string `json:"replicas,omitempty"`
	InSync   []string `json:"in_sync,omitempty"` // reachable, and not catching up
	Adding   []string `json:"adding,omitempty"`
	Removing []string `json:"removing,omitempty"`
	Pinned   bool     `json:"pinned,omitempty"` // see MovePartition
}

// TopicReplicas describes a topic on which the caller has any permission.
func (a Admin) TopicReplicas(ctx context.Context, stream, topic galgo.Identifier) (TopicReplicas, error) {
	call := describe("get the replicas of topic", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return TopicReplicas{}, err
	}
	return query(ctx, a.c, call, wire.CommandGetReplicas, schema.TopicRequest{Stream: stream, Topic: topic}, decodeJSON[TopicReplicas])
}

// PartitionMove names a partition, and one of Nodes, Cancel and Unpin.
type PartitionMove struct {
	Stream    galgo.Identifier `json:"stream"`
	Topic     galgo.Identifier `json:"topic"`
	Partition uint32           `json:"partition"`
	// Nodes begins with the preferred primary. If it is shorter than the topic's replicas, current ones make up the rest.
	Nodes  []string `json:"nodes,omitempty"`
	Cancel bool     `json:"cancel,omitempty"` // the move that is under way
	Unpin  bool     `json:"unpin,omitempty"`
}

// MovePartition begins to move a partition to other nodes, and pins it: the cluster then does not move it to even out the
// load. It needs level 4, the permission manage_servers, and any permission on the topic. If the cluster is moving the
// partition already, the server cancels that move. It waits up to five seconds for that, and so do the client's other calls to that node.
func (a Admin) MovePartition(ctx context.Context, m PartitionMove) error {
	call := describe("move partition", m.Stream, "/", m.Topic, "/", m.Partition)
	if err := checkTarget(call, m.Stream, m.Topic); err != nil {
		return err
	}
	_, err := explained[struct{}](ctx, a.c, call, wire.CommandMovePartition, m, retryAlways)
	return err
}
