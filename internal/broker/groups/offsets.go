package groups

import (
	"cmp"
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// The names of the limits on the offsets that one partition stores.
const (
	LimitStoredOffsets        = "stored_offsets"
	LimitStoredOffsetsPerUser = "stored_offsets_per_user"
)

// OffsetTarget is an offset that a caller is permitted to write.
type OffsetTarget struct {
	Partition *metadata.Partition

	request    partition.WriteHeader
	store      partition.StoreOffset // without its offset
	consumer   galgo.Consumer        // for the audit log
	by         schema.Actor
	hasSession bool
	positioned bool // the offset comes from a position that was read
	seek       bool // the write is a step of Consumer.Move
}

// OffsetTarget looks up a consumer's offset in a partition and checks the permission to write it. The write itself
// checks that a group's offset comes from the owner of the partition.
func (c *Consumer) OffsetTarget(who Caller, consumer galgo.Consumer, stream, topic galgo.Identifier, id codec.OptionalPartition) (OffsetTarget, galgo.Code) {
	if !c.cfg.Backend.Current() {
		return OffsetTarget{}, galgo.CodeTransientNotAccepted
	}
	view := c.fetcher.View()
	t, code := fetch.FindServedTopic(view, stream, topic)
	if code != galgo.CodeOK {
		return OffsetTarget{}, code
	}
	p, ok := view.Partition(t, id.ID)
	if !ok || !id.Present {
		return OffsetTarget{}, galgo.CodePartitionNotFound
	}
	key, group, code := offsetKey(view, t, consumer)
	if code != galgo.CodeOK {
		return OffsetTarget{}, code
	}
	if !view.Allows(who.Actor, metadata.RulePoll, t.Stream, t.ID) || !view.MayStoreOffset(who.Actor, t, consumer, group) {
		if group == nil && view.Allows(who.Actor, metadata.RulePoll, t.Stream, t.ID) {
			c.cfg.Warn("a user may not write the offset of a single consumer, which is another user's or is under ACLs; use another name, or grant the role consumer with a group of this name",
				slog.Any("user", who.Actor.User), slog.String("consumer", consumer.ID.String()))
		}
		c.audit(who.Actor, "change offset", audit.Offset(view, consumer, stream, topic, id.ID)...).Write(galgo.CodeUnauthorized)
		return OffsetTarget{}, galgo.CodeUnauthorized
	}
	request, store := who.writeHeader(p.Group), partition.StoreOffset{Kind: consumer.Kind, Key: key}
	request.Client = cmp.Or(who.Producer, who.Client)
	request.Seen = view.Op()
	stats, _ := c.cfg.Backend.Stats(p.Group) // The partition can apply a purge before the local metadata does.
	fetch.GuardAgainstPurge(&request, max(p.PurgeGeneration, stats.Generation))
	if group != nil {
		if who.isSuperseded(view) {
			return OffsetTarget{}, galgo.CodeResourceNotFound
		}
		store.OwnerEpoch = who.Fences.Epoch(group, who.Member, p)
	} else if isFencedByLogin(&request, store) && !view.IsLatest(who.Client, who.Epoch) {
		return OffsetTarget{}, galgo.CodeStaleClient
	}
	return OffsetTarget{Partition: p, request: request, store: store, consumer: consumer, by: who.Actor, hasSession: who.Login.IsBound()}, galgo.CodeOK
}

// isFencedByLogin reports whether a write of an offset is refused once its session is replaced or ended. A client that
// gives up a connection logs in again and repeats its request. The first copy may still arrive, and would undo later writes.
//
// Other writes need no such fence: groups have owner epochs, the writes of shared sessions are deduplicated, and an
// auto-commit never moves an offset back.
func isFencedByLogin(r *partition.WriteHeader, body partition.WriteBody) bool {
	needsFence := false
	switch b := body.(type) {
	case partition.StoreOffset:
		needsFence = b.Kind != galgo.ConsumerGroup && !b.Monotone
	case partition.DeleteOffset:
		needsFence = b.Kind != galgo.ConsumerGroup
	}
	return needsFence && r.Seen != 0 && partition.ProducerOf(r.Client).Kind == partition.SessionProducer
}

// Expect checks the position from which the caller has taken an offset. The write then fails if the partition is purged
// or gets another owner before it commits.
func (to *OffsetTarget) Expect(view *metadata.View, want Position) galgo.Code {
	var g *metadata.ConsumerGroup
	if to.consumer.Kind == galgo.ConsumerGroup {
		g, _ = groupAt(view, to.request.Group, to.store.Key)
	}
	epoch, owns := uint64(0), to.consumer.Kind != galgo.ConsumerGroup
	if g != nil {
		epoch, owns = g.OwnerEpoch(to.request.Member, to.Partition.ID)
	}
	if want.Incarnation != 0 {
		to.request.Generation, to.positioned = to.Partition.PurgeGeneration, true
	}
	if want.OwnerEpoch != 0 {
		to.store.OwnerEpoch = want.OwnerEpoch
	}
	return want.check(Position{to.Partition.Incarnation(), epoch}, owns)
}

// StoreOffset writes an offset. done is called once, on a goroutine of the node, and must not block.
//
// It needs no right to seek. A partition takes a group's offset only from the member that owns it, and whoever may join shares
// the group: a member also commits after a reconnect, skips what it cannot process, and goes back to repeat.
func (c *Consumer) StoreOffset(to *OffsetTarget, offset uint64, done func(partition.OffsetReply)) {
	store := to.store
	store.Offset = offset
	if c.seeks.expected || to.hasSession && c.seeks.isSeek(to.request.Group, store, to.positioned) {
		done = c.audited("store offset", to, done, slog.Uint64("offset", offset))
	}
	c.storeAs(to.by, to.request, store, done)
}

// DeleteOffset deletes an offset. done is called as for StoreOffset.
func (c *Consumer) DeleteOffset(to *OffsetTarget, done func(partition.OffsetReply)) {
	if !c.maySeek(to) {
		done(partition.OffsetReply{Code: galgo.CodeUnauthorized})
		return
	}
	by, group := to.by, to.request.Group
	deletion := partition.DeleteOffset{Kind: to.store.Kind, Key: to.store.Key, OwnerEpoch: to.store.OwnerEpoch}
	c.offsets.write(to.request, deletion, c.audited(c.seeks.actionOfDeletion(to), to, func(r partition.OffsetReply) {
		switch {
		case r.Code != galgo.CodeOK && r.Code != galgo.CodeConsumerOffsetNotFound:
			done(r)
		case deletion.Kind == galgo.ConsumerGroup:
			c.restart(group, deletion.Key, func() { done(r) })
		default:
			c.claims.release(by, group, deletion, r.Code == galgo.CodeOK)
			done(r)
		}
	}))
}

// maySeek checks a deletion, which no member needs in order to commit, and audits a refusal. OffsetTarget has checked a single consumer.
func (c *Consumer) maySeek(to *OffsetTarget) bool {
	if to.consumer.Kind != galgo.ConsumerGroup {
		return true
	}
	view := c.fetcher.View()
	g, _ := groupAt(view, to.request.Group, to.store.Key)
	if g == nil || view.MaySeekGroup(to.by, g) { // The write fails in a group that is gone.
		return true
	}
	p := to.Partition
	c.audit(to.by, "seek", audit.Offset(view, to.consumer, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic), p.ID)...).Write(galgo.CodeUnauthorized)
	return false
}

func (c *Consumer) reportOffsetLimit(group uint64, user uint32) {
	view, limit := c.cfg.Backend.View(), LimitStoredOffsets
	if stats, _ := c.cfg.Backend.Stats(group); stats.Offsets < partition.ConsumersMax {
		limit = LimitStoredOffsetsPerUser
	}
	if p, ok := view.PartitionOf(group); ok {
		c.cfg.Limits.Refused(limit, slog.Any("user", user), slog.Any("stream", p.Stream), slog.Any("topic", p.Topic), slog.Any("partition", p.ID))
	}
}

// offsetKey returns the key under which a consumer's offsets are stored, and its group if it is one.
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
	Partition   uint32
	Incarnation uint64 // see metadata.Partition.Incarnation
	Current     uint64 // offset of the last message of the partition; 0 if it is empty
	Stored      uint64
	Found       bool // false if no offset is stored
}

// Offset reads the stored offset of a consumer or a group. An absent partition means 0.
func (c *Consumer) Offset(ctx context.Context, who schema.Actor, consumer galgo.Consumer, stream, topic galgo.Identifier, id codec.OptionalPartition) (Offset, galgo.Code) {
	view := c.fetcher.View()
	t, code := fetch.FindServedTopic(view, stream, topic)
	if code != galgo.CodeOK {
		return Offset{}, c.notFound(code)
	}
	p, ok := view.Partition(t, id.ID)
	if !ok {
		return Offset{}, galgo.CodePartitionNotFound
	}
	key, group, code := offsetKey(view, t, consumer)
	if code != galgo.CodeOK {
		return Offset{}, c.notFound(code)
	}
	if !view.MayReadOffset(who, t, consumer, group) {
		return Offset{}, galgo.CodeUnauthorized
	}
	reply, ok := await.Call(ctx, c.waiter, func(done func(partition.OffsetReply)) { c.offsets.read(p.Group, consumer.Kind, key, done) }, nil)
	switch {
	case !ok:
		return Offset{}, galgo.CodeTransientNotAccepted
	case reply.Code == galgo.CodeTransientNotAccepted && c.isStarting(p):
		return Offset{Partition: p.ID, Incarnation: p.Incarnation()}, galgo.CodeOK
	}
	return Offset{p.ID, p.Incarnation(), reply.Current, reply.Stored, reply.Found}, reply.Code
}
