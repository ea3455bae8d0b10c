package metadata

import (
	"iter"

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
		if a.s.queues.Has(t.Stream, t.ID, name) {
			return mayName || polls && a.ownsQueue(who, t, name)
		}
		return (mayName || polls) && !a.isGroupReservedForOthers(who, name)
	})
}

func (a authorizer) ownsQueue(who schema.Actor, t *Topic, name string) bool {
	q, ok := a.s.queues.Get(t.Stream, t.ID, name)
	return ok && q.Owned && q.Creator == who && a.keepsName(who.User, policy.ACLRead.On(policy.ACLOnGroup, name))
}

// AuthorizeQueueManager is asked besides AuthorizeQueue before a queue is changed, moved or deleted, or a job that the user has
// not received is. A queue loses its attempts and dead letters for good, so it is guarded as a purge is.
// The state machine does not ask, because released logs must replay alike.
func (a authorizer) AuthorizeQueueManager(who schema.Actor, op policy.ACLOperation, t *Topic, name string) error {
	rule, verbs := RuleDeleteTopic, "seek or delete queue %q of topic %q, or discard its messages"
	if op == policy.ACLAlterConfigs {
		rule, verbs = RuleConfigureTopic, "change queue %q of topic %q, or its jobs"
	}
	action := op.On(policy.ACLOnGroup, name)
	if a.Decide(who, action, a.ownsQueue(who, t, name) || a.Allows(who, rule, t.Stream, t.ID)) {
		return nil
	}
	return galgo.Errorf(galgo.CodeUnauthorized, "the user may not "+verbs+"; grant it the role admin with this queue, or the ACL %v", name, a.nameOf(t), action.ACL())
}

// AuthorizeQueuesManager is AuthorizeQueueManager for all queues of a share group.
func (a authorizer) AuthorizeQueuesManager(who schema.Actor, op policy.ACLOperation, all iter.Seq[*queues.Queue]) error {
	for q := range all {
		err := a.AuthorizeQueueManager(who, op, a.s.catalog.TopicOfQueue(q), q.Name)
		if err != nil {
			return err
		}
	}
	return nil
}

// AuthorizeQueue is AllowsQueue with a *galgo.Error that says what the user lacks.
func (a authorizer) AuthorizeQueue(who schema.Actor, op policy.ACLOperation, t *Topic, name string) error {
	switch {
	case a.AllowsQueue(who, op, t, name):
		return nil
	case !a.Allows(who, RulePoll, t.Stream, t.ID):
		return galgo.Errorf(galgo.CodeUnauthorized, "the user may not poll the topic of queue %q; grant it the role worker", name)
	}
	return galgo.Errorf(galgo.CodeUnauthorized, "queue %q of topic %q belongs to another user, or ACLs keep it from this one; grant the user the role worker with this queue, or the ACL %v",
		name, a.nameOf(t), op.On(policy.ACLOnGroup, name).ACL())
}
