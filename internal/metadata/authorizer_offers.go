package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// A form is offered before its user has typed a name. So these report whether some name would be allowed, and decide no request.

// MayCreateSomeTopic reports whether a user may create a topic in some stream.
func (a authorizer) MayCreateSomeTopic(who schema.Actor) bool {
	u, exists := cow.Get(a.s.users.records, who.User)
	inStream := func(in galgo.StreamPermissions) bool { return a.Allows(who, RuleCreateTopic, in.StreamID, 0) }
	return a.createsTopics(who, func(policy.ACL) bool { return true }) || a.AllowsEverywhere(who, RuleCreateTopic) ||
		exists && u.Permissions != nil && slices.ContainsFunc(u.Permissions.Streams, inStream)
}

// MayCreateSomeTopicIn reports whether a user may create a topic in a stream.
func (a authorizer) MayCreateSomeTopicIn(who schema.Actor, s *Stream) bool {
	return a.Allows(who, RuleCreateTopic, s.ID, 0) || a.createsTopics(who, func(acl policy.ACL) bool { return acl.ReachesInto(s.Name) })
}

func (a authorizer) createsTopics(who schema.Actor, wanted func(policy.ACL) bool) bool {
	return a.Allows(who, RuleCreateStream, 0, 0) || a.Grants(who, policy.ACLCreate.OnCluster()) ||
		a.s.users.exists(who) && a.hasTopicACL(who.User, 1<<policy.ACLCreate, wanted)
}

// MayCreateSomeGroup reports whether a user may create a consumer group in a topic.
func (a authorizer) MayCreateSomeGroup(who schema.Actor, t *Topic) bool {
	return a.Allows(who, RulePoll, t.Stream, t.ID) &&
		(a.Allows(who, RuleGetTopic, t.Stream, t.ID) || a.grantsSomeName(who.User, policy.ACLRead, policy.ACLOnGroup))
}

// MayRegisterSomeSchema reports whether a user may register a schema under some subject.
func (a authorizer) MayRegisterSomeSchema(who schema.Actor) bool {
	return a.AllowsSomewhere(who, RuleSend) || a.s.users.exists(who) && a.grantsSomeName(who.User, policy.ACLWrite, policy.ACLOnSubject)
}

func (a authorizer) grantsSomeName(user uint32, op policy.ACLOperation, resource policy.ACLResource) bool {
	return a.hasACL(user, resource, 1<<op, func(policy.ACL) bool { return true })
}
