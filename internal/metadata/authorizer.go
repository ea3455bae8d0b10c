package metadata

import (
	"slices"
	"strings"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/topicname"
)

// authorizer decides what a user may do. A user passes a rule by a permission or by an ACL; nothing denies.
type authorizer struct{ s *state }

func authorizerOf(s *state) authorizer { return authorizer{s} }

// ruleACLs has the operations of which an ACL must allow one to pass a rule. No ACL passes the other rules.
var ruleACLs = [ruleEnd]struct {
	resource   ACLResource
	operations aclOperations
}{
	RuleServerInfo:   {ACLOnCluster, 1<<ACLDescribe | 1<<ACLDescribeConfigs},
	RuleReadUsers:    {ACLOnCluster, 1 << ACLDescribe},
	RuleManageUsers:  {ACLOnCluster, 1 << ACLAlter},
	RuleManageServer: {ACLOnCluster, 1 << ACLAlter},
	RuleReadQuotas:   {ACLOnCluster, 1 << ACLDescribeConfigs},
	RuleManageQuotas: {ACLOnCluster, 1 << ACLAlterConfigs},

	RuleManageTopic:     {ACLOnTopic, 1 << ACLAll},
	RulePoll:            {ACLOnTopic, 1 << ACLRead},
	RuleSend:            {ACLOnTopic, 1 << ACLWrite},
	RuleDescribeTopic:   {ACLOnTopic, 1 << ACLDescribe},
	RuleDescribeConfigs: {ACLOnTopic, 1 << ACLDescribeConfigs},
	RuleConfigureTopic:  {ACLOnTopic, 1 << ACLAlterConfigs},
	RuleAddPartitions:   {ACLOnTopic, 1 << ACLAlter},
	RuleDeleteTopic:     {ACLOnTopic, 1 << ACLDelete},
}

// allows reports whether the user passes the rule. Root passes every rule, a user that does not exist passes none.
func (a authorizer) allows(user uint32, rule Rule, stream, topic uint32) bool {
	if user == RootUser {
		return true
	}
	u, ok := cow.Get(a.s.users.records, user)
	if ok && permits(u.Permissions, rule.broadened(), stream, topic) {
		return true
	}
	needed := ruleACLs[rule]
	if !ok || cow.Len(a.s.principals.byName) == 0 || needed.operations == 0 {
		return false
	}
	name := ACLCluster
	if needed.resource == ACLOnTopic {
		t, exists := cow.Get(a.s.catalog.topics, keyOfTopic(stream, topic))
		if topic == anyTopic || !exists {
			return false
		}
		owner, _ := cow.Get(a.s.catalog.streams, stream)
		name = topicname.Of(owner.Name, t.Name, topicname.NewID(t.CreatedAt, t.Stream, t.ID))
	}
	return a.granted(user, needed.resource, name)&needed.operations != 0
}

// acls returns the ACLs of a user, and those of all users.
func (a authorizer) acls(user uint32) (lists [2]aclList) {
	if u, ok := cow.Get(a.s.users.records, user); ok {
		return [2]aclList{a.s.principals.Principal(u.Name).ACLs, a.s.principals.Principal(Wildcard).ACLs}
	}
	return lists
}

func (a authorizer) granted(user uint32, resource ACLResource, name string) aclOperations {
	lists := a.acls(user)
	return lists[0].granted(resource, name) | lists[1].granted(resource, name)
}

// hasTopicACL reports whether an ACL of the user allows one of the operations on topics, and is wanted.
func (a authorizer) hasTopicACL(user uint32, operations aclOperations, wanted func(ACL) bool) bool {
	matches := func(acl ACL) bool {
		return acl.Resource == ACLOnTopic && acl.Operation.implied()&operations != 0 && wanted(acl)
	}
	lists := a.acls(user)
	return slices.ContainsFunc(lists[0], matches) || slices.ContainsFunc(lists[1], matches)
}

// mayCreateTopic reports whether a user may create a topic, and its stream if that is missing.
func (a authorizer) mayCreateTopic(user uint32, stream, topic string) bool {
	owner, exists := a.s.catalog.Stream(galgo.NamedID(stream))
	return exists && a.allows(user, RuleCreateTopic, owner.ID, 0) || a.allows(user, RuleCreateStream, 0, 0) ||
		(a.granted(user, ACLOnCluster, ACLCluster)|a.granted(user, ACLOnTopic, topicname.Join(stream, topic)))&(1<<ACLCreate) != 0
}

// mayCreateStream also admits a user whose ACLs allow it to create some topic in the stream.
func (a authorizer) mayCreateStream(user uint32, stream string) bool {
	inStream := func(acl ACL) bool {
		name := acl.Name
		if acl.Prefixed {
			name += "x"
		}
		of, _, _ := topicname.Split(name)
		return of == stream || !strings.Contains(stream, ".") && acl.Matches(stream+".x")
	}
	return a.allows(user, RuleCreateStream, 0, 0) || a.granted(user, ACLOnCluster, ACLCluster)&(1<<ACLCreate) != 0 || a.hasTopicACL(user, 1<<ACLCreate, inStream)
}

// mayRenameTopic requires an ACL on both names. Otherwise a user could put its messages under a name that others expect to read.
func (a authorizer) mayRenameTopic(user uint32, t *Topic, name string) bool {
	u, _ := cow.Get(a.s.users.records, user)
	owner, _ := cow.Get(a.s.catalog.streams, t.Stream)
	return a.allows(user, RuleManageTopic, t.Stream, t.ID) && (user == RootUser || permits(u.Permissions, RuleManageTopic, t.Stream, t.ID) ||
		a.granted(user, ACLOnTopic, topicname.Join(owner.Name, name))&(1<<ACLAll) != 0)
}

// mayNameGroup reports whether a user may create and use the consumer group of a name, whoever owns it.
func (a authorizer) mayNameGroup(user, stream, topic uint32, group string) bool {
	return a.allows(user, RuleGetTopic, stream, topic) || a.granted(user, ACLOnGroup, group)&(1<<ACLRead) != 0 && a.allows(user, RulePoll, stream, topic)
}

// MayCreateTopic reports whether the user may create a topic, and its stream if that is missing.
func (a authorizer) MayCreateTopic(who Actor, stream, topic string) bool {
	return a.s.users.exists(who) && a.mayCreateTopic(who.User, stream, topic)
}

// MayNameGroup reports whether the user may create and use the consumer group of a name in a topic, whoever owns it.
func (a authorizer) MayNameGroup(who Actor, t *Topic, group string) bool {
	return a.s.users.exists(who) && a.mayNameGroup(who.User, t.Stream, t.ID, group)
}

// HasGroupACL reports whether an ACL allows the user to read as a member of the group.
func (a authorizer) HasGroupACL(who Actor, group string) bool {
	return a.s.users.exists(who) && a.granted(who.User, ACLOnGroup, group)&(1<<ACLRead) != 0
}

// MayUseTransactionalID reports whether a user may run transactions under a name, and so fence its current producer. The id
// belongs to the user who initialised it first. If that user is deleted, others may use it only for a request that aborts.
// Nobody takes an id that an ACL gives to another user.
func (a authorizer) MayUseTransactionalID(who Actor, name string, aborts bool) bool {
	id := a.s.transactions.TransactionalID(name)
	switch {
	case !a.s.users.exists(who):
		return false
	case id != nil && id.Owner == who, a.granted(who.User, ACLOnTransactionalID, name)&(1<<ACLWrite) != 0:
		return true
	case (id == nil || aborts && a.s.users.isDeleted(id.Owner)) && !a.s.principals.isReserved(ACLOnTransactionalID, name):
		return a.AllowsSomewhere(who, RuleSend) || a.AllowsSomewhere(who, RulePoll)
	}
	return a.AllowsEverywhere(who, RuleManageTopic)
}

// MayDescribeTransactionalID reports whether a user may see an id and its transaction.
func (a authorizer) MayDescribeTransactionalID(who Actor, name string) bool {
	return a.MayUseTransactionalID(who, name, false) || a.Allows(who, RuleServerInfo, 0, 0) ||
		a.s.users.exists(who) && a.granted(who.User, ACLOnTransactionalID, name)&(1<<ACLDescribe) != 0
}

// Allows reports whether the user exists, is active and passes the rule. stream and topic are
// ignored unless the rule applies to a stream or topic. Root passes every rule.
func (a authorizer) Allows(who Actor, rule Rule, stream, topic uint32) bool {
	return a.s.users.exists(who) && a.allows(who.User, rule, stream, topic)
}

// WouldAllow reports whether the user would pass a rule on a topic that is created with these names.
func (a authorizer) WouldAllow(who Actor, rule Rule, stream, topic string) bool {
	owner, exists := a.s.catalog.Stream(galgo.NamedID(stream))
	return exists && a.Allows(who, rule, owner.ID, anyTopic) || a.AllowsEverywhere(who, rule) ||
		a.s.users.exists(who) && a.granted(who.User, ACLOnTopic, topicname.Join(stream, topic))&ruleACLs[rule].operations != 0
}

// AllowsEverywhere reports whether the user's permissions pass a rule on every topic, also on future ones.
func (a authorizer) AllowsEverywhere(who Actor, rule Rule) bool {
	u, ok := cow.Get(a.s.users.records, who.User)
	return ok && a.s.users.exists(who) && u.Active && (u.ID == RootUser || u.Permissions != nil && permitsGlobally(&u.Permissions.Global, rule.broadened()))
}

// AllowsSomewhere reports whether the user passes a rule on any topic, which need not exist.
func (a authorizer) AllowsSomewhere(who Actor, rule Rule) bool {
	u, ok := cow.Get(a.s.users.records, who.User)
	inStream := func(s galgo.StreamPermissions) bool {
		return a.Allows(who, rule, s.StreamID, 0) ||
			slices.ContainsFunc(s.Topics, func(t galgo.TopicPermissions) bool { return a.Allows(who, rule, s.StreamID, t.TopicID) })
	}
	return a.AllowsEverywhere(who, rule) || ok && u.Permissions != nil && slices.ContainsFunc(u.Permissions.Streams, inStream) ||
		a.s.users.exists(who) && a.hasTopicACL(who.User, ruleACLs[rule].operations, func(ACL) bool { return true })
}

// OffsetsRule returns the rule under which a user may query the start and end offsets of a topic's
// partitions. Permission to poll, send to or describe the topic is enough.
func (a authorizer) OffsetsRule(who Actor, stream, topic uint32) Rule {
	for _, rule := range [...]Rule{RuleSend, RuleDescribeTopic} {
		if a.Allows(who, rule, stream, topic) {
			return rule
		}
	}
	return RulePoll
}
