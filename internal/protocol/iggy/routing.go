package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/iggy/wire"
)

// In a cluster, a stable release of protocol 0.11 uses a second connection for polls with auto commit and for offset
// writes. It asks which node to use, signs in there under another client id, and attaches its first session to that
// connection, which then acts as that session.
//
// For a group this node always names itself. It can forward the requests, and only it knows which messages
// its connected members have received. If the client polled through another node, a rebalance could
// move a partition before its owner has committed. A single consumer is sent to a node that has the partition.

// attaching is the part of a connection of protocol 0.11 that serves an attached session. Only the reading goroutine uses it.
type attaching struct {
	*conn
	attached attachment
}

// attachment is a second session that a connection serves, valid only while the field to is the connection's own
// session.
type attachment struct{ to, session *broker.Session }

// getPollRouting responds with the node for a poll with auto commit. A missing resource gives the
// same error as the poll would.
func (c *attaching) getPollRouting(r *request) {
	m, err := wire.DecodePollMessagesRequest(r.body)
	if err != nil || !c.knows(m.Consumer) || !m.AutoCommit {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	p := c.pollOf(&m)
	code := c.Consumer().CanPoll(r.session.Actor, &p)
	if m.Consumer.Kind == galgo.ConsumerGroup && isAssignmentStale(code) {
		code = galgo.CodeConsumerGroupPartitionNotOwned
	}
	c.respondRouting(r, code, m.Consumer, m.Stream, m.Topic, m.Partition)
}

// getOffsetRouting responds with the node for an offset write.
func (c *attaching) getOffsetRouting(r *request) {
	m, err := wire.DecodeGetOffsetRequest(r.body)
	if err != nil || !c.knows(m.Consumer) {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	_, code := c.offsetTarget(r, m.Consumer, m.Stream, m.Topic, m.Partition)
	c.respondRouting(r, code, m.Consumer, m.Stream, m.Topic, m.Partition)
}

func (c *attaching) respondRouting(r *request, code galgo.Code, consumer galgo.Consumer, stream, topic galgo.Identifier, p broker.Chosen) {
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	membership := c.Cluster()
	node := &membership.Nodes[membership.Self]
	if consumer.Kind != galgo.ConsumerGroup {
		node = c.nodeFor(&membership, stream, topic, p.ID)
	}
	c.respond(r, wire.Routing{
		Session: wire.SessionRef{Client: r.session.Client, Session: r.session.Epoch, Position: c.server.broker.AppliedOp()},
		Node:    nodeOf(node),
	}.Append(nil))
}

// attachSession makes this connection serve another session of the same user too.
func (c *attaching) attachSession(ctx context.Context, r *request) {
	m, err := wire.DecodeSessionRef(r.body)
	if err != nil {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	other, code := c.Sessions().Attach(ctx, r.session, c.attachedTo(r.session), m.Client, m.Session, m.Position)
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.attached = attachment{to: r.session, session: other}
	c.respond(r, nil)
}

// attachedTo returns the session attached to own, or nil.
func (c *attaching) attachedTo(own *broker.Session) *broker.Session {
	if c.attached.to != own {
		return nil
	}
	return c.attached.session
}

// caller returns the identity for polls with auto commit and for offset writes: the attached
// session if there is one, otherwise the connection's own. alive is false if the attached session
// has ended; the client then requests a new routing.
func (c *attaching) caller(r *request) (who groups.Caller, alive bool) {
	who = r.session.Caller(r.Request)
	if other := c.attachedTo(r.session); other != nil {
		who = r.session.CallerAs(other, r.Request)
		return who, c.Sessions().IsAlive(other)
	}
	return who, true
}

// pollOnPrimary serves a poll for the session that was attached.
func (c *attaching) pollOnPrimary(ctx context.Context, r *request) {
	who, alive := c.caller(r)
	if !alive {
		c.refuse(r, galgo.CodeTransientNotAccepted)
		return
	}
	c.poll(ctx, r, who)
}
