package iggy

import (
	"context"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// getOffset responds with the stored offset of a consumer or group, or with an empty body if no offset is stored.
// Reading a group's offset takes only read access to the topic, not membership.
func (c *conn) getOffset(ctx context.Context, r *request) {
	m, err := wire.DecodeGetOffsetRequest(r.body)
	if err != nil || !c.knows(m.Consumer) {
		c.respond(r, nil)
		return
	}
	o, code := r.worker.Consumer().Offset(ctx, r.session.Actor, m.Consumer, m.Stream, m.Topic, m.Partition)
	if isGroupMissing(code) || isTargetMissing(code) && code != galgo.CodePartitionNotFound {
		code = c.missingAtGet(code)
	}
	switch {
	case code != galgo.CodeOK:
		c.refuse(r, code)
	case c.v012 && r.Context.Incarnation != 0 && r.Context.Incarnation != o.Incarnation:
		c.refuse(r, galgo.CodeHistoryUnavailable)
	case !o.Found:
		c.respond(r, nil)
	default:
		c.respond(r, wire.ConsumerOffset{PartitionID: o.Partition, CurrentOffset: o.Current, StoredOffset: o.Stored}.Append(nil))
	}
}
