package client

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// TopicReplicas describes a topic on which the caller has any permission.
func (a Admin) TopicReplicas(ctx context.Context, stream, topic galgo.Identifier) (TopicReplicas, error) {
	call := describe("get the replicas of topic", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return TopicReplicas{}, err
	}
	return query(ctx, a.c, call, wire.CommandGetReplicas, schema.TopicRequest{Stream: stream, Topic: topic}, decodeJSON[TopicReplicas])
}

// MovePartition begins to move a partition to other nodes, and pins it: the cluster then does not move it to even out the
// load. It needs the permission manage_servers, and any permission on the topic. If the cluster is moving the
// partition already, the server cancels that move. It waits up to five seconds for that, and so do the client's other calls to that node.
func (a Admin) MovePartition(ctx context.Context, m PartitionMove) error {
	call := describe("move partition", m.Stream, "/", m.Topic, "/", m.Partition)
	if err := checkTarget(call, m.Stream, m.Topic); err != nil {
		return err
	}
	return tell(ctx, a.c, call, adminapi.MovePartition, adminapi.PartitionMove(m))
}
