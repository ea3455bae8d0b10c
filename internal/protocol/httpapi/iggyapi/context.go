package iggyapi

import (
	"encoding/json"

	"galgo"
	"galgo/internal/protocol/httpapi"
)

// partitionContext says to which offsets of a partition a response refers. A client may bring it back with a poll, a send or an
// offset write, which is refused if the partition was purged or created again in between. The zero value is not checked.
type partitionContext struct {
	Incarnation     uint64 `json:"incarnation"`
	OwnerGeneration uint64 `json:"owner_generation"`
	MetadataOp      uint64 `json:"metadata_op"`
}

// incarnation returns the incarnation that a request expects. It first lets this node catch up with the one that has made
// the context, because an older view of the metadata would refuse the request wrongly.
func (p *params) incarnation(c partitionContext) uint64 {
	switch {
	case c.OwnerGeneration != 0:
		p.fail(refuseField("context", galgo.CodeConsumerGroupPartitionNotOwned, "the context is that of a member of a consumer group").
			Advise("use the context of the topic, or of a poll over HTTP"))
	case p.err == nil && c.MetadataOp > p.r.Server.Broker.AppliedOp():
		p.fail(p.r.CatchUp())
	}
	return c.Incarnation
}

// contextInQuery reads the parameter context, whose value is JSON.
func (p *params) contextInQuery() (c partitionContext) {
	if err := json.Unmarshal([]byte(p.get("context", "null")), &c); err != nil {
		p.fail(httpapi.Invalid("context", "context is not the JSON object of a response: %v", err))
	}
	return c
}
