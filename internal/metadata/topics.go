package metadata

import (
	"sort"

	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on topics.

func (m *Machine) createTopic(c call, req newTopic) result {
	s := &m.s
	owner, ok := s.stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	switch {
	case !s.allows(c.user, RuleCreateTopic, owner.ID, 0):
		return rejected(galgo.CodeUnauthorized)
	case s.topicNames.has(topicName(owner.ID, req.Name)):
		return rejected(galgo.CodeTopicNameAlreadyExists)
	case owner.Topics >= s.limits().topics:
		return rejected(galgo.CodeTooManyTopics)
	case req.Partitions > PartitionsPerRequestMax:
		return rejected(galgo.CodeTooManyPartitions)
	}
	t := &Topic{
		Stream: owner.ID, ID: s.lowestFreeTopic(owner), Name: req.Name,
		CreatedAt: c.timestamp, Options: req.Options,
	}
	stream := *owner
	stream.Topics++
	s.streams.set(stream.ID, &stream)
	s.revision++
	changes := s.addPartitions(t, req.Partitions, c.timestamp)
	s.topics.set(t.key(), t)
	s.topicNames.set(topicName(t.Stream, t.Name), t.ID)
	return result{payload: TopicInfo(t).Append(nil), partitions: t.Partitions, changes: changes}
}

// lowestFreeTopic returns the smallest id that no topic of the stream has. The stream must have room for
// one more.
func (s *state) lowestFreeTopic(stream *Stream) uint32 {
	from, _ := topicsOf(stream.ID)
	first := sort.Search(s.topics.len(), func(i int) bool { key, _, _ := s.topics.at(i); return key >= from })
	// The i-th topic of the stream has the id i exactly as long as no id below it is free.
	return uint32(sort.Search(int(stream.Topics), func(i int) bool { key, _, _ := s.topics.at(first + i); return key.topic() != uint32(i) }))
}

func (m *Machine) updateTopic(c call, req schema.UpdateTopicRequest) result {
	s := &m.s
	old, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.allows(c.user, RuleManageTopic, old.Stream, old.ID) {
		return rejected(galgo.CodeUnauthorized)
	}
	if owner, taken := s.topicNames.get(topicName(old.Stream, req.Name)); taken && owner != old.ID {
		return rejected(galgo.CodeTopicNameAlreadyExists)
	}
	options, err := old.Options.Update(req.Options)
	if err != nil {
		return rejected(codeOf(err))
	}
	if s.level >= schema.Level3 {
		options = options.Overriding(&old.Options)
	}
	t := *old
	t.Name, t.Options = req.Name, options
	s.topicNames.delete(topicName(old.Stream, old.Name))
	s.topicNames.set(topicName(t.Stream, t.Name), t.ID)
	s.topics.set(t.key(), &t)
	return result{changes: []Change{{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID}}}
}

func (m *Machine) deleteTopic(c call, req schema.TopicRequest) result {
	s := &m.s
	t, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.allows(c.user, RuleManageTopic, t.Stream, t.ID) {
		return rejected(galgo.CodeUnauthorized)
	}
	owner, _ := s.streams.get(t.Stream)
	stream := *owner
	stream.Topics--
	s.streams.set(stream.ID, &stream)
	changes := s.removeTopic(t, nil)
	s.removePermissionsOn(t.Stream, t.ID)
	s.revision++
	return result{changes: changes}
}

func (m *Machine) purgeTopic(c call, req schema.TopicRequest) result {
	s := &m.s
	t, code := s.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.allows(c.user, RuleManageTopic, t.Stream, t.ID) {
		return rejected(galgo.CodeUnauthorized)
	}
	changes := s.purge(t, nil)
	if len(changes) > 0 {
		s.revision++
	}
	return result{changes: changes}
}
