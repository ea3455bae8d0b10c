package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers that make and delete consumer groups. group_owner.go has the rule of rights.

func (m *Machine) createConsumerGroup(c call, req schema.CreateGroupRequest) result {
	s := &m.s
	old, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch {
	case !s.allows(c.user, RuleGetTopic, old.Stream, old.ID):
		return rejected(galgo.CodeUnauthorized)
	case s.groupNames.has(groupName(old.key(), req.Name)):
		return rejected(galgo.CodeConsumerGroupNameAlreadyExists)
	case s.limitedGroups(old) >= ConsumerGroupsAtOnceMax:
		return rejected(fullCode(schema.OperationCreateConsumerGroup))
	case old.NextConsumerGroup >= ConsumerGroupsMax:
		return rejected(galgo.CodeError)
	}
	g := s.addConsumerGroup(old, req.Name)
	return result{payload: schema.ConsumerGroupDetails{GroupInfo: GroupInfo(old, g)}.Append(nil)}
}

// limitedGroups counts the consumer groups of a topic that ConsumerGroupsAtOnceMax bounds.
func (s *state) limitedGroups(t *Topic) uint32 {
	if s.level < schema.Level3 {
		return t.ConsumerGroups
	}
	made, _ := s.madeByKafka.get(t.key())
	return t.ConsumerGroups - made
}

func (s *state) countCoordinatorMade(topic topicKey, delta int) {
	before, _ := s.madeByKafka.get(topic)
	if after := int(before) + delta; after > 0 {
		s.madeByKafka.set(topic, uint32(after))
	} else {
		s.madeByKafka.delete(topic)
	}
}

func (s *state) addConsumerGroup(old *Topic, name string) *ConsumerGroup {
	t := *old
	g := &ConsumerGroup{Stream: t.Stream, Topic: t.ID, ID: uint32(t.NextConsumerGroup), Name: name}
	t.NextConsumerGroup++
	t.ConsumerGroups++
	s.topics.set(t.key(), &t)
	s.putConsumerGroup(g)
	s.groupNames.set(groupName(t.key(), g.Name), g.ID)
	return g
}

func (m *Machine) deleteConsumerGroup(c call, req schema.GroupRequest) result {
	s := &m.s
	t, g, code := s.groupFor(c, req)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	s.dropConsumerGroup(g)
	s.removeIfEmpty(g.Name)
	return result{changes: []Change{{
		Kind: ConsumerGroupRemoved, Stream: t.Stream, Topic: t.ID, ConsumerGroup: g.ID,
	}}}
}

// dropConsumerGroup removes a consumer group from a topic that stays.
func (s *state) dropConsumerGroup(g *ConsumerGroup) {
	t := *s.topicOfGroup(g)
	t.ConsumerGroups--
	s.topics.set(t.key(), &t)
	s.removeConsumerGroup(&t, g)
	s.revision++
}
