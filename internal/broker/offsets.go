package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Caller is on whose behalf polls are made and offsets are written.
type Caller struct {
	// Own is the session of the connection. Its rights count.
	Own *Session
	// As is the session that is served: Own, or another one of the same user that Attach found.
	As *Session
	// Member is the client id under which memberships of consumer groups count; that of As, unless a client says
	// otherwise.
	Member galgo.ClientID
	// Number of the request.
	Number uint64
}

// Caller is the session, acting for itself.
func (s *Session) Caller(number uint64) Caller { return Caller{s, s, s.Client, number} }

// isFormer reports whether the client has signed in again at another node. Its memberships belong to the new session
// then, and a request for this one is late.
func (who *Caller) isFormer(view *metadata.View) bool {
	return who.Member == who.As.Client && !view.IsLatest(who.As.Client, who.As.Epoch)
}

// write is the write of a consumer's offset: a session's writes keep their order also if they come over several
// connections.
func (who *Caller) write(group uint64, kind galgo.ConsumerKind, key uint32) partition.OffsetRequest {
	return partition.OffsetRequest{
		Group: group, Kind: kind, Key: key, Client: who.As.Client, Request: who.Number,
		User: who.Own.Actor.User, Born: who.Own.Actor.Born,
	}
}

// nameGeneration has a write refused if the partition is purged after a generation. Nodes below level 3 could not
// read such a request.
func nameGeneration(r *partition.OffsetRequest, view *metadata.View, generation uint64) {
	if view.Level() >= schema.Level3 {
		r.Generation, r.HasGeneration = generation, true
	}
}

// OffsetTarget is a consumer's offset in a partition, which may be written.
type OffsetTarget struct {
	Place
	request  partition.OffsetRequest
	consumer galgo.Consumer // for the audit record
}

// OffsetTarget finds the offset of a consumer in a partition, and checks the right to write it. What does not exist
// has a code of its own; CodeTransientNotAccepted says that this node may know too little. That only the member with the
// partition writes the offset of a group is checked by the node.
func (c *Conn) OffsetTarget(who Caller, consumer galgo.Consumer, stream, topic galgo.Identifier, p Chosen) (OffsetTarget, galgo.Code) {
	if !c.broker.backend.Current() {
		return OffsetTarget{}, galgo.CodeTransientNotAccepted
	}
	view := c.broker.backend.View()
	t, err := view.Topic(stream, topic)
	if err != nil {
		return OffsetTarget{}, codeOf(err, galgo.CodeTopicIDNotFound)
	}
	found, ok := view.Partition(t, p.ID)
	if !ok || !p.Present {
		return OffsetTarget{}, galgo.CodePartitionNotFound
	}
	key, group, code := offsetKey(view, t, consumer)
	if code != galgo.CodeOK {
		return OffsetTarget{}, code
	}
	if !view.Allows(who.Own.Actor, metadata.RulePoll, t.Stream, t.ID) {
		c.auditRefusedOffset(who, consumer, stream, topic, p)
		return OffsetTarget{}, galgo.CodeUnauthorized
	}
	request := who.write(found.Group, consumer.Kind, key)
	request.Member = who.Member
	figures, _ := c.broker.backend.Stats(found.Group) // the partition may have heard of a purge before the metadata here
	nameGeneration(&request, view, max(found.PurgeGeneration, figures.Generation))
	if group != nil {
		if who.isFormer(view) {
			return OffsetTarget{}, galgo.CodeResourceNotFound
		}
		request.OwnerEpoch = who.As.tenures.Since(group, who.Member, found)
	}
	return OffsetTarget{Place{t.Stream, t.ID, found.ID, found.Group}, request, consumer}, galgo.CodeOK
}

// StoreOffset writes an offset. Without quorum it is answered once the primary has it. done is called once, on a
// goroutine of the node, and must not block.
func (c *Conn) StoreOffset(to *OffsetTarget, offset uint64, done func(partition.OffsetReply)) {
	to.request.Offset = offset
	b, group := c.broker, to.group
	b.backend.Write(backend.StoreOffset, to.request, c.auditStore(to, to.consumer, func(r partition.OffsetReply) {
		b.noteStore(group, r.Code)
		done(r)
	}))
}

// DeleteOffset forgets an offset; otherwise it is as StoreOffset.
func (c *Conn) DeleteOffset(to *OffsetTarget, done func(partition.OffsetReply)) {
	c.broker.backend.Write(backend.DeleteOffset, to.request, c.auditOffset("delete offset", to, to.consumer, done))
}

// offsetKey is the number under which a consumer's offsets are kept, and the group if it is one. The code tells of a
// group that does not exist.
func offsetKey(view *metadata.View, t *metadata.Topic, consumer galgo.Consumer) (key uint32, g *metadata.ConsumerGroup, code galgo.Code) {
	if consumer.Kind != galgo.ConsumerGroup {
		key, _ = consumer.OffsetKey()
		return key, nil, galgo.CodeOK
	}
	g, found := view.ConsumerGroup(t, consumer.ID)
	switch {
	case found:
		return g.ID, g, galgo.CodeOK
	case consumer.ID.Kind == galgo.IdentifierNamed:
		return 0, nil, galgo.CodeConsumerGroupNameNotFound
	}
	return 0, nil, galgo.CodeConsumerGroupIDNotFound
}

// Offset is the stored offset of a consumer.
type Offset struct {
	Partition uint32
	Current   uint64 // of the last message, 0 when empty
	Stored    uint64
	Found     bool // something is stored
}

// Offset reads the stored offset of a consumer, or of a group, for anybody who may read the topic. A partition that is
// absent is 0. What does not exist has a code of its own; CodeTransientNotAccepted says that this node may know too
// little.
func (c *Conn) Offset(ctx context.Context, s *Session, consumer galgo.Consumer, stream, topic galgo.Identifier, p Chosen) (Offset, galgo.Code) {
	view := c.broker.backend.View()
	t, err := view.Topic(stream, topic)
	if err != nil {
		return Offset{}, c.missing(codeOf(err, galgo.CodeTopicIDNotFound))
	}
	found, ok := view.Partition(t, p.ID)
	if !ok {
		return Offset{}, galgo.CodePartitionNotFound
	}
	key, _, code := offsetKey(view, t, consumer)
	if code != galgo.CodeOK {
		return Offset{}, c.missing(code)
	}
	if !view.Allows(s.Actor, metadata.RulePoll, t.Stream, t.ID) {
		return Offset{}, galgo.CodeUnauthorized
	}
	reply, ok := Ask(ctx, c, func(done func(partition.OffsetReply)) { c.broker.backend.Offset(found.Group, consumer.Kind, key, done) }, nil)
	switch {
	case !ok:
		return Offset{}, galgo.CodeTransientNotAccepted
	case reply.Code == galgo.CodeTransientNotAccepted && c.tooEarly(found):
		return Offset{Partition: found.ID}, galgo.CodeOK
	}
	return Offset{found.ID, reply.Current, reply.Stored, reply.Found}, reply.Code
}

// missing is the code for what does not exist by this node's view: if that may be outdated, it may be there.
func (c *Conn) missing(code galgo.Code) galgo.Code {
	if !c.broker.backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	return code
}

// tooEarly reports whether the node does not have the consensus group of a partition yet: the partition was just
// made. Readers see it as empty.
func (c *Conn) tooEarly(p *metadata.Partition) bool {
	_, here := c.broker.backend.Stats(p.Group)
	return !here && c.broker.backend.Current()
}
