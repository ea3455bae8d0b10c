package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// AccessRules are the rules of which every permission or ACL on a topic passes one, except an ACL to create it.
var AccessRules = [...]Rule{RulePoll, RuleSend, RuleDescribeTopic, RuleDescribeConfigs, RuleConfigureTopic, RuleAddPartitions, RuleDeleteTopic}

// MayAccessTopic reports whether a user has any right on a topic.
func (a authorizer) MayAccessTopic(who schema.Actor, t *Topic) bool {
	if a.s.principals.CountACLs() > 0 && !a.hasPermissions(who.User) { // This searches the ACLs once, and not for each rule.
		allowed, _ := a.match(who.User, policy.ACLOnTopic, a.nameOf(t))
		return a.s.users.exists(who) && allowed&managing&^(1<<policy.ACLAll) != 0
	}
	return slices.ContainsFunc(AccessRules[:], func(rule Rule) bool { return a.Allows(who, rule, t.Stream, t.ID) })
}

// MayDescribeTopic reports whether a user may see a topic in a list, with its partitions and their offsets.
func (a authorizer) MayDescribeTopic(who schema.Actor, t *Topic) bool {
	return a.MayAccessTopic(who, t) && (a.s.principals.CountACLs() == 0 || a.Decide(who, policy.ACLDescribe.On(policy.ACLOnTopic, a.nameOf(t)), true))
}

// MayInspectTopic reports whether a user may see the groups, metrics and problems of a topic. The permissions to poll and to
// send do not include that.
func (a authorizer) MayInspectTopic(who schema.Actor, t *Topic) bool {
	return a.Allows(who, RuleDescribeTopic, t.Stream, t.ID)
}

// MayCreateTopic reports whether the user may create a topic, and its stream if that is missing.
func (a authorizer) MayCreateTopic(who schema.Actor, stream, topic string) bool {
	return a.s.users.exists(who) && a.mayCreateTopic(who.User, stream, topic)
}

// As in Kafka, Create on the cluster wins over a denial on the topic.
func (a authorizer) mayCreateTopic(user uint32, stream, topic string) bool {
	return a.grants(user, policy.ACLCreate.OnCluster()) || a.decide(user, policy.ACLCreate.On(policy.ACLOnTopic, topicname.Join(stream, topic)), func() bool {
		owner, exists := a.s.catalog.Stream(galgo.NamedID(stream))
		return exists && a.allows(user, RuleCreateTopic, owner.ID, 0) || a.allows(user, RuleCreateStream, 0, 0)
	})
}

// mayCreateStream also admits a user whose ACLs allow it to create some topic in the stream.
func (a authorizer) mayCreateStream(user uint32, stream string) bool {
	return a.allows(user, RuleCreateStream, 0, 0) || a.grants(user, policy.ACLCreate.OnCluster()) ||
		a.hasTopicACL(user, 1<<policy.ACLCreate, func(acl policy.ACL) bool { return acl.ReachesInto(stream) })
}

// mayDeleteAnyTopic is like Create on the cluster. It waits for the enforcement, because such an ACL used to allow nothing.
func (a authorizer) mayDeleteAnyTopic(user uint32) bool {
	return a.s.principals.ACLsEnforced() && a.grants(user, policy.ACLDelete.OnCluster())
}

// mayManageStream is RuleManageStream for a request that has the effect of another rule on each topic, which an ACL may deny.
func (a authorizer) mayManageStream(user uint32, stream *Stream, onTopics Rule) bool {
	if !a.allows(user, RuleManageStream, stream.ID, 0) {
		return false
	}
	for t := range a.s.catalog.Topics(stream) {
		if !a.allows(user, onTopics, t.Stream, t.ID) {
			return false
		}
	}
	return true
}

// Permissions follow a renamed stream or topic, and ACLs do not. So a new name must neither escape a denial, nor take a name
// under which ACLs let others send or read, unless the user could have created it.

func (a authorizer) mayRenameTopic(user uint32, t *Topic, name string) bool {
	owner, _ := cow.Get(a.s.catalog.streams, t.Stream)
	full := topicname.Join(owner.Name, name)
	if !a.allows(user, RuleManageTopic, t.Stream, t.ID) || !a.passes(user, RuleManageTopic, full, a.permitted(user, RuleManageTopic, t.Stream, t.ID)) {
		return false
	}
	if a.s.missNewName(a.denialsToKeep(user), a.nameOf(t), full) {
		return false
	}
	return a.keepsOldRules() || a.mayCreateTopic(user, owner.Name, name) || !a.namesTopic(func(acl policy.ACL) bool { return acl.Matches(full) && !acl.Matches(a.nameOf(t)) })
}

func (a authorizer) mayRenameStream(user uint32, stream *Stream, name string) bool {
	if a.keepsOldRules() || name == stream.Name {
		return a.allows(user, RuleManageStream, stream.ID, 0)
	}
	if !a.mayManageStream(user, stream, RuleManageTopic) || !a.permitted(user, RuleManageStream, stream.ID, 0) && !a.administersStream(user, name) {
		return false
	}
	denials := a.denialsToKeep(user)
	for t := range a.s.catalog.Topics(stream) {
		full := topicname.Join(name, t.Name)
		if _, denied := a.match(user, policy.ACLOnTopic, full); denied != 0 || a.s.missNewName(denials, a.nameOf(t), full) {
			return false
		}
	}
	return a.allows(user, RuleCreateStream, 0, 0) || a.administersStream(user, name) || !a.namesTopic(func(acl policy.ACL) bool { return acl.ReachesInto(name) })
}

// denialsToKeep returns the denials of all users and hosts, or none for a user who could remove them anyway.
func (a authorizer) denialsToKeep(user uint32) (denials policy.ACLList) {
	if !a.s.principals.HasDenials() || a.allows(user, RuleManageUsers, 0, 0) {
		return nil
	}
	for p := range a.s.principals.Principals() {
		denials = append(denials, slices.DeleteFunc(slices.Clone(p.ACLs), func(acl policy.ACL) bool { return !acl.Deny })...)
	}
	slices.SortFunc(denials, policy.CompareACLs)
	return slices.Compact(denials)
}

// missNewName reports whether one of the ACLs would no longer match a topic after a rename.
func (s *state) missNewName(l policy.ACLList, from, to string) (misses bool) {
	stream, topic, _ := topicname.Split(to)
	s.eachApplying(l, policy.ACLOnTopic, from, func(acl policy.ACL) {
		misses = misses || !acl.Matches(to) && !acl.DeniesUnescaped(stream, topic)
	})
	return misses
}

// DenialOn returns an ACL that denies a user an operation on a topic or its subjects, from any host. An empty topic means
// any that the stream could have.
func (a authorizer) DenialOn(who schema.Actor, op policy.ACLOperation, stream, topic string) (policy.ACL, bool) {
	lists, name := a.acls(who.User), topicname.Join(stream, topic)
	for _, acl := range slices.Concat(lists[:]...) {
		if acl.Deny && acl.Resource == policy.ACLOnSubject && acl.Operations()&(1<<op) != 0 && reachesSubjectsOf(acl, stream, topic) {
			return acl, true
		}
		if acl.Deny && acl.Resource == policy.ACLOnTopic && acl.Operations()&(1<<op) != 0 && (acl.Matches(name) || acl.DeniesUnescaped(stream, topic) || topic == "" && acl.ReachesInto(stream)) {
			return acl, true
		}
	}
	return policy.ACL{}, false
}

// namesTopic reports whether any user has a wanted ACL on topics, other than one for all names.
func (a authorizer) namesTopic(wanted func(policy.ACL) bool) bool {
	for p := range a.s.principals.Principals() {
		if slices.ContainsFunc(p.ACLs, func(acl policy.ACL) bool {
			return acl.Resource == policy.ACLOnTopic && !acl.IsForAllNames() && wanted(acl)
		}) {
			return true
		}
	}
	return false
}

// mayRaiseReplicas admits the change that follows a reassignment to more nodes, for which Kafka asks no right on the topic.
func (a authorizer) mayRaiseReplicas(user uint32, c *TopicAlteration) bool {
	raised, factor := c.From.WithReplicas(int(c.To.Replicas)), c.To.DeclaredFactor()
	onlyFactor := c.To == raised || c.To == raised.WithDeclaredFactor(factor) || c.To == c.From.WithDeclaredFactor(factor)
	return !a.keepsOldRules() && c.Added == 0 && onlyFactor && a.grants(user, policy.ACLAlter.OnCluster())
}

// allowsByName is Allows for the full name of a topic, which need not exist.
func (a authorizer) allowsByName(who schema.Actor, rule Rule, name string) bool {
	stream, topic, _ := topicname.Split(name)
	if t, code := a.s.catalog.topicByFullName(name); code == galgo.CodeOK {
		return a.Allows(who, rule, t.Stream, t.ID)
	}
	return a.WouldAllow(who, rule, stream, topic)
}

func (c *catalog) topicByFullName(name string) (*Topic, galgo.Code) {
	if id, ok := topicname.IDIn(name); ok {
		stream, topic := topicname.Numbers(id)
		return c.topic(galgo.NumericID(stream), galgo.NumericID(topic))
	}
	stream, topic, _ := topicname.Split(name)
	return c.topic(galgo.NamedID(stream), galgo.NamedID(topic))
}
