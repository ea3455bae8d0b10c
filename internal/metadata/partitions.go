package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on the partitions of a topic.

func (m *Machine) createPartitions(c call, req schema.PartitionsRequest, countMax uint32) result {
	s := &m.s
	old, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch count := req.Count; {
	case !s.authorizer().allows(c.user, RuleAddPartitions, old.Stream, old.ID):
		return rejected(galgo.CodeUnauthorized)
	case s.restore.has(old):
		return rejected(CodeRestoring)
	case s.isMirrored(old):
		return rejected(galgo.CodeTopicMirrored)
	case s.growthBreaksProtection(old):
		return rejected(galgo.CodeTopicProtected)
	case old.Options.FixedPartitions:
		return rejected(galgo.CodePartitionResizeDisabled)
	case count < 1 || count > countMax:
		return rejected(galgo.CodeTooManyPartitions)
	case count > PartitionsMax-old.Partitions:
		return rejected(galgo.CodePartitionIDSpaceExhausted)
	case s.lacksFence(old, old.Partitions+count, old.Options.KeyHash):
		return outdated()
	case !c.placement.of(0).fits(s, int(count)):
		return unplaced()
	}
	t := *old
	s.revision++
	changes := s.catalog.addPartitions(&t, req.Count, c.timestamp, s.revision)
	s.addPlaced(changes, c.placement.of(0))
	t.resize(old.Partitions, s.level)
	s.endKeyMove(old, &t)
	s.catalog.putTopic(&t)
	s.groups.reassign(&t, s.level)
	return result{changes: changes}
}

func (m *Machine) deletePartitions(c call, req schema.PartitionsRequest) result {
	s := &m.s
	old, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	switch count := req.Count; {
	case !s.authorizer().allows(c.user, RuleManageTopic, old.Stream, old.ID):
		return rejected(galgo.CodeUnauthorized)
	case s.restore.has(old):
		return rejected(CodeRestoring)
	case s.isMirrored(old):
		return rejected(galgo.CodeTopicMirrored)
	case s.isProtected(old):
		return rejected(galgo.CodeTopicProtected)
	case old.Options.FixedPartitions:
		return rejected(galgo.CodePartitionResizeDisabled)
	case count > old.Partitions:
		return rejected(galgo.CodeInvalidPartitionsCount)
	case count == 0:
		return result{}
	case s.lacksFence(old, old.Partitions-count, old.Options.KeyHash):
		return outdated()
	}
	t := *old
	changes := s.catalog.dropPartitions(&t, req.Count, s.level)
	s.dropRemoved(changes)
	t.resize(old.Partitions, s.level)
	s.endKeyMove(old, &t)
	s.catalog.putTopic(&t)
	s.revision++
	s.groups.reassign(&t, s.level)
	return result{changes: changes}
}

// resize recomputes the size limit that retention.bytes implies, after the topic's partition count has changed. t
// must be a copy that is not stored yet.
func (t *Topic) resize(from uint32, level schema.Level) {
	if level >= schema.Level3 {
		t.Options = t.Options.Resized(from, t.Partitions)
	}
}
