package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The handlers that create and delete consumer groups. group_owner.go and group_control.go have the rules of access.

func (m *Machine) createConsumerGroup(c call, req groupCreation) result {
	s := &m.s
	old, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch u, _ := cow.Get(s.users.records, c.user); {
	case !s.authorizer().mayNameGroup(c.user, old.Stream, old.ID, req.Name), !s.authorizer().allowsGroup(c.user, policy.ACLRead, old, req.Name):
		return rejected(galgo.CodeUnauthorized)
	case s.restore.has(old): // Applications create their groups when they start, so they must retry and not fail.
		return outdated()
	case cow.Has(s.groups.names, groupName(old.key(), req.Name)):
		return rejected(galgo.CodeConsumerGroupNameAlreadyExists)
	case s.queues.Has(old.Stream, old.ID, req.Name):
		return rejected(CodeOtherKindOfGroup)
	case s.authorizer().isGroupReservedForOthers(u.Actor(), req.Name):
		return rejected(galgo.CodeUnauthorized)
	case s.groups.limitedCount(old, s.level) >= ConsumerGroupsAtOnceMax:
		return rejected(fullCode(schema.OperationCreateConsumerGroup))
	case old.NextConsumerGroup >= ConsumerGroupsMax:
		return rejected(galgo.CodeError)
	}
	g := s.addConsumerGroup(old, s.createdGroup(req.Name, s.users.actorOf(c.user)))
	if req.hasStarts {
		s.keepStarts(g, req.starts)
	}
	return result{payload: schema.ConsumerGroupDetails{GroupInfo: GroupInfo(old, g)}.Append(nil)}
}

func (s *state) addConsumerGroup(old *Topic, g *ConsumerGroup) *ConsumerGroup {
	t := *old
	g.Stream, g.Topic, g.ID = t.Stream, t.ID, uint32(t.NextConsumerGroup)
	t.NextConsumerGroup++
	t.ConsumerGroups++
	s.catalog.putTopic(&t)
	s.groups.add(g)
	return g
}

func (m *Machine) deleteConsumerGroup(c call, req schema.GroupRequest) result {
	s := &m.s
	t, g, code := s.authorizer().groupFor(c.user, policy.ACLDelete, req)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if s.restore.has(t) {
		return rejected(CodeRestoring)
	}
	// Iggy's protocol deletes a group with its members, but it knows nothing of Kafka's.
	if s.level.Has(schema.GroupCreators) && len(g.Subscribers()) > 0 {
		return rejected(GroupInUse)
	}
	s.dropConsumerGroup(g)
	s.removeIfEmpty(g.Name)
	return result{changes: []Change{{
		Kind: ConsumerGroupRemoved, Stream: t.Stream, Topic: t.ID, ConsumerGroup: g.ID,
	}}}
}

// dropConsumerGroup removes a consumer group and updates its topic.
func (s *state) dropConsumerGroup(g *ConsumerGroup) {
	t := *s.catalog.TopicOfGroup(g)
	t.ConsumerGroups--
	s.catalog.putTopic(&t)
	s.groups.remove(g)
	if s.transactions.HasPendingOffsets() { // They would be committed in the next group of this name, whoever owns it.
		for p := range s.catalog.Partitions(&t) {
			s.transactions.Supersede(p.Group, g.Name, s.applied)
		}
	}
	s.revision++
}
