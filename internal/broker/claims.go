package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// claim claims a partition for the session before its first poll, and returns its tenure. If the member may not poll
// the partition by this view, the node is not asked: it may know of a newer assignment, and would then serve messages
// of a partition that was not claimed. The node checks again whether the member may poll.
func (c *Conn) claim(ctx context.Context, who *Caller, view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition) (since uint64, code galgo.Code) {
	if !g.MayPoll(who.Member, p.ID) || who.isFormer(view) {
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	}
	since, unclaimed := who.As.tenures.Unclaimed(g, who.Member, p)
	if !unclaimed {
		return since, galgo.CodeOK
	}
	request := who.write(p.Group, galgo.ConsumerGroup, g.ID)
	request.Member, request.OwnerEpoch = who.Member, since
	reply, ok := Ask(ctx, c, func(done func(partition.OffsetReply)) { c.broker.backend.Write(backend.Fence, request, done) }, nil)
	switch {
	case !ok, reply.Code == galgo.CodeTransientNotCommitted:
		return 0, galgo.CodeTransientNotAccepted // a claim that comes twice is one
	case reply.Code == galgo.CodeResourceNotFound:
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	case reply.Code == galgo.CodeOK:
		who.As.tenures.Claimed(view, g, who.Member, p, since)
	}
	return since, reply.Code
}

// Share is what a member has of a consumer group.
type Share struct {
	Of         Membership
	Partitions []uint32 // that it may poll now, in no order
}

// Share tells a session its partitions of a consumer group. What does not exist has a code of its own, and so has who is
// no member: CodeConsumerGroupMemberNotFound.
func (c *Conn) Share(s *Session, stream, topic, group galgo.Identifier) (Share, galgo.Code) {
	view := c.broker.backend.View()
	t, err := view.Topic(stream, topic)
	if err != nil {
		return Share{}, c.missing(codeOf(err, galgo.CodeTopicIDNotFound))
	}
	if !view.Allows(s.Actor, metadata.RulePoll, t.Stream, t.ID) {
		return Share{}, galgo.CodeUnauthorized
	}
	_, g, code := offsetKey(view, t, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: group})
	if code != galgo.CodeOK {
		return Share{}, c.missing(code)
	}
	m, ok := g.Member(s.Client)
	if !ok {
		return Share{}, c.missing(galgo.CodeConsumerGroupMemberNotFound)
	}
	return Share{Membership{t.Stream, t.ID, g.ID}, g.Assignment(m).Partitions}, galgo.CodeOK
}

// leftGroup follows a request to leave a consumer group that was decided.
func (c *Conn) leftGroup(s *Session, change *Change) {
	if change.Operation != schema.OperationLeaveConsumerGroup {
		return
	}
	m, err := schema.DecodeGroupRequest(change.Body)
	if err != nil {
		return
	}
	view := c.broker.backend.View()
	t, err := view.Topic(m.Stream, m.Topic)
	if err != nil {
		return
	}
	if g, ok := view.ConsumerGroup(t, m.Group); ok {
		s.tenures.Left(g, s.Client)
	}
}

// Attach finds another session of the same user, which the connection is to be served as too. That does not keep the
// session alive: it still ends by silence, or with its own connection. former is the session that was attached before, if
// any: it is kept if it is the same. position is an op of the metadata that the client was told of, perhaps by another node.
func (c *Conn) Attach(ctx context.Context, own, former *Session, client galgo.ClientID, epoch, position uint64) (*Session, galgo.Code) {
	b := c.broker
	if b.backend.View().Op() < position && !c.Refresh(ctx) || b.backend.View().Op() < position {
		return nil, galgo.CodeTransientNotAccepted
	}
	other := former
	if other == nil || other.Client != client || other.Epoch != epoch {
		other = &Session{Client: client, Epoch: epoch, Actor: own.Actor, tenures: b.registry.tenuresOf(client, epoch)}
	}
	if !other.isAlive(b.backend.View()) {
		return nil, galgo.CodeStaleClient
	}
	return other, galgo.CodeOK
}

// IsAlive reports whether a session is one that its user has, and has not lost.
func (c *Conn) IsAlive(s *Session) bool { return s.isAlive(c.broker.backend.View()) }
