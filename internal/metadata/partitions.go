package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on the partitions of a topic.

func (m *Machine) createPartitions(c call, req schema.PartitionsRequest) result {
	s := &m.s
	old, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch count := req.Count; {
	case !s.allows(c.user, RuleManageTopic, old.Stream, old.ID):
		return rejected(galgo.CodeUnauthorized)
	case count < 1 || count > PartitionsPerRequestMax:
		return rejected(galgo.CodeTooManyPartitions)
	case count > PartitionsMax-old.Partitions:
		return rejected(galgo.CodePartitionIDSpaceExhausted)
	}
	t := *old
	s.revision++
	changes := s.addPartitions(&t, req.Count, c.timestamp)
	s.resize(&t, old.Partitions)
	s.topics.set(t.key(), &t)
	s.reassign(&t)
	return result{changes: changes}
}

func (m *Machine) deletePartitions(c call, req schema.PartitionsRequest) result {
	s := &m.s
	old, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch count := req.Count; {
	case !s.allows(c.user, RuleManageTopic, old.Stream, old.ID):
		return rejected(galgo.CodeUnauthorized)
	case count > old.Partitions:
		return rejected(galgo.CodeInvalidPartitionsCount)
	case count == 0:
		return result{}
	}
	t := *old
	changes := s.dropPartitions(&t, req.Count)
	s.resize(&t, old.Partitions)
	s.topics.set(t.key(), &t)
	s.revision++
	s.reassign(&t)
	return result{changes: changes}
}

// addPartitions appends count partitions to the topic, each with a new group id. The caller has
// increased the revision, which becomes their CreatedRevision, and stores t.
func (s *state) addPartitions(t *Topic, count uint32, timestamp uint64) []Change {
	changes := make([]Change, 0, count)
	for range count {
		p := &Partition{
			Stream: t.Stream, Topic: t.ID, ID: t.Partitions,
			Group: s.nextGroup, CreatedAt: timestamp, CreatedRevision: s.revision, OffsetEpoch: t.OffsetEpoch,
		}
		s.nextGroup++
		t.Partitions++
		s.partitions.set(p.key(), p)
		s.groupOwners.set(p.Group, p.key())
		changes = append(changes, p.change(GroupCreated))
	}
	return changes
}

// dropPartitions removes the last count partitions of the topic, which must have that many. The caller
// stores t.
func (s *state) dropPartitions(t *Topic, count uint32) []Change {
	changes := make([]Change, 0, count)
	for range count {
		t.Partitions--
		p, _ := s.partitions.get(t.key().partition(t.Partitions))
		s.removePartition(p)
		t.OffsetEpoch = max(t.OffsetEpoch, s.epochAfter(p))
		changes = append(changes, p.change(GroupRemoved))
	}
	return changes
}

// resize keeps the retention.bytes of a topic in force whose number of partitions has changed. The caller stores t.
func (s *state) resize(t *Topic, from uint32) {
	if s.level >= schema.Level3 {
		t.Options = t.Options.Resized(from, t.Partitions)
	}
}

// reassign assigns the partitions of a topic anew in all its consumer groups, after their number has
// changed.
func (s *state) reassign(t *Topic) {
	for _, old := range s.consumerGroupList(t) {
		g := old.copied()
		g.assignRoundRobin(t.Partitions)
		if s.level < schema.Level3 {
			g.Subscription = g.Subscription.within(t.Partitions)
		} else {
			g.Subscription = g.Subscription.rewoundFrom(t.Partitions)
		}
		s.putConsumerGroup(g)
	}
}
