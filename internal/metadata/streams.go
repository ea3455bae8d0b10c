package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on streams. Each looks its objects up, then checks the right, then the
// rules, and changes the state only when nothing can be refused any more. Clients see this order in the
// codes of refusals.

func (m *Machine) createStream(c call, req schema.CreateStreamRequest) result {
	s := &m.s
	switch {
	case !s.allows(c.user, RuleCreateStream, 0, 0):
		return rejected(galgo.CodeUnauthorized)
	case s.streamNames.has(req.Name):
		return rejected(galgo.CodeStreamNameAlreadyExists)
	case s.streams.len() >= StreamsMax:
		return rejected(galgo.CodeTooManyStreams)
	}
	stream := &Stream{ID: lowestFree(s.streams.cow), Name: req.Name, CreatedAt: c.timestamp}
	s.streams.set(stream.ID, stream)
	s.streamNames.set(stream.Name, stream.ID)
	return result{payload: StreamInfo(stream).Append(nil)}
}

func (m *Machine) updateStream(c call, req schema.UpdateStreamRequest) result {
	s := &m.s
	old, ok := s.stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.allows(c.user, RuleManageStream, old.ID, 0) {
		return rejected(galgo.CodeUnauthorized)
	}
	if owner, taken := s.streamNames.get(req.Name); taken && owner != old.ID {
		return rejected(galgo.CodeStreamNameAlreadyExists)
	}
	renamed := *old
	renamed.Name = req.Name
	s.streamNames.delete(old.Name)
	s.streamNames.set(renamed.Name, renamed.ID)
	s.streams.set(renamed.ID, &renamed)
	return result{}
}

func (m *Machine) deleteStream(c call, req schema.StreamRequest) result {
	s := &m.s
	stream, ok := s.stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.allows(c.user, RuleManageStream, stream.ID, 0) {
		return rejected(galgo.CodeUnauthorized)
	}
	var changes []Change
	for _, t := range s.topicList(stream.ID) {
		changes = s.removeTopic(t, changes)
	}
	s.streams.delete(stream.ID)
	s.streamNames.delete(stream.Name)
	s.removePermissionsOn(stream.ID, anyTopic)
	s.revision++
	return result{changes: changes}
}

func (m *Machine) purgeStream(c call, req schema.StreamRequest) result {
	s := &m.s
	stream, ok := s.stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.allows(c.user, RuleManageStream, stream.ID, 0) {
		return rejected(galgo.CodeUnauthorized)
	}
	var changes []Change
	for _, t := range s.topicList(stream.ID) {
		changes = s.purge(t, changes)
	}
	if len(changes) > 0 {
		s.revision++
	}
	return result{changes: changes}
}

// topicList collects the topics of a stream before they are changed: a map must not be written while it
// is iterated over.
func (s *state) topicList(stream uint32) []*Topic {
	var list []*Topic
	s.topicsOf(stream, func(t *Topic) bool { list = append(list, t); return true })
	return list
}

func (s *state) partitionList(t *Topic) []*Partition {
	list := make([]*Partition, 0, t.Partitions)
	s.partitionsOf(t, func(p *Partition) bool { list = append(list, p); return true })
	return list
}

func (s *state) consumerGroupList(t *Topic) []*ConsumerGroup {
	var list []*ConsumerGroup
	s.consumerGroupsOf(t, func(g *ConsumerGroup) bool { list = append(list, g); return true })
	return list
}

// purge starts a new generation of each partition of the topic.
func (s *state) purge(t *Topic, changes []Change) []Change {
	for _, old := range s.partitionList(t) {
		p := *old
		p.PurgeGeneration++
		p.OffsetEpoch = s.epochAfter(old)
		p.DeletedBelow, p.DeletedUntil = 0, 0
		s.partitions.set(p.key(), &p)
		changes = append(changes, p.change(GroupPurged))
	}
	s.rewindSubscriptions(t)
	return changes
}

// removeTopic removes a topic with its partitions and consumer groups. The caller updates the stream's
// count of topics.
func (s *state) removeTopic(t *Topic, changes []Change) []Change {
	for _, g := range s.consumerGroupList(t) {
		s.removeConsumerGroup(t, g)
		s.removeSubscribersWithoutTopic(g)
		s.rechargeIfEmpty(g.Name)
	}
	for _, p := range s.partitionList(t) {
		s.removePartition(p)
		changes = append(changes, p.change(GroupRemoved))
	}
	s.topics.delete(t.key())
	s.topicNames.delete(topicName(t.Stream, t.Name))
	return changes
}

func (s *state) removePartition(p *Partition) {
	s.partitions.delete(p.key())
	s.groupOwners.delete(p.Group)
}

func (s *state) removeConsumerGroup(t *Topic, g *ConsumerGroup) {
	for i := range g.Members {
		s.memberships.delete(membershipKey(g.Members[i].Client, g.key()))
	}
	s.groups.delete(g.key())
	s.revoking.delete(g.key())
	s.kafkaShares.delete(subscriptionKey(g))
	if g.madeByCoordinator() {
		s.countCoordinatorMade(t.key(), -1)
	}
	s.groupNames.delete(groupName(t.key(), g.Name))
}

func (p *Partition) change(kind ChangeKind) Change {
	return Change{
		Kind: kind, Stream: p.Stream, Topic: p.Topic, Partition: p.ID,
		Group: p.Group, Revision: p.CreatedRevision, Generation: p.PurgeGeneration, Below: p.DeletedBelow, Until: p.DeletedUntil,
	}
}
