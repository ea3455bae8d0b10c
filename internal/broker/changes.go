package broker

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Change is a client's request to change streams, topics, partitions, groups, users or tokens.
// Changes that carry a password, a token or permissions have methods of their own, such as
// Conn.CreateUser.
type Change struct {
	Operation schema.Operation
	Body      []byte // encoded by package schema; the backend takes ownership

	fields schema.Body // the decoded Body; may be nil
}

// ChangeOf encodes a change.
func ChangeOf(op schema.Operation, fields schema.Body) Change {
	return Change{op, fields.Append(nil), fields}
}

// RequestID distinguishes a retry from a new request. The numbers of a session increase, and a
// request that repeats a number gets the stored response. Sum is a hash of the request's bytes, or
// zero if the protocol has none. A request that repeats a number with another Sum is dropped.
type RequestID struct {
	Number uint64
	Sum    [16]byte

	// Entry is set by ChangeOnce to the op that created the entry in the client table. If it
	// differs between two attempts, the table has forgotten the first one and cannot recognise the
	// retry.
	Entry uint64

	sessionless bool // the change runs in ChangeOnce
}

// Change runs a change at most once, and waits for its response.
func (c *Conn) Change(ctx context.Context, s *Session, r RequestID, change Change) metadata.Response {
	if c.View().Level().CheckOperation(change.Operation) != nil { // A primary of the previous release would not say why.
		return refused(change.Operation, galgo.CodeFeatureUnavailable)
	}
	if notify := c.broker.beforeUserDeletion.Load(); notify != nil && change.Operation == schema.OperationDeleteUser {
		(*notify)()
	}
	view := c.broker.backend.View()
	if mayChangeTier(&change) && !isRetry(view, s, r) && !admitTier(c.QueryNode(ctx, s), &change) {
		return refused(change.Operation, galgo.CodeInvalidOptionValue)
	}
	if change.Operation == schema.OperationDeleteConsumerGroup && !view.Level().Has(schema.GroupCreators) && !isRetry(view, s, r) {
		code := c.admitGroupDeletion(ctx, s.Actor, change.Body)
		if code != galgo.CodeOK {
			return refused(change.Operation, code)
		}
	}
	if !isRetry(view, s, r) {
		fences := &keyFences{ctx: ctx, conn: c, session: s}
		defer fences.lift()
		code := admitKeyMoves(fences, &change)
		if code != galgo.CodeOK {
			return refused(change.Operation, code)
		}
	}
	endTokenDeletion := s.beginTokenDeletion(ctx, c, &change)
	audited := c.broker.audit.BeginChange(view, s.Actor, c.Address, audit.Operation{
		Operation: change.Operation, Body: change.Body, Fields: change.fields, Retry: isRetry(view, s, r),
	})
	reply, ok := c.propose(ctx, metadata.Request{
		Operation: change.Operation, Client: s.Client, Session: s.Epoch,
		Request: r.Number, RequestSum: r.Sum, User: s.Actor.User, Body: change.Body, Audit: audited.Records(),
	}, audited.Write)
	if !ok {
		reply = metadata.Response{Outcome: metadata.OutcomeResult, Operation: change.Operation, Code: galgo.CodeTransientNotCommitted}
	}
	audited.Write(reply)
	c.reportLimits(&reply)
	endTokenDeletion(&reply)
	reportSuccession(ctx, c, s, view, &change, reply.Op)
	switch reply.Outcome {
	case metadata.OutcomeReply:
		s.forgetFences(c.broker.backend.View(), &change)
		reply.Body = completeNewTopics(&reply)
	case metadata.OutcomeEvict:
		// The metadata has already ended the session, so there is nothing to detach.
		c.broker.registry.unbind(cmp.Or(s.conn, c), s)
	}
	return reply
}

// forgetFences drops what the session knows of the groups that a change has left.
func (s *Session) forgetFences(view *metadata.View, change *Change) {
	for _, p := range schema.PartsOf(change.Operation, change.Body) {
		if p.Operation != schema.OperationLeaveConsumerGroup {
			continue
		}
		left, err := schema.DecodeGroupRequest(p.Body)
		if err == nil {
			s.fences.Forget(view, left, s.Client)
		}
	}
}

// refused returns the response to a change that the broker refuses without proposing it.
func refused(op schema.Operation, code galgo.Code) metadata.Response {
	outcome := metadata.OutcomeStatus
	if code.Retriable() {
		outcome = metadata.OutcomeResult
	}
	return metadata.Response{Outcome: outcome, Operation: op, Code: code}
}

// completeNewTopics returns the body of a response with the durability options of the topics that
// it has created. The client table stores a shorter form.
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
