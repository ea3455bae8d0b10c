package sim

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// member is a client as a member of a native consumer group, and the partition that it polls.
type member struct {
	c         *client
	caller    groups.Caller
	group     *metadata.ConsumerGroup
	partition *metadata.Partition
}

// anyMembership draws one of the client's groups and a partition, which is mostly one of its own.
func (c *client) anyMembership(view *metadata.View, caller groups.Caller) (member, bool) {
	all := slices.Collect(view.Memberships(c.id))
	if len(all) == 0 {
		return member{}, false
	}
	g := pick(c.rng, all...)
	t := view.TopicOfGroup(g)
	if t.Partitions == 0 {
		return member{}, false
	}
	id := c.rng.Uint32N(t.Partitions)
	if m, _ := g.Member(c.id); len(m.Partitions) > 0 && !oneIn(c.rng, 5) {
		id = pick(c.rng, m.Partitions...)
	}
	p, ok := view.Partition(t, id)
	return member{c, caller, g, p}, ok
}

func (m member) names() (consumer galgo.Consumer, stream, topic galgo.Identifier, id codec.OptionalPartition) {
	g := m.group
	return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NumericID(g.ID)}, galgo.NumericID(g.Stream), galgo.NumericID(g.Topic), codec.Partition(m.partition.ID)
}

// current reports whether the member's numeric IDs still refer to the same partition. IDs are
// reused after a deletion.
func (m member) current(view *metadata.View) bool {
	p, ok := view.PartitionAt(m.group.Stream, m.group.Topic, m.partition.ID)
	return ok && p.Group == m.partition.Group
}

// ownerEpoch returns the epoch in which the member has got the partition, or 0 if it does not own it.
func (m member) ownerEpoch(view *metadata.View) uint64 {
	if g, ok := view.ConsumerGroupAt(m.group.Stream, m.group.Topic, m.group.ID); ok {
		if epoch, owns := g.OwnerEpoch(m.caller.Member, m.partition.ID); owns {
			return epoch
		}
	}
	return 0
}

// lastPolled is the last message of a member's poll.
type lastPolled struct{ offset, ownerEpoch uint64 }

// poll polls the partition. It returns the last message, and whether the member must commit it.
func (m member) poll(ctx context.Context, conn *broker.Conn) (last lastPolled, uncommitted bool) {
	w, rng, epoch := m.c.w, m.c.rng, m.ownerEpoch(conn.View())
	p := groups.Poll{Strategy: galgo.FromNext(), Count: uint32(1 + rng.IntN(1<<rng.IntN(6))), Commit: oneIn(rng, 4)}
	p.Consumer, p.Stream, p.Topic, p.Partition = m.names()
	messages, code := conn.Consumer().Poll(ctx, m.caller, &p)
	if code == galgo.CodeConsumerGroupPartitionNotOwned {
		w.cover.MembersFenced++
	}
	if messages == nil {
		return last, false
	}
	defer messages.Release()
	if messages.Count == 0 || !m.current(conn.View()) {
		return last, false
	}
	w.cover.MemberPolls++
	return lastPolled{messages.Last, epoch}, !p.Commit
}

func (m member) commit(ctx context.Context, conn *broker.Conn, last lastPolled) galgo.Code {
	consumer, stream, topic, id := m.names()
	if !m.current(conn.View()) {
		return galgo.CodePartitionNotFound
	}
	// A commit of protocol 0.11 names no epoch. If the member has lost the partition and got it back since its poll, the
	// server cannot tell the commit from a seek, so the member drops it.
	if epoch := m.ownerEpoch(conn.View()); m.c.w.excused(excuseLateCommit, epoch != 0 && epoch != last.ownerEpoch) {
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	to, code := conn.Consumer().OffsetTarget(m.caller, consumer, stream, topic, id)
	if code != galgo.CodeOK {
		return code
	}
	r, ok := broker.Await(ctx, conn, func(done func(partition.OffsetReply)) { conn.Consumer().StoreOffset(&to, last.offset, done) }, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	if r.Code == galgo.CodeOK {
		m.c.w.cover.MemberCommits++
	}
	return r.Code
}

// IsBound and Revalidate implement groups.Login for a client that opens its sessions at the engine.
func (c *client) IsBound() bool    { return true }
func (c *client) Revalidate() bool { return true }

// pollAsMember polls a partition for a consumer group of which the client is a member, as far as
// its node knows.
func (c *client) pollAsMember() {
	if c.node.engine == nil {
		c.move()
		return
	}
	caller := groups.Caller{Actor: c.actor, Login: c, Client: c.id, Epoch: c.session.epoch, Member: c.id, Fences: c.fences}
	if m, ok := c.anyMembership(c.node.engine.View(), caller); ok {
		m.consume()
	}
}

// consume polls, and commits the messages at once, after a delay, or never.
func (m member) consume() {
	c := m.c
	m.caller.Fences = c.fences // The client may have moved to another node.
	var last lastPolled
	c.begun()
	request(c, "poll as member", func(ctx context.Context, conn *broker.Conn) (got bool) {
		last, got = m.poll(ctx, conn)
		return got
	}, func(got bool, f attemptResult) {
		c.done()
		switch {
		case f != responded:
			c.move()
		case !got, oneIn(c.rng, 4):
		case oneIn(c.rng, 4):
			c.begun()
			c.w.after(between(c.rng, 10*millisecond, 3*second), func() {
				c.done()
				m.commitThen(last, func() {})
			})
		default:
			m.commitThen(last, m.consume)
		}
	})
}

// commitThen commits, and mostly calls next if that succeeds.
func (m member) commitThen(last lastPolled, next func()) {
	c := m.c
	c.begun()
	request(c, "commit as member", func(ctx context.Context, conn *broker.Conn) galgo.Code {
		return m.commit(ctx, conn, last)
	}, func(code galgo.Code, f attemptResult) {
		c.done()
		switch {
		case f != responded, code == galgo.CodeTransientNotAccepted:
			c.move()
		case code == galgo.CodeOK && !c.w.faultsEnded && !oneIn(c.rng, 12):
			next()
		}
	})
}

// groups checks all consumer groups after a metadata op. Each partition has at most one owner,
// which is connected or has a shared session, and the assignments are balanced once no partition is being revoked.
func (k *checks) groups(v *metadata.View) {
	for p := range v.Streams() {
		for t := range v.Topics(p) {
			for g := range v.ConsumerGroups(t) {
				k.group(v, t, g)
			}
		}
	}
}

func (k *checks) group(v *metadata.View, t *metadata.Topic, g *metadata.ConsumerGroup) {
	owners := map[uint32]galgo.ClientID{}
	least, most, moving := ^0, 0, 0
	for i := range g.Members {
		m := &g.Members[i]
		if c, ok := v.Client(m.Client); !ok || c.Detached && !c.IsShared() {
			k.w.fail("members", "client %v is a member of consumer group %d of topic %d, but has no connection", m.Client, g.ID, t.ID)
		}
		for _, p := range m.Partitions {
			if other, taken := owners[p]; taken {
				k.w.fail("members", "partition %d of topic %d has two owners in consumer group %d: %v and %v", p, t.ID, g.ID, other, m.Client)
			}
			owners[p] = m.Client
		}
		if least < 0 || len(m.Partitions) < least {
			least = len(m.Partitions)
		}
		most, moving = max(most, len(m.Partitions)), moving+len(m.Revoked)
	}
	switch {
	case len(g.Members) > 0 && len(owners) != int(t.Partitions):
		k.w.fail("members", "consumer group %d of topic %d: %d of %d partitions have an owner", g.ID, t.ID, len(owners), t.Partitions)
	case moving == 0 && len(g.Members) > 1 && most-least > 1:
		k.w.fail("members", "consumer group %d of topic %d is settled, but unbalanced: its members have %d to %d partitions", g.ID, t.ID, least, most)
	}
	k.w.cover.GroupsChecked += min(1, len(g.Members))
}

// delivered checks, on a single node, that a member gets no messages of a partition that belongs to
// another member or is being handed over.
func (k *checks) delivered(req backend.PollRequest) {
	if k.w.plan.replicas > 1 {
		return // this node may lag
	}
	view := k.w.model.metadata.View()
	p, ok := view.PartitionOf(req.Group)
	if !ok {
		return
	}
	if g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, req.Key); ok && g.MayPoll(req.Member, p.ID) {
		return
	}
	k.w.fail("members", "%v is given messages of partition %d, which is not assigned to it in consumer group %d", req.Member, p.ID, req.Key)
}

// requestedDeletion has the ops of a partition at the time when a deletion of its segments was requested.
type requestedDeletion struct {
	head vsr.Op
	// oldest is that of the replica furthest behind. A node responds by the stored offsets in its own replica, so it may
	// take segments for held, which the primary then deletes.
	oldest vsr.Op
}

// requestDeletion records that a client has requested the deletion of the segments below an offset.
func (g *groupModel) requestDeletion(below uint64, nodes []*node) {
	if _, known := g.deletions[below]; known {
		return
	}
	if g.deletions == nil {
		g.deletions = map[uint64]requestedDeletion{}
	}
	d := requestedDeletion{g.head(), g.head()}
	for _, n := range nodes {
		if op, ok := n.applied[g.id]; ok && n.engine != nil {
			d.oldest = min(d.oldest, op)
		}
	}
	g.deletions[below] = d
}

// mayKeep reports whether a consumer explains why segments below an offset are left after the response to their deletion.
func (k *checks) mayKeep(g *groupModel, below uint64) bool {
	if g.copy != nil { // A mirror names the first offset of its source, which may be within a segment.
		return true
	}
	d := g.deletions[below]
	return g.wasHeld(below, d.head) || g.queues.wasHeld(below, d.oldest) || k.w.excused(excuseDeletion, g.wasHeld(below, d.oldest))
}

// wasHeld reports whether a consumer had unread messages below an offset as of an op, or at any later time.
func (g *groupModel) wasHeld(below uint64, from vsr.Op) bool {
	for k, all := range g.offsets { // order-free: any match ends the search.
		if k.kind == galgo.ConsumerExternal {
			continue
		}
		if o := g.offsetAt(k, from); o.set && o.value+1 < below {
			return true
		}
		if slices.ContainsFunc(all, func(o storedOffset) bool { return o.op > from && o.set && o.value+1 < below }) {
			return true
		}
	}
	return false
}

// truncated checks that an acknowledged deletion of segments has been applied, unless a consumer
// still needs the segments.
func (k *checks) truncated(change metadata.Change) {
	id := vsr.GroupID(change.Group)
	g := k.w.model.group(id)
	if g.volatile && len(k.w.nodes) == 1 && g.compaction.editionAt(g.head(), change.Generation, change.Below) > 0 {
		return // See partition.Machine.Bounded.
	}
	if g.generation() <= change.Generation && !g.forgot && g.lowAt(g.head()) < change.Below && k.w.model.exists(id) && !k.mayKeep(g, change.Below) {
		k.w.fail("truncated", "segments of group %d below offset %d are acknowledged as deleted, but no replica has deleted them", id, change.Below)
	}
}

// storedTruncation is the first offset of a partition after a truncation, and the op of that
// truncation.
type storedTruncation struct {
	op         vsr.Op
	generation uint64
	below      uint64
}

// truncate applies a truncation to the model. upTo is the last offset of a segment, so no message
// at or below upTo remains.
func (m *model) truncate(g *groupModel, op vsr.Op, upTo uint64) {
	if upTo >= g.next {
		m.w.fail("truncated", "op %d of group %d drops offsets up to and including %d, but the partition's next offset is only %d", op, g.id, upTo, g.next)
		return
	}
	m.checkExpired(g, op, upTo)
	m.w.cover.SegmentsDeleted++
	g.truncations = append(g.truncations, storedTruncation{op, g.generation(), max(upTo+1, g.lowAt(op))})
}

// longest returns the partition with the most messages, as it may have more than one segment.
func (c *client) longest() (stream, topic string, partition uint32, ok bool) {
	v, most := c.w.model.metadata.View(), uint64(0)
	for s := range v.Streams() {
		for t := range v.Topics(s) {
			for p := range v.Partitions(t) {
				if g := c.w.model.groups[vsr.GroupID(p.Group)]; g != nil && g.next-g.lowAt(g.head()) > most {
					most = g.next - g.lowAt(g.head())
					stream, topic, partition, ok = s.Name, t.Name, p.ID, true
				}
			}
		}
	}
	return stream, topic, partition, ok
}

// groupNames returns stream, topic and name of each consumer group.
func (m *model) groupNames() (names [][3]string) {
	v := m.metadata.View()
	for s := range v.Streams() {
		for t := range v.Topics(s) {
			for g := range v.ConsumerGroups(t) {
				if g.Subscription == nil || g.Subscription.Origin != metadata.OriginCoordinator { // The history does not include groups that a coordinator has created.
					names = append(names, [3]string{s.Name, t.Name, g.Name})
				}
			}
		}
	}
	return names
}

// lowAt returns the first offset that a partition has as of an op.
func (g *groupModel) lowAt(op vsr.Op) uint64 {
	for i := len(g.truncations) - 1; i >= 0; i-- {
		if t := g.truncations[i]; t.op <= op {
			if t.generation == g.generationAt(op) {
				return t.below
			}
			break
		}
	}
	return 0
}
