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
	ID            uint32 `json:"id"`
	CreatedAt     uint64 `json:"created_at"`
	SegmentsCount uint32 `json:"segments_count"`
	CurrentOffset uint64 `json:"current_offset"`
	Size          size   `json:"size"`
	MessagesCount uint64 `json:"messages_count"`
}

func partitionOf(p schema.PartitionInfo) partitionInfo {
	segments := max(p.SegmentsCount, 1) // as reads report it; the result of a create counts no segment yet
	return partitionInfo{p.ID, p.CreatedAt, segments, p.CurrentOffset, size(p.Size), p.MessagesCount}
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
