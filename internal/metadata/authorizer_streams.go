package metadata

import (
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// No ACL names a stream, so the ACLs on its topics stand for it.

// MayDescribeStream reports whether a user may see a stream, though not necessarily its topics.
func (a authorizer) MayDescribeStream(who schema.Actor, s *Stream) bool {
	return a.Allows(who, RuleGetStream, s.ID, 0) || a.s.users.exists(who) &&
		a.hasTopicACL(who.User, 1<<policy.ACLDescribe, func(acl policy.ACL) bool { return acl.ReachesInto(s.Name) })
}

// MayListStreams reports whether a user may ask for the streams that it may describe.
func (a authorizer) MayListStreams(who schema.Actor) bool {
	return a.Allows(who, RuleGetStreams, 0, 0) || a.s.users.exists(who) && a.hasTopicACL(who.User, 1<<policy.ACLDescribe, func(policy.ACL) bool { return true })
}

// administers reports whether ACLs allow a user everything on every name that begins with a prefix.
func (a authorizer) administers(user uint32, prefix string) bool {
	return a.s.level.Has(schema.StreamsByACL) && a.grants(user, policy.ACLAll.On(policy.ACLOnTopic, prefix+anyName))
}

// administersStream reports whether ACLs allow a user everything on every topic that a stream with this name can have.
func (a authorizer) administersStream(user uint32, name string) bool {
	return a.administers(user, topicname.Prefix(name, "")) && a.administers(user, topicname.EscapedPrefix(name))
}

// passesOnStream reports whether ACLs let a user pass a rule on a stream, or on all streams.
func (a authorizer) passesOnStream(user uint32, rule Rule, stream uint32) bool {
	switch rule {
	case RuleCreateStream:
		return a.administers(user, "") && a.grants(user, policy.ACLCreate.OnCluster())
	case RuleManageStream, RuleCreateTopic:
		s, exists := cow.Get(a.s.catalog.streams, stream)
		return exists && a.administersStream(user, s.Name)
	}
	return false
}
