package metadata

import (
	"galgo"
	"galgo/internal/metadata/policy"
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
