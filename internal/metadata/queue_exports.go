package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// ExportTarget returns the dead-letter topic of a queue, or nil if it has none. The error says why nothing may be sent there now.
func (v *View) ExportTarget(q *queues.Queue) (*Topic, error) {
	target, err := v.atAnyHost().targetOfQueue(q)
	if err = cmp.Or(err, v.s.routeFrom(target).checkSource(v.TopicOfQueue(q), v.QueueSettings(q).DeadLetterTopic)); err != nil {
		return nil, err
	}
	return target, nil
}

// ExportsByKey reports whether the copies of a queue's dead letters go to the partitions of their keys. Kafka goes by the partition
// of the original, and so does its group config here, unless that would break the order of a queue.
func (v *View) ExportsByKey(q *queues.Queue, target *Topic) bool {
	configured, _ := v.s.configuredTarget(q.Name)
	return target.Options.KeyHash != galgo.KeyHashCustom && (configured == "" || v.s.queues.HasOrdered(target.Stream, target.ID))
}

// CheckHiddenCopies returns a *galgo.Error if an ordered queue of a dead-letter topic would lose the order of copies whose keys are
// hidden. They keep their partition modulo the target's count, which is that of their keys only if it divides the count
// for which the keys were hashed.
func (v *View) CheckHiddenCopies(hashedFor uint32, target *Topic) error {
	return v.s.checkHiddenCopies(hashedFor, target)
}

func (s *state) checkHiddenCopies(hashedFor uint32, target *Topic) error {
	if target == nil || target.Partitions == 0 || hashedFor%target.Partitions == 0 || !s.checksKeys(target) {
		return nil
	}
	return galgo.Errorf(galgo.CodeInvalidOptionValue, "Iggy's SDKs do not send the keys of their jobs, so the ordered queue of a dead-letter topic with %d partitions "+
		"would get a key in two; set a dead-letter topic with %d partitions or one, or without an ordered queue", target.Partitions, hashedFor)
}

// TargetID returns the value of queues.Queue.Target for a topic, which may be nil.
func TargetID(t *Topic) queues.TopicID {
	if t == nil {
		return queues.TopicID{}
	}
	return queues.TopicID{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt}
}

// targetOfQueue is ExportTarget without the check for cycles. A group config means whichever topic has the name, as in Kafka.
func (a authorizer) targetOfQueue(q *queues.Queue) (*Topic, error) {
	configured, _ := a.s.configuredTarget(q.Name)
	name := cmp.Or(configured, q.Own.DeadLetterTopic)
	if name != "" && q.Exporter == (schema.Actor{}) { // It would pass for root.
		return nil, galgo.Errorf(galgo.CodeUnauthorized, "no user has allowed this queue to send to the dead-letter topic %q; set that topic on the queue, as a user who may send to it", name)
	}
	target, err := a.exportTarget(q.Exporter, a.s.catalog.TopicOfQueue(q), name)
	if target != nil && configured == "" && TargetID(target) != q.Target {
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "another topic has taken the name of the dead-letter topic %q; if it should get the dead letters, set it on the queue again", name)
	}
	return target, err
}

// exportTarget finds a topic to which a user may send the messages of source. It returns nil for an empty name.
func (a authorizer) exportTarget(who schema.Actor, source *Topic, name string) (*Topic, error) {
	if name == "" {
		return nil, nil
	}
	switch target := a.s.topicNamed(name); {
	case !a.Allows(who, RulePoll, source.Stream, source.ID) || !a.allowsByName(who, RuleSend, name):
		return nil, galgo.Errorf(galgo.CodeUnauthorized, "the user who sets the dead-letter topic %q must be allowed to send to it, and to poll the topic of the queue; grant that, or set it as another user", name)
	case target == nil:
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "the dead-letter topic %q does not exist; create it", name)
	case a.s.isMirrored(target):
		return nil, a.s.mirrorRefusal(target)
	default:
		return target, nil
	}
}

// exportRoute is a dead-letter topic and all topics to which its own dead letters can move on.
type exportRoute map[topicKey]bool

// routeFrom follows only exports that are allowed, or any reader of a topic could stop those into it. first may be nil.
func (s *state) routeFrom(first *Topic) exportRoute {
	a, route := s.authorizer().atAnyHost(), exportRoute{}
	for next := []*Topic{first}; len(next) > 0; next = next[1:] {
		if t := next[0]; t != nil && !route[t.key()] {
			route[t.key()] = true
			for q := range s.queues.OfTopic(t.Stream, t.ID) {
				target, _ := a.targetOfQueue(q)
				next = append(next, target)
			}
		}
	}
	return route
}

// checkSource refuses a cycle.
func (r exportRoute) checkSource(source *Topic, target string) error {
	if r[source.key()] {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "dead letters in %q would come back to the topic of the queue; choose another dead-letter topic", target)
	}
	return nil
}

// topicNamed returns the topic with a full name, or nil.
func (s *state) topicNamed(name string) *Topic {
	stream, topic, ok := s.splitFullName(name)
	t, code := s.catalog.topic(galgo.NamedID(stream), galgo.NamedID(topic))
	if id, isID := topicname.IDIn(name); !ok || code != galgo.CodeOK || isID && id != topicname.NewID(t.CreatedAt, t.Stream, t.ID) {
		return nil
	}
	return t
}
