package groups

import (
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// handOverScanMax bounds the revoked partitions that one scan examines. The last group is examined completely, and the
// next scan continues after it.
const handOverScanMax = 4096

// Members implements backend.Members for native groups. It decides when a partition may move to another member.
//
// If a partition moved while its owner held uncommitted messages, the next owner would process them again. So a join
// only revokes such a partition. It is handed over when the owner has committed what it received, or after the rebalance
// timeout. Only the node to which a member is connected knows what the member has received. A member with a
// shared session is connected to many nodes, and polls each partition at its primary.
type Members struct {
	home       metadata.Home
	timeout    uint64 // µs
	view       func() *metadata.View
	plan       func(backend.PollRequest, func(backend.PollReply))
	isPrimary  func(group uint64) bool
	deliveries *deliveries
	scanFrom   ID // where the next call of HandOvers begins
}

// NewMembers returns the tracker of the group members that are connected to this node, which home identifies.
func NewMembers(home metadata.Home, rebalanceTimeout time.Duration) *Members {
	return &Members{home: home, timeout: uint64(rebalanceTimeout.Microseconds()), deliveries: newDeliveries()}
}

// Attach implements backend.Members.
func (m *Members) Attach(view func() *metadata.View, plan func(backend.PollRequest, func(backend.PollReply)), isPrimary func(uint64) bool) {
	m.view, m.plan, m.isPrimary = view, plan, isPrimary
}

// isLocal reports whether a member polls a partition at this node.
func (m *Members) isLocal(view *metadata.View, member galgo.ClientID, p *metadata.Partition) bool {
	if c, ok := view.Client(member); ok && c.IsShared() {
		return m.isPrimary(p.Group)
	}
	return view.IsAt(member, m.home)
}

// BeginOperation implements backend.Members. It holds back the polls of a group while a join is being decided, because
// the join could not know what such a poll delivers.
func (m *Members) BeginOperation(view *metadata.View, req *metadata.Request, retry func()) (end func(), ok bool) {
	nothing := func() {}
	if req.Operation != schema.OperationJoinConsumerGroup {
		return nothing, true
	}
	join, err := schema.DecodeGroupRequest(req.Body)
	if err != nil {
		return nothing, true
	}
	g, ok := view.Joining(req.Client, join)
	if !ok { // The join will change nothing, or will count all partitions as busy.
		return nothing, true
	}
	return m.deliveries.hold(idOf(g), retry)
}

// Busy implements backend.Members. All partitions of members at other nodes count as busy; those nodes report when
// their members are done.
func (m *Members) Busy(view *metadata.View, g *metadata.ConsumerGroup) (busy []uint32) {
	for i := range g.Members {
		member := &g.Members[i]
		for _, id := range member.Partitions {
			if p, ok := view.PartitionAt(g.Stream, g.Topic, id); ok && (!m.isLocal(view, member.Client, p) || m.IsBusy(p.Group, g.ID, member.Client)) {
				busy = append(busy, id)
			}
		}
	}
	return busy
}

// IsBusy reports whether a local member has a poll in flight on a partition, or has uncommitted messages of it.
func (m *Members) IsBusy(partition uint64, group uint32, member galgo.ClientID) bool {
	return m.deliveries.busy(partitionKey{partition, group}, member)
}

// Pending returns the number of groups whose polls are held back by a join, and of partitions that are busy.
func (m *Members) Pending() (joins, partitions int) {
	m.deliveries.mu.Lock()
	defer m.deliveries.mu.Unlock()
	return len(m.deliveries.joining), len(m.deliveries.open)
}

// HandOvers implements backend.Members. A partition may move if its owner is local and done, or has timed out.
func (m *Members) HandOvers(view *metadata.View, now uint64) []metadata.Completion {
	return m.scan(view, &m.scanFrom, func(r *metadata.Revocation) bool { return now >= r.Since+m.timeout })
}

// NewScanner returns a function that lists the revoked partitions whose local owners are done. A node that is not the
// metadata primary calls it periodically, from one goroutine, and reports the result to the primary.
func (m *Members) NewScanner() func() []metadata.Completion {
	var from ID
	return func() []metadata.Completion {
		return m.scan(m.view(), &from, func(*metadata.Revocation) bool { return false })
	}
}

// scan lists the revoked partitions whose owners are local and done, or have timed out. It starts at next, and sets
// next to where the following scan starts.
func (m *Members) scan(view *metadata.View, next *ID, timedOut func(*metadata.Revocation) bool) (list []metadata.Completion) {
	from, left := *next, handOverScanMax
	*next = ID{}
	for g := range view.Revoking(from.Stream, from.Topic, from.Group) {
		if left <= 0 {
			*next = idOf(g)
			break
		}
		c := metadata.Completion{Stream: g.Stream, Topic: g.Topic, Group: g.ID}
		for i := range g.Members {
			left -= len(g.Members[i].Revoked)
			m.scanMember(view, g, &g.Members[i], timedOut, &c)
		}
		if len(c.HandOvers) > 0 {
			list = append(list, c)
		}
	}
	return list
}

// scanMember adds the partitions of one member to c. A later scan finds those that do not fit.
func (m *Members) scanMember(view *metadata.View, g *metadata.ConsumerGroup, member *metadata.Member, timedOut func(*metadata.Revocation) bool, c *metadata.Completion) {
	for i := range member.Revoked {
		if len(c.HandOvers) == metadata.HandOversMax {
			return
		}
		r := &member.Revoked[i]
		p, ok := view.PartitionAt(g.Stream, g.Topic, r.Partition)
		if timedOut(r) || ok && m.isLocal(view, member.Client, p) && !m.IsBusy(p.Group, g.ID, member.Client) {
			c.HandOvers = append(c.HandOvers, metadata.HandOver{Client: member.Client, Partition: r.Partition, Since: r.Since})
		}
	}
}

// mayPoll reports whether the member has owned the partition without interruption since the epoch in the request.
// During an interruption, another member may have committed offsets that this node does not have yet.
func (m *Members) mayPoll(req *backend.PollRequest) (ID, bool) {
	g, p := groupAt(m.view(), req.Group, req.Key)
	if g == nil || !g.MayPoll(req.Member, p.ID) {
		return ID{}, false
	}
	epoch, _ := g.OwnerEpoch(req.Member, p.ID)
	return idOf(g), req.OwnerEpoch == 0 || req.OwnerEpoch == epoch
}

// Poll implements backend.Members.
func (m *Members) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	notOwned := backend.PollReply{Code: galgo.CodeConsumerGroupPartitionNotOwned}
	g, ok := m.mayPoll(&req)
	if !ok {
		done(notOwned)
		return
	}
	k := partitionKey{req.Group, req.Key}
	begun := m.deliveries.begin(g, k, req.Member, func() { m.Poll(req, done) })
	if begun == nil {
		return
	}
	// Check again: a join that was decided before begin may have been published after the first check.
	if _, ok := m.mayPoll(&req); !ok {
		m.deliveries.end(k, begun, 0, false)
		done(notOwned)
		return
	}
	m.plan(req, func(r backend.PollReply) {
		if r.Code != galgo.CodeOK {
			m.deliveries.end(k, begun, 0, false)
		} else {
			r.Handle = begun
		}
		done(r)
	})
}

// Polled implements backend.Members.
func (m *Members) Polled(req backend.PollRequest, last uint64, delivered bool) bool {
	_, owns := m.mayPoll(&req)
	if begun, ok := req.Handle.(*delivery); ok {
		m.deliveries.end(partitionKey{req.Group, req.Key}, begun, last, delivered && owns)
	}
	return owns
}

// Stored implements backend.Members.
func (m *Members) Stored(group uint64, o partition.StoreOffset) {
	if o.Kind == galgo.ConsumerGroup {
		m.deliveries.commit(partitionKey{group, o.Key}, o.Offset)
	}
}

// OwnerCheck implements backend.Members. Only the owner of a partition may write a group's offset there. A fence that
// names no member needs no owner: it shuts out all former members before their offsets move to the metadata.
// The offset of a single consumer has no owner, but only the latest login of a client may write it.
func (m *Members) OwnerCheck(req partition.WriteHeader, body partition.WriteBody) func() galgo.Code {
	if isFencedByLogin(&req, body) {
		return m.loginCheck(req.Client, req.Seen)
	}
	kind, group := partition.ConsumerOf(body)
	if _, isFence := body.(partition.Fence); kind != galgo.ConsumerGroup || isFence && req.Member.IsZero() {
		return nil
	}
	partition, member := req.Group, req.Member
	return func() galgo.Code {
		if g, p := groupAt(m.view(), partition, group); g == nil || !g.Owns(member, p.ID) {
			return galgo.CodeResourceNotFound
		}
		return galgo.CodeOK
	}
}

// loginCheck repeats on the primary what the client's node has checked as of the metadata op seen. A node that was cut
// off receives the late requests of its clients before it learns that they have logged in elsewhere.
func (m *Members) loginCheck(client galgo.ClientID, seen uint64) func() galgo.Code {
	return func() galgo.Code {
		if c, ok := m.view().Client(client); !ok || c.Epoch > seen {
			return galgo.CodeStaleClient
		}
		return galgo.CodeOK
	}
}

// OffsetsObsolete implements backend.Members. It is true for a group or queue that was deleted, or whose offsets have moved to the
// metadata. It is false for a group that is newer than the local metadata.
func (m *Members) OffsetsObsolete(partition uint64, group uint32) bool {
	view := m.view()
	p, ok := view.PartitionOf(partition)
	if !ok {
		return false
	}
	t, ok := view.TopicOf(p)
	if !ok || uint64(group) >= t.NextConsumerGroup {
		return false
	}
	if view.IsRestoring(t) && !view.IsImporting(t) { // A restore adds a topic's groups and queues in later ops than the topic.
		return false
	}
	if _, isQueue := view.Queues().At(p.Stream, p.Topic, group); isQueue {
		return false
	}
	g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, group)
	return !ok || g.KeepsOffsets()
}

// ForgetPartition implements backend.Members.
func (m *Members) ForgetPartition(partition uint64) { m.deliveries.forget(partition) }

// ForgetGroup implements backend.Members.
func (m *Members) ForgetGroup(partition uint64, group uint32) {
	m.deliveries.forgetGroup(partitionKey{partition, group})
}
