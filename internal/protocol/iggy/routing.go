package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/iggy/wire"
)

// Among several nodes a stable client polls with auto commit, and writes offsets, over a
// second connection: it asks here which node to use, signs in there under another client id,
// attaches its first session to that connection, and is served as that session.
//
// This node always names itself, even if another one leads the partition: it forwards requests, and only it
// knows which messages the members connected here have got. Over another node a partition could be handed over
// before its owner has committed.

// attachment is a session that a connection serves besides its own, for as long as it has its own.
type attachment struct{ to, session *broker.Session }

// getPollRouting answers for a poll with auto commit. What is missing is told as the poll
// would tell it.
func (c *conn) getPollRouting(r *request) {
	m, err := wire.DecodePollMessagesRequest(r.body)
	if err != nil || !m.AutoCommit {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	p := c.pollOf(&m)
	code := c.CanPoll(r.session, &p)
	if m.Consumer.Kind == galgo.ConsumerGroup && isAssignmentOld(code) {
		code = galgo.CodeConsumerGroupPartitionNotOwned
	}
	c.answerRouting(r, code)
}

// getOffsetRouting answers for the write of an offset.
func (c *conn) getOffsetRouting(r *request) {
	m, err := wire.DecodeGetOffsetRequest(r.body)
	if err != nil {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	_, code := c.offsetTarget(r, m.Consumer, m.Stream, m.Topic, m.Partition)
	c.answerRouting(r, code)
}

func (c *conn) answerRouting(r *request, code galgo.Code) {
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	roster := c.Cluster()
	c.answer(r, wire.Routing{
		Session: wire.SessionRef{Client: r.session.Client, Session: r.session.Epoch, Position: c.server.broker.AppliedOp()},
		Node:    nodeOf(&roster.Nodes[roster.Self]),
	}.Append(nil))
}

// attachSession makes this connection serve another session of the same user too.
func (c *conn) attachSession(ctx context.Context, r *request) {
	m, err := wire.DecodeSessionRef(r.body)
	if err != nil {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	other, code := c.Attach(ctx, r.session, c.attachedTo(r.session), m.Client, m.Session, m.Position)
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.attached = attachment{to: r.session, session: other}
	c.answer(r, nil)
}

// attachedTo is the other session that is served for a session of this connection; nil if there is none.
func (c *conn) attachedTo(own *broker.Session) *broker.Session {
	if c.attached.to != own {
		return nil
	}
	return c.attached.session
}

// caller is for whom a connection polls with auto commit and writes offsets: the attached session, or else its own.
// It returns false if the attached one has ended: the client then asks for a new routing.
func (c *conn) caller(r *request) (who broker.Caller, alive bool) {
	who = r.session.Caller(r.Request)
	if other := c.attachedTo(r.session); other != nil {
		who.As, who.Member = other, other.Client
		return who, c.IsAlive(other)
	}
	return who, true
}

// pollOnPrimary serves a poll for the session that was attached.
func (c *conn) pollOnPrimary(ctx context.Context, r *request) {
	who, alive := c.caller(r)
	if !alive {
		c.refuse(r, galgo.CodeTransientNotAccepted)
		return
	}
	c.poll(ctx, r, who)
}
