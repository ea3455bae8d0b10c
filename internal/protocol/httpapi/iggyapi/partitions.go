package iggyapi

import (
	"errors"
	"fmt"
	"net/http"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type partitionInfo struct {
	ID            uint32           `json:"id"`
	CreatedAt     uint64           `json:"created_at"`
	SegmentsCount uint32           `json:"segments_count"`
	CurrentOffset uint64           `json:"current_offset"`
	Size          size             `json:"size"`
	MessagesCount uint64           `json:"messages_count"`
	Context       partitionContext `json:"context"`
	Members       []int            `json:"members"` // replica ids, not as base64
	InSync        []int            `json:"in_sync_members"`
}

func (p *params) partitionsOf(t *schema.TopicDetails) []partitionInfo {
	membersOf, op := p.r.Server.Broker.MembersIn(p.id("stream"), t.ID), p.r.Server.Broker.AppliedOp()
	return each(t.Partitions, func(i schema.PartitionInfo) partitionInfo {
		segments := max(i.SegmentsCount, 1) // as reads report it; the result of a create counts no segment yet
		at := partitionContext{Incarnation: i.Incarnation, MetadataOp: op}
		all, inSync := membersOf(i.ID)
		return partitionInfo{i.ID, i.CreatedAt, segments, i.CurrentOffset, size(i.Size), i.MessagesCount, at, asNumbers(all), asNumbers(inSync)}
	})
}

func (p *params) partitionsCount(n, least uint32) uint32 {
	if n < least || n > metadata.PartitionsPerRequestMax {
		p.fail(refuseField("partitions_count", galgo.CodeTooManyPartitions, "partitions_count is %d, want %d to %d", n, least, metadata.PartitionsPerRequestMax))
	}
	return n
}

func somePartitions(p *params, count uint32) schema.Body {
	return schema.PartitionsRequest{Stream: p.id("stream"), Topic: p.id("topic"), Count: p.partitionsCount(count, 1)}
}

func createPartitions(r *httpapi.Request) error {
	var in struct {
		Count uint32 `json:"partitions_count"`
	}
	p := paramsOf(r)
	p.body(&in)
	if _, err := p.change(schema.OperationCreatePartitions, somePartitions(p, in.Count)); err != nil {
		return err
	}
	return r.Bytes(http.StatusOK, "", nil)
}

func lastPartitions(p *params) schema.Body {
	return somePartitions(p, p.queryNumber("partitions_count", ""))
}

func oldestSegments(p *params) schema.Body {
	return schema.DeleteSegmentsRequest{
		Stream: p.id("stream"), Topic: p.id("topic"), PartitionID: p.pathNumber("partition"), Segments: p.queryNumber("segments_count", ""),
	}
}

// namePartition adds the partition id to a "partition not found" error, for routes whose path does
// not have it. Other errors are unchanged.
func namePartition(err error, id uint32) error {
	if e, ok := errors.AsType[*httpapi.Error](err); ok && e.Code == galgo.CodePartitionNotFound {
		e.Reason += fmt.Sprintf(" (partition_id %d)", id)
	}
	return err
}
