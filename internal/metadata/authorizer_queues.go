package metadata

import (
	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// AllowsQueue reports whether a user may take an operation on the queue of a name, which need not exist: ACLRead to create it,
// receive and acknowledge, ACLDescribe, ACLAlterConfigs or ACLDelete. ACLs and rules are those of consumer groups, but a queue whose
// owner is gone does not open to other users, because it still holds that owner's work.
func (a authorizer) AllowsQueue(who schema.Actor, op policy.ACLOperation, t *Topic, name string) bool {
	polls := a.Allows(who, RulePoll, t.Stream, t.ID)
	onTopic := polls || op != policy.ACLRead && (op != policy.ACLDescribe || a.allows(who.User, RuleDescribeTopic, t.Stream, t.ID))
	return onTopic && a.s.users.exists(who) && a.decide(who.User, op.On(policy.ACLOnGroup, name), func() bool {
		mayName := a.mayNameGroup(who.User, t.Stream, t.ID, name)
		if q, ok := a.s.queues.Get(t.Stream, t.ID, name); ok {
			return mayName || polls && q.Owned && q.Creator == who && a.keepsName(who.User, policy.ACLRead.On(policy.ACLOnGroup, name))
		}
		return (mayName || polls) && !a.isGroupReservedForOthers(who, name)
	})
}

// AuthorizeQueue is AllowsQueue with a *galgo.Error that says what the user lacks.
func (a authorizer) AuthorizeQueue(who schema.Actor, op policy.ACLOperation, t *Topic, name string) error {
	switch {
	case a.AllowsQueue(who, op, t, name):
		return nil
	case !a.Allows(who, RulePoll, t.Stream, t.ID):
		return galgo.Errorf(galgo.CodeUnauthorized, "the user may not poll the topic of queue %q; grant it poll_messages, or the ACL Read on the topic", name)
	}
	return galgo.Errorf(galgo.CodeUnauthorized, "queue %q of topic %q belongs to another user, or ACLs keep it from this one; choose another name, or grant the user read_topic or the ACL %v",
		name, a.nameOf(t), op.On(policy.ACLOnGroup, name).ACL())
}

// ExportTarget returns the dead-letter topic of a queue, or nil if it has none. The error says why nothing may be sent there now.
func (v *View) ExportTarget(q *queues.Queue) (*Topic, error) {
	return v.atAnyHost().exportTarget(q.Exporter, v.TopicOfQueue(q), v.QueueSettings(q).DeadLetterTopic)
}

func (a authorizer) exportTarget(who schema.Actor, source *Topic, name string) (*Topic, error) {
	if name == "" {
		return nil, nil
	}
	switch target, exists := a.s.topicNamed(name); {
	case !a.Allows(who, RulePoll, source.Stream, source.ID) || !a.allowsByName(who, RuleSend, name):
		return nil, galgo.Errorf(galgo.CodeUnauthorized, "the user who sets the dead-letter topic %q must be allowed to send to it, and to poll the topic of the queue; grant that, or set it as another user", name)
	case !exists:
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "the dead-letter topic %q does not exist; create it", name)
	case a.s.exportsReach(target, source, map[topicKey]bool{}):
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "dead letters in %q would come back to the topic of the queue; choose another dead-letter topic", name)
	default:
		return target, nil
	}
}

// exportsReach reports whether two topics are the same, or a chain of dead-letter topics leads from one to the other.
func (s *state) exportsReach(from, to *Topic, seen map[topicKey]bool) bool {
	if from.key() == to.key() {
		return true
	}
	seen[from.key()] = true
	for q := range s.queues.OfTopic(from.Stream, from.ID) {
		if next, ok := s.topicNamed(s.queueSettings(q).DeadLetterTopic); ok && !seen[next.key()] && s.exportsReach(next, to, seen) {
			return true
		}
	}
	return false
}

// topicNamed finds a topic by its full name.
func (s *state) topicNamed(name string) (*Topic, bool) {
	stream, topic, ok := s.splitFullName(name)
	t, code := s.catalog.topic(galgo.NamedID(stream), galgo.NamedID(topic))
	return t, ok && code == galgo.CodeOK
}
