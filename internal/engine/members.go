package engine

import (
	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// holdPollsFor makes the polls of a consumer group wait while a request to join it is decided. It
// returns false if the request has to wait itself, until again is called.
func (e *Engine) holdPollsFor(req *metadata.Request, again func()) (release func(), ok bool) {
	nothing := func() {}
	if req.Operation != schema.OperationJoinConsumerGroup {
		return nothing, true
	}
	m, err := schema.DecodeGroupRequest(req.Body)
	if err != nil {
		return nothing, true
	}
	g, ok := e.meta.View().Joining(req.Client, m)
	if !ok { // the join will change nothing, or count all partitions as busy
		return nothing, true
	}
	return e.deliveries.hold(keyOf(g), again)
}

// isConnectedHere reports whether a client is connected to this node.
func (e *Engine) isConnectedHere(view *metadata.View, id galgo.ClientID) bool {
	return view.IsAt(id, e.home)
}

// busy lists the partitions of a group whose owners may have uncommitted messages. All partitions
// of members at other nodes count as busy: only those nodes know what a member has left to commit,
// and they report when it is done.
func (e *Engine) busy(g *metadata.ConsumerGroup) (busy []uint32) {
	view := e.meta.View()
	for i := range g.Members {
		m := &g.Members[i]
		here := e.isConnectedHere(view, m.Client)
		for _, id := range m.Partitions {
			if p, ok := view.PartitionAt(g.Stream, g.Topic, id); ok && (!here || e.deliveries.busy(deliveryKey{p.Group, g.ID}, m.Client)) {
				busy = append(busy, id)
			}
		}
	}
	return busy
}

// handOversLookedAt bounds the revoked partitions that one tick looks at. The last group is looked
// at as a whole, and the next tick continues behind it.
const handOversLookedAt = 4096

// mayHandOver lists, for the primary of the metadata, the partitions that may move to their next
// owners: the present owner is connected here and done, or has had enough time.
func (e *Engine) mayHandOver(view *metadata.View, now uint64) []metadata.Completion {
	return e.handOvers(view, &e.handOversFrom, func(r *metadata.Revocation) bool { return now >= r.Since+e.handOverAfter })
}

// Done finds, on a node that does not lead the metadata, the partitions that other members are
// waiting for and whose owners, connected to this node, are done with. The primary cannot know
// that.
type Done struct {
	engine *Engine
	from   groupKey
}

// Done returns a Done that starts from the first consumer group. One goroutine may use it.
func (e *Engine) Done() *Done { return &Done{engine: e} }

// Next lists the partitions that may move, in the form in which the primary is told.
func (d *Done) Next() []metadata.Completion {
	return d.engine.handOvers(d.engine.View(), &d.from, func(*metadata.Revocation) bool { return false })
}

// handOvers lists the revoked partitions whose owners are connected here and done, and those that
// are late. It starts at next, and leaves there where the following call continues.
func (e *Engine) handOvers(view *metadata.View, next *groupKey, late func(*metadata.Revocation) bool) (list []metadata.Completion) {
	from, left := *next, handOversLookedAt
	*next = groupKey{}
	for g := range view.Revoking(from.stream, from.topic, from.group) {
		if left <= 0 {
			*next = keyOf(g)
			break
		}
		c := metadata.Completion{Stream: g.Stream, Topic: g.Topic, Group: g.ID}
		for i := range g.Members {
			left -= len(g.Members[i].Revoked)
			e.handOversOf(view, g, &g.Members[i], late, &c)
		}
		if len(c.HandOvers) > 0 {
			list = append(list, c)
		}
	}
	return list
}

// handOversOf adds the partitions of one member to c. Those that do not fit are found by a later
// call.
func (e *Engine) handOversOf(view *metadata.View, g *metadata.ConsumerGroup, m *metadata.Member, late func(*metadata.Revocation) bool, c *metadata.Completion) {
	here := e.isConnectedHere(view, m.Client)
	for i := range m.Revoked {
		if len(c.HandOvers) == metadata.HandOversMax {
			return
		}
		r := &m.Revoked[i]
		p, ok := view.PartitionAt(g.Stream, g.Topic, r.Partition)
		if late(r) || here && ok && !e.deliveries.busy(deliveryKey{p.Group, g.ID}, m.Client) {
			c.HandOvers = append(c.HandOvers, metadata.HandOver{Client: m.Client, Partition: r.Partition, Since: r.Since})
		}
	}
}

// consumerGroupOf finds a consumer group, and the number of a partition in its topic. It returns
// nil if either is gone.
func (e *Engine) consumerGroupOf(partition uint64, group uint32) (*metadata.ConsumerGroup, uint32) {
	view := e.View()
	p, ok := view.PartitionOf(partition)
	if !ok {
		return nil, 0
	}
	g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, group)
	if !ok {
		return nil, 0
	}
	return g, p.ID
}

// mayPoll returns CodeOK if the member owns the partition, and has owned it without a break since
// the claim that the request names. After a break another member may have committed offsets that
// this node does not have yet.
func (e *Engine) mayPoll(req *backend.PollRequest) (groupKey, galgo.Code) {
	g, p := e.consumerGroupOf(req.Group, req.Key)
	if g == nil || !g.MayPoll(req.Member, p) {
		return groupKey{}, galgo.CodeConsumerGroupPartitionNotOwned
	}
	if since, _ := g.OwnerEpoch(req.Member, p); req.Tenure != 0 && req.Tenure != since {
		return groupKey{}, galgo.CodeConsumerGroupPartitionNotOwned
	}
	return keyOf(g), galgo.CodeOK
}

// pollAsMember begins the poll of a member. If the reply is CodeOK, the caller ends the poll with
// Polled.
func (e *Engine) pollAsMember(req backend.PollRequest, done func(backend.PollReply)) {
	g, code := e.mayPoll(&req)
	if code != galgo.CodeOK {
		done(backend.PollReply{Code: code})
		return
	}
	k := deliveryKey{req.Group, req.Key}
	begun := e.deliveries.begin(g, k, req.Member, func() { e.pollAsMember(req, done) })
	if begun == nil {
		return
	}
	// Checked again: a join that was decided before begin may have been published after the
	// first check.
	if _, code := e.mayPoll(&req); code != galgo.CodeOK {
		e.deliveries.end(k, begun, 0, false)
		done(backend.PollReply{Code: code})
		return
	}
	e.poll(req, func(r backend.PollReply) {
		if r.Code != galgo.CodeOK {
			e.deliveries.end(k, begun, 0, false)
		} else {
			r.Ticket = begun
		}
		done(r)
	})
}

// Polled implements backend.Backend.
func (e *Engine) Polled(req backend.PollRequest, last uint64, any bool) bool {
	_, code := e.mayPoll(&req)
	if begun, ok := req.Ticket.(*delivery); ok {
		e.deliveries.end(deliveryKey{req.Group, req.Key}, begun, last, any && code == galgo.CodeOK)
	}
	return code == galgo.CodeOK
}

// ownerCheck returns the check that a shard makes before it writes an offset of a consumer group:
// only the owner of the partition may write it. It is nil for other consumers.
func (e *Engine) ownerCheck(req *partition.OffsetRequest) data.Allowed {
	if req.Kind != galgo.ConsumerGroup {
		return nil
	}
	partition, group, member := req.Group, req.Key, req.Member
	return func() galgo.Code {
		if g, p := e.consumerGroupOf(partition, group); g == nil || !g.Owns(member, p) {
			return galgo.CodeResourceNotFound
		}
		return galgo.CodeOK
	}
}

// groupDeleted reports whether a consumer group of the partition's topic was deleted. A group that
// the metadata here does not know yet was not. For a partition, one whose offsets have moved to the
// metadata was.
func (e *Engine) groupDeleted(partition vsr.GroupID, group uint32) bool {
	view := e.View()
	p, ok := view.PartitionOf(uint64(partition))
	if !ok {
		return false
	}
	t, ok := view.TopicOf(p)
	if !ok || uint64(group) >= t.NextConsumerGroup {
		return false
	}
	g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, group)
	return !ok || g.KeepsOffsets()
}

// removeOffsetsOf removes the offsets of a deleted consumer group from every partition of its
// topic. finish is called when that is done.
func (e *Engine) removeOffsetsOf(c metadata.Change, finish func()) {
	view := e.View()
	t, err := view.Topic(galgo.NumericID(c.Stream), galgo.NumericID(c.Topic))
	if err != nil {
		finish() // the offsets were deleted with the topic
		return
	}
	shards := make([][]vsr.GroupID, len(e.data))
	for p := range view.Partitions(t) {
		e.deliveries.forgetGroup(deliveryKey{p.Group, c.ConsumerGroup})
		i := e.shardOf(p.Group)
		shards[i] = append(shards[i], vsr.GroupID(p.Group))
	}
	finish = countdown(int(t.Partitions)+1, finish)
	for i, d := range e.data {
		e.dataLoops[i].Post(func() {
			for _, id := range shards[i] {
				d.ForgetGroup(id, c.ConsumerGroup, finish)
			}
		})
	}
	finish()
}

// claim needs no owner if it names no member: the broker fences the former members of a group
// before it moves their offsets. Whoever joins later has a later tenure.
func claim(d *data.Shard, req partition.OffsetRequest, allowed data.Allowed, done func(partition.OffsetReply)) {
	if req.Member.IsZero() {
		allowed = nil
	}
	d.Fence(req, allowed, done)
}
