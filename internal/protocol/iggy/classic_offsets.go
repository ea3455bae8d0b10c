package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/classic"
)

// getOffset responds with the stored offset of a consumer. The body is empty if no offset is stored
// or a resource does not exist.
func (c *classicConn) getOffset(ctx context.Context, r *classicRequest, m *classic.OffsetRequest) galgo.Code {
	o, code := c.Consumer().Offset(ctx, r.session.Actor, m.Consumer, m.Stream, m.Topic, m.Partition)
	if code == galgo.CodeOK && !o.Found {
		return galgo.CodeOK
	}
	return find(c, r, o, code, func(o *groups.Offset) classic.ConsumerOffset {
		return classic.ConsumerOffset{PartitionID: o.Partition, CurrentOffset: o.Current, StoredOffset: o.Stored}
	})
}

func (c *classicConn) storeOffset(ctx context.Context, r *classicRequest, m *classic.StoreOffsetRequest) galgo.Code {
	return c.writeOffset(ctx, r, &m.ConsumerTarget, func(to *groups.OffsetTarget, done func(partition.OffsetReply)) {
		c.Consumer().StoreOffset(to, m.Offset, done)
	})
}

func (c *classicConn) deleteOffset(ctx context.Context, r *classicRequest, m *classic.OffsetRequest) galgo.Code {
	code := c.writeOffset(ctx, r, &m.ConsumerTarget, func(to *groups.OffsetTarget, done func(partition.OffsetReply)) {
		c.Consumer().DeleteOffset(to, done)
	})
	if r.outcomeUnknown && code == galgo.CodeConsumerOffsetNotFound {
		return galgo.CodeOK // an earlier try has deleted it
	}
	return code
}

// writeOffset resolves the consumer and the partition, calls write, and waits for the result.
func (c *classicConn) writeOffset(
	ctx context.Context, r *classicRequest, m *classic.ConsumerTarget, write func(*groups.OffsetTarget, func(partition.OffsetReply)),
) galgo.Code {
	p, code := c.partitionOf(r, m)
	if code != galgo.CodeOK {
		return code
	}
	to, code := c.Consumer().OffsetTarget(r.session.Caller(r.number), m.Consumer, m.Stream, m.Topic, p)
	if code != galgo.CodeOK {
		return ownedElsewhere(code)
	}
	reply, ok := broker.Await(ctx, c.Conn, func(done func(partition.OffsetReply)) { write(&to, done) }, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	return ownedElsewhere(reply.Code)
}

// partitionOf returns the partition of an offset request. If the client names no partition, it is partition 0, or for a
// group member the partition that it polled last.
func (c *classicConn) partitionOf(r *classicRequest, m *classic.ConsumerTarget) (broker.Chosen, galgo.Code) {
	if m.Consumer.Kind != galgo.ConsumerGroup {
		return codec.Partition(m.Partition.ID), galgo.CodeOK // 0 if absent
	}
	assignment, code := c.assignment(r, m.Stream, m.Topic, m.Consumer.ID)
	if code != galgo.CodeOK || m.Partition.Present {
		return m.Partition, code
	}
	if last, ok := c.lastPolled[assignment.Group]; ok {
		return codec.Partition(last), galgo.CodeOK
	}
	if p := c.next(&assignment); p.Present {
		return p, galgo.CodeOK
	}
	return broker.Chosen{}, galgo.CodeNotResolvedConsumer
}

// ownedElsewhere translates the code for a partition that is assigned to another member.
func ownedElsewhere(code galgo.Code) galgo.Code {
	if code == galgo.CodeResourceNotFound {
		return galgo.CodeNotResolvedConsumer
	}
	return code
}
