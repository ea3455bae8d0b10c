package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// Member is a client's membership in a consumer group. It ends with the session: by a logout, a
// lost connection, a new login or eviction from the client table.
type Member struct {
	// ID is the lowest number that was free in the group.
	ID     uint32
	Client galgo.ClientID
	// Partitions are the partitions that the member owns. Only the owner may store offsets for a
	// partition.
	Partitions []uint32
	// Revoked lists the member's partitions that it may no longer poll, because they are moving to
	// another member.
	Revoked []Revocation
}

// Revocation is a partition that is waiting to be handed over to another member. That happens when
// the owner has committed the messages that it has polled, or after a timeout.
type Revocation struct {
	Partition uint32
	To        uint32 // id of the next owner
	Since     uint64 // µs, time of the op that revoked it; with the owner it identifies the revocation
}

// owner encodes the owner of a partition: twice the member's index, plus 1 if the partition is
// revoked.
type owner uint32

// index fills owners and ownerEpochs, with which a poll is checked in O(1) in a group of any size.
// A client that also owned a partition in old keeps its epoch.
func (g *ConsumerGroup) index(old *ConsumerGroup) {
	partitions := 0
	for i := range g.Members {
		partitions += len(g.Members[i].Partitions)
	}
	g.owners = make([]owner, partitions)
	for i := range g.Members {
		m := &g.Members[i]
		for _, p := range m.Partitions {
			g.owners[p] = owner(i) << 1
		}
		for _, r := range m.Revoked {
			g.owners[r.Partition] |= 1
		}
	}
	g.ownerEpochs = make([]uint64, partitions)
	for p := range g.ownerEpochs {
		client := g.Members[g.owners[p]>>1].Client
		g.ownerEpochs[p] = g.Generation
		if old != nil {
			if since, owned := old.OwnerEpoch(client, uint32(p)); owned {
				g.ownerEpochs[p] = since
			}
		}
	}
}

// OwnerEpoch returns a generation since which the client has continuously owned a partition, or
// false if it does not own it. A later owner always has a higher epoch, so it can be used for
// fencing. Snapshots store it only for shared sessions. For other members it may be later than the
// generation in which ownership began, and differ between replicas.
func (g *ConsumerGroup) OwnerEpoch(id galgo.ClientID, partition uint32) (since uint64, owns bool) {
	if !g.Owns(id, partition) {
		return 0, false
	}
	return g.ownerEpochs[partition], true
}

// Owns reports whether the client owns a partition, and so may store offsets for it.
func (g *ConsumerGroup) Owns(id galgo.ClientID, partition uint32) bool {
	return int(partition) < len(g.owners) && g.Members[g.owners[partition]>>1].Client == id
}

// MayPoll reports whether the client owns a partition that is not revoked, and so may poll it.
func (g *ConsumerGroup) MayPoll(id galgo.ClientID, partition uint32) bool {
	return g.Owns(id, partition) && g.owners[partition]&1 == 0
}

// Member finds the member that belongs to a client.
func (g *ConsumerGroup) Member(id galgo.ClientID) (*Member, bool) {
	for i := range g.Members {
		if g.Members[i].Client == id {
			return &g.Members[i], true
		}
	}
	return nil, false
}

// revoked returns the set of the member's revoked partitions, nil if there are none.
func (m *Member) revoked() map[uint32]bool {
	if len(m.Revoked) == 0 {
		return nil
	}
	set := make(map[uint32]bool, len(m.Revoked))
	for _, r := range m.Revoked {
		set[r.Partition] = true
	}
	return set
}

// Assignment returns the response to consumer_group.sync: the partitions that the member may poll.
func (g *ConsumerGroup) Assignment(m *Member) schema.GroupAssignment {
	a := schema.GroupAssignment{Generation: g.Generation}
	revoked := m.revoked()
	for _, p := range m.Partitions {
		if !revoked[p] {
			a.Partitions = append(a.Partitions, p)
		}
	}
	return a
}

// joinConsumerGroup makes a client a member. It changes nothing if the client is one already.
func (m *Machine) joinConsumerGroup(c call, req join) result {
	s := &m.s
	t, old, code := s.authorizer().groupFor(c.user, policy.ACLRead, req.GroupRequest)
	topic, found := s.catalog.topic(req.GroupRequest.Stream, req.GroupRequest.Topic)
	if found == galgo.CodeOK && s.restore.has(topic) && code != galgo.CodeUnauthorized { // The group may be in a later batch.
		return outdated()
	}
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if s.groups.isMember(c.client, old) {
		return result{}
	}
	if session, ok := s.clients.Client(c.client); !ok || session.isDisconnected() {
		// A lost connection ends a client's memberships. This client's connection is already lost,
		// so nothing would remove the member.
		return rejected(galgo.CodeConsumerGroupMemberNotFound)
	}
	if len(old.Subscribers()) > 0 {
		return rejected(GroupInUse)
	}
	if !s.level.Has(schema.BundledMembers) && s.groups.membershipCount(c.client) >= MembershipsMax {
		return rejected(fullCode(schema.OperationJoinConsumerGroup))
	}
	s.groups.join(old, c.client, t.Partitions, c.timestamp, req.busyIn(old))
	return result{}
}

func (m *Machine) leaveConsumerGroup(c call, req schema.GroupRequest) result {
	s := &m.s
	t, g, code := s.authorizer().groupFor(c.user, policy.ACLRead, req)
	if code == galgo.CodeUnauthorized && s.level.Has(schema.EnforcedACLs) { // A member needs no right to give its partitions up.
		t, _ = s.catalog.topic(req.Stream, req.Topic)
		if own, ok := s.groups.ConsumerGroup(t, req.Group); ok && s.groups.isMember(c.client, own) {
			g, code = own, galgo.CodeOK
		}
	}
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.groups.isMember(c.client, g) {
		return rejected(galgo.CodeConsumerGroupMemberNotFound)
	}
	s.groups.leave(g, t.Partitions, c.client)
	return result{}
}

// leaveAll removes clients from all their groups. Each group is reassigned once, even if several of
// its members leave.
func (s *state) leaveAll(gone ...galgo.ClientID) {
	var keys []groupKey
	from := map[groupKey][]galgo.ClientID{}
	for _, id := range gone {
		for g := range s.groups.Memberships(id) {
			if from[g.key()] == nil {
				keys = append(keys, g.key())
			}
			from[g.key()] = append(from[g.key()], id)
		}
	}
	for _, k := range keys {
		g, _ := cow.Get(s.groups.records, k)
		s.groups.leave(g, s.catalog.TopicOfGroup(g).Partitions, from[k]...)
	}
	if len(keys) > 0 {
		s.revision++
	}
}

// onCompleteRevocations hands revoked partitions over. It skips revocations that a reassignment has
// dropped in the meantime.
func (m *Machine) onCompleteRevocations(in *Input) Output {
	c := decoded(in, DecodeCompletion)
	old, ok := cow.Get(m.s.groups.records, keyOfTopic(c.Stream, c.Topic).group(c.Group))
	if !ok {
		return Output{Body: schema.AppendResultOK(nil)}
	}
	g := old.copied()
	g.handOver(c.HandOvers)
	if g.Generation == old.Generation {
		return Output{Body: schema.AppendResultOK(nil)}
	}
	t, _ := cow.Get(m.s.catalog.topics, keyOfTopic(c.Stream, c.Topic))
	g.evenOut(t.Partitions, in.Timestamp)
	m.s.groups.put(g)
	m.s.revision++
	return Output{Body: schema.AppendResultOK(nil)}
}
