package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on streams. Each looks up its objects, checks permissions, and then
// validates the request, and changes the state only when nothing can fail any more. Clients can
// observe this order in the error codes.

func (m *Machine) createStream(c call, req schema.CreateStreamRequest) result {
	s := &m.s
	switch {
	case !s.authorizer().mayCreateStream(c.user, req.Name):
		return rejected(galgo.CodeUnauthorized)
	case cow.Has(s.catalog.streamNames, req.Name):
		return rejected(galgo.CodeStreamNameAlreadyExists)
	case cow.Len(s.catalog.streams) >= StreamsMax:
		return rejected(galgo.CodeTooManyStreams)
	}
	stream := &Stream{ID: cow.LowestFree(s.catalog.streams), Name: req.Name, CreatedAt: c.timestamp, CreatedOp: s.createdOp()}
	s.catalog.putStream(stream)
	return result{payload: StreamInfo(stream).Append(nil)}
}

func (m *Machine) updateStream(c call, req schema.UpdateStreamRequest) result {
	s := &m.s
	old, ok := s.catalog.Stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.authorizer().mayRenameStream(c.user, old, req.Name) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.restore.touches(old) {
		return rejected(CodeRestoring)
	}
	if _, mirrored := s.mirrors.ReadOnlyIn(old.ID); mirrored && req.Name != old.Name {
		return rejected(galgo.CodeTopicMirrored)
	}
	if owner, taken := cow.Get(s.catalog.streamNames, req.Name); taken && owner != old.ID {
		return rejected(galgo.CodeStreamNameAlreadyExists)
	}
	if req.Name != old.Name && s.isReserved(req.Name, OffsetsTopic) && cow.Has(s.catalog.topicNames, topicName(old.ID, OffsetsTopic)) {
		return rejected(galgo.CodeInvalidStreamName)
	}
	names := newNames{}
	for t := range s.catalog.Topics(old) {
		names.add(s, t, req.Name, t.Name)
	}
	if code := s.copySubjects(c, names, galgo.CodeInvalidStreamName); code != galgo.CodeOK {
		return rejected(code)
	}
	renamed := *old
	renamed.Name = req.Name
	s.catalog.putStream(&renamed)
	return result{}
}

func (m *Machine) deleteStream(c call, req schema.StreamRequest) result {
	s := &m.s
	stream, ok := s.catalog.Stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.authorizer().mayManageStream(c.user, stream, RuleDeleteTopic) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.hasProtectedTopic(stream) {
		return rejected(galgo.CodeTopicProtected)
	}
	return result{changes: s.dropStream(stream)}
}

func (s *state) dropStream(stream *Stream) (changes []Change) {
	for _, t := range slices.Collect(s.catalog.Topics(stream)) {
		changes = s.removeTopic(t, changes)
	}
	s.catalog.removeStream(stream)
	cow.Delete(&s.restore.streams, stream.ID)
	s.removePermissionsOn(stream.ID, anyTopic)
	s.revision++
	return changes
}

func (m *Machine) purgeStream(c call, req schema.StreamRequest) result {
	s := &m.s
	stream, ok := s.catalog.Stream(req.Stream)
	if !ok {
		return rejected(galgo.CodeStreamIDNotFound)
	}
	if !s.authorizer().mayManageStream(c.user, stream, RuleDeleteTopic) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.restore.touches(stream) {
		return rejected(CodeRestoring)
	}
	if _, mirrored := s.mirrors.ReadOnlyIn(stream.ID); mirrored {
		return rejected(galgo.CodeTopicMirrored)
	}
	if s.hasProtectedTopic(stream) {
		return rejected(galgo.CodeTopicProtected)
	}
	var changes []Change
	for _, t := range slices.Collect(s.catalog.Topics(stream)) {
		changes = s.purge(t, changes)
	}
	if len(changes) > 0 {
		s.revision++
	}
	return result{changes: changes}
}

// purge increments the purge generation of each partition of the topic.
func (s *state) purge(t *Topic, changes []Change) []Change {
	s.consumers.forgetTopic(t)
	s.startAtCommits(t)
	changes = s.catalog.purge(t, s.level, changes)
	s.rewindSubscriptions(t)
	return changes
}

// removeTopic removes a topic with its partitions and consumer groups. The caller updates the stream's
// count of topics.
func (s *state) removeTopic(t *Topic, changes []Change) []Change {
	s.consumers.forgetTopic(t)
	for _, g := range slices.Collect(s.groups.ConsumerGroups(t)) {
		s.groups.remove(g)
		s.removeSubscribersWithoutTopic(g)
		s.rechargeIfEmpty(g.Name)
	}
	s.queues.RemoveTopic(t.Stream, t.ID)
	s.restore.forgetTopic(t)
	s.forgetMirrored(t)
	earlier := len(changes)
	changes = s.catalog.removeTopic(t, changes)
	s.dropRemoved(changes[earlier:])
	return changes
}

func (p *Partition) change(kind ChangeKind) Change {
	return Change{
		Kind: kind, Stream: p.Stream, Topic: p.Topic, Partition: p.ID,
		Group: p.Group, Revision: p.CreatedRevision, Generation: p.PurgeGeneration, Below: p.DeletedBelow, Until: p.DeletedUntil,
	}
}
