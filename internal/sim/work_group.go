package sim

import (
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// pollAsMember polls a partition for a consumer group of which the client is a member, as its node
// knows, and may commit what it was given.
func (c *client) pollAsMember() {
	if c.node.engine == nil {
		c.move()
		return
	}
	view := c.node.engine.View()
	groups := slices.Collect(view.Memberships(c.id))
	if len(groups) == 0 {
		return
	}
	g := groups[c.rng.IntN(len(groups))]
	t, err := view.Topic(galgo.NumericID(g.Stream), galgo.NumericID(g.Topic))
	if err != nil || t.Partitions == 0 {
		return
	}
	p, _ := view.Partition(t, uint32(c.rng.IntN(int(t.Partitions))))
	if m, _ := g.Member(c.id); len(m.Partitions) > 0 && !oneIn(c.rng, 5) {
		p, _ = view.Partition(t, m.Partitions[c.rng.IntN(len(m.Partitions))])
	}
	c.pollPartition(view, g, p)
}

// pollPartition polls a partition for a consumer group, after a claim if the member has not claimed it yet.
func (c *client) pollPartition(view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition) {
	if g.KeepsOffsets() {
		c.commitKept(g, p)
		return
	}
	since, unclaimed := c.tenures.Needed(g, c.id, p)
	if !unclaimed {
		c.pollClaimed(g, p)
		return
	}
	c.begun()
	n := c.node
	try(c, "claim", func(e *engine.Engine, done func(partition.OffsetReply)) {
		c.claim(e, partition.OffsetRequest{Group: p.Group, Kind: galgo.ConsumerGroup, Key: g.ID, OwnerEpoch: since, Member: c.id, Client: c.id}, done)
	}, func(r partition.OffsetReply, f fate) {
		c.done()
		switch {
		case f != answered, r.Code == galgo.CodeTransientNotAccepted, r.Code == galgo.CodeTransientNotCommitted:
			c.move()
		case r.Code == galgo.CodeResourceNotFound:
			c.w.cover.MembersFenced++
		case r.Code != galgo.CodeOK:
			c.w.fail("members", "claim of group %d at node %d is answered with %v", p.Group, n.id, r.Code)
		case !c.w.model.group(vsr.GroupID(p.Group)).hasApplied(vsr.Op(r.Op)):
			c.w.fail("acknowledged", "claim of group %d at node %d is answered with op %d, which nobody has applied", p.Group, n.id, r.Op)
		case c.node == n:
			c.w.cover.Claims++
			c.tenures.Record(view, g, c.id, p, since)
			c.pollClaimed(g, p)
		}
	})
}

// hasApplied reports whether a replica has applied an op, or may have before a power loss took it.
func (g *groupModel) hasApplied(op vsr.Op) bool { return op > 0 && (op <= g.head() || g.forgot) }

// claim sends the claim to the node that leads the group, as the router does. That node must have
// applied as much of the metadata as the client's own. The client's node reads nothing for the
// member before it has the claim.
func (c *client) claim(e *engine.Engine, req partition.OffsetRequest, done func(partition.OffsetReply)) {
	e.Leader(req.Group, func(replica uint8, known bool) {
		refuse := partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}
		if !known {
			done(refuse)
			return
		}
		leader := c.w.nodes[replica].engine
		if leader == nil || leader.View().Op() < e.View().Op() {
			done(refuse)
			return
		}
		leader.Write(backend.Fence, req, func(r partition.OffsetReply) {
			if r.Code == galgo.CodeOK {
				e.Told(req.Group, r.Op)
			}
			done(r)
		})
	})
}

// pollClaimed polls a partition that the member has claimed.
func (c *client) pollClaimed(g *metadata.ConsumerGroup, p *metadata.Partition) {
	c.begun()
	n, since := c.node, c.tenures.Epoch(g, c.id, p)
	q := pollCheck{c: c, n: n, group: vsr.GroupID(p.Group), partition: p.ID, consumer: consumerKey{galgo.ConsumerGroup, g.ID}}
	q.strategy, q.count = galgo.FromNext(), uint32(1+c.rng.IntN(1<<c.rng.IntN(6)))
	req := backend.PollRequest{Group: p.Group, Kind: galgo.ConsumerGroup, Key: g.ID, Member: c.id, Strategy: q.strategy, Count: q.count, Plan: &q.plan}
	given, last := false, uint64(0)
	try(c, "poll as member", func(e *engine.Engine, done func(backend.PollReply)) {
		q.life = n.life
		e.Poll(req, func(r backend.PollReply) {
			q.op = n.commitMin(q.group)
			if r.Code == galgo.CodeOK {
				req.Ticket = r.Ticket
				given, last = q.given(e, req)
			}
			done(r)
		})
	}, func(r backend.PollReply, f fate) {
		c.done()
		switch {
		case f != answered, r.Code == galgo.CodeTransientNotAccepted:
			c.move()
		case r.Code == galgo.CodeConsumerGroupPartitionNotOwned:
			c.w.cover.MembersFenced++
		case r.Code != galgo.CodeOK:
			c.w.fail("polls", "poll of group %d by a member at node %d is answered with %v", q.group, n.id, r.Code)
		case given:
			c.consumed(g, p, last, since)
		}
	})
}

// consumed has a member commit what it was given: at once and then poll on, after a while, or never.
func (c *client) consumed(g *metadata.ConsumerGroup, p *metadata.Partition, last, since uint64) {
	switch {
	case oneIn(c.rng, 4):
	case oneIn(c.rng, 4):
		c.begun()
		c.w.after(between(c.rng, 10*millisecond, 3*second), func() {
			c.done()
			c.commitAsMember(p.Group, g.ID, last, since, func() {})
		})
	default:
		c.commitAsMember(p.Group, g.ID, last, since, func() {
			if !c.w.calm && !oneIn(c.rng, 12) {
				c.goOn(g, p)
			}
		})
	}
}

// goOn polls the partition again, if the client still has it.
func (c *client) goOn(g *metadata.ConsumerGroup, p *metadata.Partition) {
	if c.node.engine == nil {
		return
	}
	view := c.node.engine.View()
	if g, ok := view.ConsumerGroupAt(g.Stream, g.Topic, g.ID); ok && g.MayPoll(c.id, p.ID) {
		c.pollPartition(view, g, p)
	}
}

// given reads the messages of a member's poll. Then it asks the node, as a connection does, whether
// the member may still have them.
func (q *pollCheck) given(e *engine.Engine, req backend.PollRequest) (given bool, last uint64) {
	w := q.c.w
	var reply partition.Reply
	err := q.plan.Read(&reply)
	any := err == nil && reply.Count > 0
	if allowed := e.Polled(req, reply.Last, any); !allowed || !any {
		return false, 0
	}
	w.cover.MemberPolls++
	w.checks.delivered(q, req)
	if w.failure == nil {
		q.read()
	}
	return true, reply.Last
}

// commitAsMember stores the offset of a consumer group.
func (c *client) commitAsMember(group uint64, key uint32, offset, since uint64, then func()) {
	c.begun()
	req := partition.OffsetRequest{Group: group, Kind: galgo.ConsumerGroup, Key: key, Offset: offset, Monotone: oneIn(c.rng, 2), Member: c.id, OwnerEpoch: since, Client: c.id}
	try(c, "commit as member", func(e *engine.Engine, done func(partition.OffsetReply)) { e.Write(backend.StoreOffset, req, done) }, func(r partition.OffsetReply, f fate) {
		c.done()
		if f != answered {
			c.move()
			return
		}
		switch r.Code {
		case galgo.CodeOK:
			c.w.cover.MemberCommits++
			c.w.model.group(vsr.GroupID(group)).offsetAnswered(c.w, consumerKey{galgo.ConsumerGroup, key}, req, false, r)
			then()
		case galgo.CodeTransientNotAccepted:
			c.move()
		case galgo.CodeTransientNotCommitted, galgo.CodeResourceNotFound, galgo.CodeInvalidOffset:
		default:
			c.w.fail("offsets", "group %d: a member's commit is answered with %v", group, r.Code)
		}
	})
}

// groups checks all consumer groups after an operation of the metadata. Each partition has at most
// one owner, which is connected, and shares are even once no partition is being handed over.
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
		if c, ok := v.Client(m.Client); !ok || c.Detached {
			k.w.fail("members", "client %v is a member of consumer group %d of topic %d, and has no connection", m.Client, g.ID, t.ID)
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
		k.w.fail("members", "consumer group %d of topic %d is settled, and its shares are %d to %d", g.ID, t.ID, least, most)
	}
	k.w.cover.GroupsChecked += min(1, len(g.Members))
}

// delivered checks, on a single node, that a member gets no messages of a partition that belongs to
// another member or is being handed over.
func (k *checks) delivered(q *pollCheck, req backend.PollRequest) {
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
	k.w.fail("members", "%v is given messages of partition %d, which it does not have in consumer group %d", q.c, p.ID, req.Key)
}

// ask notes that segments below an offset are to be deleted.
func (g *groupModel) ask(below uint64) {
	if _, known := g.asked[below]; known {
		return
	}
	if g.asked == nil {
		g.asked = map[uint64]vsr.Op{}
	}
	g.asked[below] = g.head()
}

// wentBack reports whether a consumer still had messages to read below an offset when, or after,
// the deletion of those segments was decided.
func (g *groupModel) wentBack(below uint64) bool {
	from := g.asked[below]
	for k, all := range g.offsets { // order-free: any of them will do
		if o := g.offsetAt(k, from); o.set && o.value+1 < below {
			return true
		}
		if slices.ContainsFunc(all, func(o storedOffset) bool { return o.op > from && o.set && o.value+1 < below }) {
			return true
		}
	}
	return false
}

// truncated checks that segments which an answer says were deleted are gone, except for those that
// a consumer has gone back to.
func (k *checks) truncated(change metadata.Change) {
	id := vsr.GroupID(change.Group)
	if g := k.w.model.group(id); g.generation() <= change.Generation && !g.forgot && g.lowAt(g.head()) < change.Below && !g.wentBack(change.Below) && k.w.model.lives(id) {
		k.w.fail("truncated", "segments of group %d below offset %d are said to be deleted, and nobody has done it", id, change.Below)
	}
}

// storedTruncation is the first offset that a partition has from an op on.
type storedTruncation struct {
	op         vsr.Op
	generation uint64
	below      uint64
}

// truncate follows a truncation. It ends at the end of a segment, so nothing below it stays.
func (m *model) truncate(g *groupModel, op vsr.Op, upTo uint64) {
	if upTo >= g.next {
		m.w.fail("truncated", "op %d of group %d drops offsets up to %d, the next is %d", op, g.id, upTo, g.next)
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
				if g.Subscription == nil || g.Subscription.Origin != metadata.OriginCoordinator { // the history does not know those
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
