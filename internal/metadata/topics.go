package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on topics.

func (m *Machine) createTopic(c call, req newTopic, partitionsMax uint32) result {
	s := &m.s
	owner, ok := s.catalog.Stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	switch {
	case !s.authorizer().mayCreateTopic(c.user, owner.Name, req.Name):
		return rejected(galgo.CodeUnauthorized)
	case cow.Has(s.catalog.topicNames, topicName(owner.ID, req.Name)):
		return rejected(galgo.CodeTopicNameAlreadyExists)
	case s.isReserved(owner.Name, req.Name):
		return rejected(galgo.CodeInvalidTopicName)
	case owner.Topics >= s.limits().topics:
		return rejected(galgo.CodeTooManyTopics)
	case req.Partitions > partitionsMax:
		return rejected(galgo.CodeTooManyPartitions)
	case !c.placement.of(0).fits(s, int(req.Partitions)):
		return unplaced()
	}
	t := &Topic{
		Stream: owner.ID, ID: s.catalog.lowestFreeTopic(owner), Name: req.Name,
		CreatedAt: c.timestamp, CreatedOp: s.createdOp(), Options: s.normalized(req.Options, req.Partitions), hasOldRules: s.level < schema.Level5,
	}
	stream := *owner
	stream.Topics++
	s.catalog.putStream(&stream)
	s.revision++
	changes := s.catalog.addPartitions(t, req.Partitions, c.timestamp, s.revision)
	s.addPlaced(changes, c.placement.of(0))
	s.catalog.putTopic(t)
	return result{payload: TopicInfo(t).Append(nil), partitions: t.Partitions, changes: changes}
}

func (m *Machine) updateTopic(c call, req schema.UpdateTopicRequest) result {
	return m.changeTopic(c, req.Stream, req.Topic, &req.Name, func(t *Topic) (schema.TopicOptions, error) {
		return t.Options.UpdateAtLevel(req.Options, m.s.level, t.Partitions)
	})
}

// changeTopic updates the options of a topic, and renames it unless name is nil.
func (m *Machine) changeTopic(c call, stream, topic galgo.Identifier, name *string, update func(*Topic) (schema.TopicOptions, error)) result {
	s := &m.s
	old, code := s.catalog.topic(stream, topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if a := s.authorizer(); !a.allows(c.user, RuleConfigureTopic, old.Stream, old.ID) || name != nil && *name != old.Name && !a.mayRenameTopic(c.user, old, *name) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.restore.has(old) {
		return rejected(CodeRestoring)
	}
	t := *old
	if name != nil {
		t.Name = *name
	}
	if owner, taken := cow.Get(s.catalog.topicNames, topicName(old.Stream, t.Name)); taken && owner != old.ID {
		return rejected(galgo.CodeTopicNameAlreadyExists)
	}
	owner, _ := cow.Get(s.catalog.streams, old.Stream)
	if t.Name != old.Name && s.isReserved(owner.Name, t.Name) {
		return rejected(galgo.CodeInvalidTopicName)
	}
	var err error
	if t.Options, err = update(old); err != nil {
		return rejected(codeOf(err))
	}
	if s.isMirrored(old) && (t.Name != old.Name || mirrors.Overwrites(&old.Options, &t.Options, s.level)) {
		return rejected(galgo.CodeTopicMirrored)
	}
	if s.breaksProtection(old, &t.Options) {
		return rejected(galgo.CodeTopicProtected)
	}
	if s.lacksFence(old, t.Partitions, t.Options.KeyHash) {
		return outdated()
	}
	names := newNames{}
	names.add(s, old, owner.Name, t.Name)
	if code := s.copySubjects(c, names, galgo.CodeInvalidTopicName); code != galgo.CodeOK {
		return rejected(code)
	}
	t.Options = t.Options.DeclaringHash(&old.Options, s.level)
	s.endKeyMove(old, &t)
	s.catalog.putTopic(&t)
	return result{changes: []Change{{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID}}}
}

func (m *Machine) deleteTopic(c call, req schema.TopicRequest) result {
	s := &m.s
	t, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.authorizer().allows(c.user, RuleDeleteTopic, t.Stream, t.ID) && !s.authorizer().mayDeleteAnyTopic(c.user) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.isProtected(t) {
		return rejected(galgo.CodeTopicProtected)
	}
	return result{changes: s.dropTopic(t, nil)}
}

func (s *state) dropTopic(t *Topic, changes []Change) []Change {
	owner, _ := cow.Get(s.catalog.streams, t.Stream)
	stream := *owner
	stream.Topics--
	s.catalog.putStream(&stream)
	changes = s.removeTopic(t, changes)
	s.removePermissionsOn(t.Stream, t.ID)
	s.revision++
	return changes
}

func (m *Machine) purgeTopic(c call, req schema.TopicRequest) result {
	s := &m.s
	t, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.authorizer().allows(c.user, RuleDeleteTopic, t.Stream, t.ID) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.restore.has(t) {
		return rejected(CodeRestoring)
	}
	if s.isMirrored(t) {
		return rejected(galgo.CodeTopicMirrored)
	}
	if s.isProtected(t) {
		return rejected(galgo.CodeTopicProtected)
	}
	changes := s.purge(t, nil)
	if len(changes) > 0 {
		s.revision++
	}
	return result{changes: changes}
}
