package broker

import (
	"context"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Change is a change of streams, topics, partitions, groups, users or tokens that a client asks for. Those with a
// password or a token, and those of permissions, have functions of their own: see CreateUser.
type Change struct {
	Operation schema.Operation
	Body      []byte // as schema has it; belongs to the node from now on

	fields schema.Body // of Body, if they are known
}

// ChangeOf makes a change from its fields.
func ChangeOf(op schema.Operation, fields schema.Body) Change {
	return Change{op, fields.Append(nil), fields}
}

// RequestID tells a request that comes again from a new one. Each request of a session has a higher number than the
// one before; one with a number that was used gets the answer of then. The sum is of the request's bytes, and 0
// if nobody has it: a number that was used for other bytes gets no answer.
type RequestID struct {
	Number uint64
	Sum    [16]byte

	// Entry is set by Once: the op that made the guest's entry in the client table. Under another one no repeat is recognised.
	Entry uint64

	sessionless bool // the change is that of a guest, see Once
}

// Change runs a change for a session, at most once, and waits for it.
func (c *Conn) Change(ctx context.Context, s *Session, r RequestID, change Change) metadata.Response {
	if notify := c.broker.beforeUserDeletion.Load(); notify != nil && change.Operation == schema.OperationDeleteUser {
		(*notify)()
	}
	s.token.noteChange(&change)
	view := c.broker.backend.View()
	audited := c.broker.audit.BeginChange(view, s.Actor, c.Address, audit.Operation{
		Operation: change.Operation, Body: change.Body, Fields: change.fields, Retry: isRetry(view, s, r),
	})
	reply, ok := c.propose(ctx, metadata.Request{
		Operation: change.Operation, Client: s.Client, Session: s.Epoch,
		Request: r.Number, RequestSum: r.Sum, User: s.Actor.User, Body: change.Body,
	}, audited.Write)
	if !ok {
		reply = metadata.Response{Outcome: metadata.OutcomeResult, Operation: change.Operation, Code: galgo.CodeTransientNotCommitted}
	}
	audited.Write(reply)
	c.reportLimits(&reply)
	switch reply.Outcome {
	case metadata.OutcomeReply:
		if change.Operation == schema.OperationLeaveConsumerGroup {
			if left, err := schema.DecodeGroupRequest(change.Body); err == nil {
				s.fences.Forget(c.broker.backend.View(), left, s.Client)
			}
		}
		reply.Body = completeNewTopics(&reply)
	case metadata.OutcomeEvict:
		// The session is gone at the node too: there is nothing to detach.
		c.broker.registry.unbind(c, s)
	}
	return reply
}

// refused is the answer to a change that does not reach the node: one that may be accepted later, or one that was
// wrong.
func refused(op schema.Operation, code galgo.Code) metadata.Response {
	outcome := metadata.OutcomeStatus
	if code.Retriable() {
		outcome = metadata.OutcomeResult
	}
	return metadata.Response{Outcome: outcome, Operation: op, Code: code}
}

// completeNewTopics is the body of an answer, with all that clients are told of the topics that it made: the state keeps
// a shorter answer.
func completeNewTopics(reply *metadata.Response) []byte {
	switch reply.Operation {
	case schema.OperationBundle:
		return schema.WithNewTopics(reply.Body, completeNewTopic)
	case schema.OperationCreateTopicWithAssignments:
		if code, payload, err := schema.SplitResult(reply.Body); err == nil && code == galgo.CodeOK {
			return append(schema.AppendResultOK(nil), completeNewTopic(payload)...)
		}
	}
	return reply.Body
}

func completeNewTopic(payload []byte) []byte {
	details, err := schema.DecodeTopicDetails(payload)
	if err != nil {
		return payload
	}
	details.AddDurabilityOptions()
	return details.Append(nil)
}
