package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// PartitionContext says to which partition and owner a position refers, in protocol 0.12: [u64 incarnation][u64 owner
// generation][u64 metadata op]. Clients send back what they have received.
type PartitionContext struct {
	Incarnation     uint64
	OwnerGeneration uint64 // 0 for a consumer that is in no group
	MetadataOp      uint64 // in a request, the least that the node must have applied
}

// PartitionContextSize is the length in bytes of a PartitionContext.
const PartitionContextSize = 24

func (p PartitionContext) Append(b []byte) []byte {
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(b, p.Incarnation), p.OwnerGeneration), p.MetadataOp)
}

func readPartitionContext(c *codec.Reader) PartitionContext {
	return PartitionContext{c.Uint64("incarnation"), c.Uint64("owner generation"), c.Uint64("metadata op")}
}

// RouteRequest asks for the primary of a partition: [ident stream][ident topic][u32 partition].
type RouteRequest struct {
	Stream, Topic galgo.Identifier
	Partition     uint32
}

func (r RouteRequest) Append(b []byte) []byte {
	return le.AppendUint32(codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic), r.Partition)
}

func DecodeRouteRequest(body []byte) (RouteRequest, error) {
	c := codec.NewReader("partition route", body)
	r := RouteRequest{c.Identifier("stream"), c.Identifier("topic"), c.Uint32("partition")}
	if c.Err() != nil {
		return RouteRequest{}, c.Err()
	}
	return r, nil
}

// Route is the response to partition.route: [u64 incarnation][u64 metadata op][u32 view][u32 partitions of the topic]
// [u8 replica id of the primary].
type Route struct {
	Incarnation, MetadataOp uint64
	View, Partitions        uint32
	Primary                 uint8
}

func (r Route) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint64(b, r.Incarnation), r.MetadataOp)
	return append(le.AppendUint32(le.AppendUint32(b, r.View), r.Partitions), r.Primary)
}

func DecodeRoute(body []byte) (Route, error) {
	c := codec.NewReader("route", body)
	r := Route{c.Uint64("incarnation"), c.Uint64("metadata op"), c.Uint32("view"), c.Uint32("partitions"), c.Uint8("primary")}
	if err := c.End(); err != nil {
		return Route{}, err
	}
	return r, nil
}
