package broker

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/position"
)

// Move is what a seek does in a partition: the group would go on at From, and is to go on at To.
type Move struct {
	Partition uint32
	From, To  uint64

	group, generation uint64 // in which the offsets count, as in a Mark
}

// PlanSeek says how to move a group that the query has found in these partitions. PollLast is the end.
func (q *Query) PlanSeek(e Entry, partitions []uint32, to galgo.PollingStrategy) ([]Move, galgo.Code) {
	if !q.May(metadata.RulePoll, e) {
		q.conn.Audit(q.by.Actor, "seek", galgo.CodeUnauthorized, aboutGroup(e)...)
		return nil, galgo.CodeUnauthorized
	}
	var moves []Move
	for _, id := range partitions {
		p, ok := q.view.Partition(e.Topic, id)
		if !ok {
			return nil, galgo.CodePartitionNotFound
		}
		from, _, code := q.conn.standing(q.ctx, p, e.Group.ID)
		if code != galgo.CodeOK {
			return nil, code
		}
		target, in, code := q.conn.peek(q.ctx, p, to, false)
		if code != galgo.CodeOK {
			return nil, code
		}
		moves = append(moves, Move{id, from.Offset, target.Offset, p.Group, in.generation})
	}
	return moves, galgo.CodeOK
}

// Seek makes moves, in order, and returns how many it made. Partitions take the offsets of a group from members only, so the
// guest is one for a moment. CodeConsumerGroupPartitionNotOwned says that the group has others, who would go on from where they are.
// CodeInvalidOffset says that a partition was purged since the plan, or that it or the group was made anew.
func (c *Conn) Seek(ctx context.Context, who *Identity, e Entry, moves []Move) (made int, code galgo.Code) {
	defer func() { c.auditSeek(who.Actor, e, moves, made, code) }()
	if e.Group.MemberCount() > 0 {
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	}
	step := func(run func() galgo.Code) galgo.Code { c.Begin(); return c.Insist(ctx, run) }
	var s *Session
	if code = step(func() galgo.Code {
		in, no := c.openSession(ctx, c.broker.sessionlessID(who.Actor, ""), who, schema.OperationLogout)
		if s = in.Session; no.End != 0 {
			return galgo.CodeUnauthenticated
		}
		return no.Code
	}); code != galgo.CodeOK {
		return 0, code
	}
	defer c.leave(ctx, s)
	// By name: the ids of streams and topics are reused.
	g := schema.GroupRequest{Stream: galgo.NamedID(e.Stream.Name), Topic: galgo.NamedID(e.Topic.Name), Group: galgo.NamedID(e.Group.Name)}
	if code = step(func() galgo.Code { return c.joinAlone(ctx, s, g) }); code != galgo.CodeOK {
		return 0, code
	}
	for i, m := range moves {
		if code = step(func() galgo.Code { return c.move(ctx, s.Caller(uint64(i)+2), g, e.Group.ID, m) }); code != galgo.CodeOK {
			return i, code
		}
	}
	return len(moves), galgo.CodeOK
}

func (c *Conn) joinAlone(ctx context.Context, s *Session, g schema.GroupRequest) galgo.Code {
	a := c.Change(ctx, s, Repeat{Number: 1}, ChangeOf(schema.OperationJoinConsumerGroup, g))
	if a.Outcome != metadata.OutcomeReply {
		return cmp.Or(a.Code, galgo.CodeUnauthenticated)
	}
	if code, _, err := schema.SplitResult(a.Body); err != nil || code != galgo.CodeOK {
		return cmp.Or(code, galgo.CodeError)
	}
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	for joined := range c.broker.backend.View().Memberships(s.Client) {
		if joined.MemberCount() > 1 {
			return galgo.CodeConsumerGroupPartitionNotOwned
		}
	}
	return galgo.CodeOK
}

func (c *Conn) move(ctx context.Context, who Caller, g schema.GroupRequest, groupID uint32, m Move) galgo.Code {
	target, code := c.OffsetTarget(who, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: g.Group}, g.Stream, g.Topic, Chosen{ID: m.Partition, Present: true})
	if code == galgo.CodeOK {
		p, exists := c.broker.backend.View().PartitionOf(target.group)
		if !exists || p.Group != m.group || p.PurgeGeneration != m.generation || target.request.Key != groupID {
			return galgo.CodeInvalidOffset
		}
		_, code = c.askOffset(ctx, func(done func(partition.OffsetReply)) {
			if offset, store := position.Before(m.To); store {
				c.StoreOffset(&target, offset, done)
			} else {
				c.DeleteOffset(&target, done)
			}
		})
	}
	switch code {
	case galgo.CodeConsumerOffsetNotFound:
		return galgo.CodeOK
	case galgo.CodeResourceNotFound:
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	return code
}

// leave waits for the logout, so that the next seek finds no member. If that fails it is repeated in the background.
func (c *Conn) leave(ctx context.Context, s *Session) {
	c.Begin()
	if a, ok := c.propose(ctx, logoutRequest(s, Repeat{}), nil); !ok || isRetriable(a) {
		c.Forget(s)
	}
}
