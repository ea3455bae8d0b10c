package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// galgo's own rule for consumer groups is the same in all protocols: a user may describe and join a group if they may read
// the group's topic (RuleGetTopic), or have a Read ACL on it. Kafka clients create a group implicitly, with only the
// permission to poll. So the user whose client created a group may use it too, as its owner.

// mayNameGroup reports whether a user may create and use the consumer group of a name, whoever owns it.
func (a authorizer) mayNameGroup(user, stream, topic uint32, group string) bool {
	return a.allows(user, RuleGetTopic, stream, topic) || a.grants(user, policy.ACLRead.On(policy.ACLOnGroup, group)) && a.allows(user, RulePoll, stream, topic)
}

func (a authorizer) mayUseGroup(user uint32, g *ConsumerGroup) bool {
	s := a.s
	if a.mayNameGroup(user, g.Stream, g.Topic, g.Name) {
		return true
	}
	if !s.level.Has(schema.GroupOwners) || !g.madeByCoordinator() || !a.allows(user, RulePoll, g.Stream, g.Topic) {
		return false
	}
	u, _ := cow.Get(s.users.records, user)
	return a.OwnsGroup(u.Actor(), g) || !a.hasOwner(g) && !s.principals.IsReserved(policy.ACLOnGroup, g.Name)
}

// mayOnGroup is galgo's own rule for an operation on a group that exists.
func (a authorizer) mayOnGroup(user uint32, op policy.ACLOperation, g *ConsumerGroup) bool {
	if op == policy.ACLDelete && (a.origin.outsideLog || a.s.level.Has(schema.GroupCreators)) {
		return a.controlsGroup(user, g)
	}
	return a.mayUseGroup(user, g)
}

// OwnsGroup reports whether a user is the owner of a group that a coordinator uses.
func (a authorizer) OwnsGroup(who schema.Actor, g *ConsumerGroup) bool {
	return g.Subscription.Owner == who && a.keepsName(who.User, policy.ACLRead.On(policy.ACLOnGroup, g.Name))
}

// keepsName reports whether it still counts that a user was the first to use a group or a transactional id.
func (a authorizer) keepsName(user uint32, use policy.Action) bool {
	return a.keepsOldRules() || a.grants(user, use) ||
		!a.denies(user, use) && (a.hasPermissions(user) || !a.s.principals.ACLsEnforced()) && !a.isWithdrawn(user, use)
}

// mayUseThroughCoordinator is mayUseGroup for a client of the group coordinator. Below Level3 no
// owners are recorded, so any user who may poll can use the groups that the coordinator has
// created.
func (a authorizer) mayUseThroughCoordinator(who schema.Actor, g *ConsumerGroup) bool {
	if !a.s.level.Has(schema.GroupOwners) && g.madeByCoordinator() {
		return a.Allows(who, RulePoll, g.Stream, g.Topic)
	}
	return a.s.users.exists(who) && a.mayUseGroup(who.User, g)
}

// mayUseAny reports whether a user may use a group in one of its topics, or the group has no topic.
func (a authorizer) mayUseAny(who schema.Actor, parts []*ConsumerGroup) bool {
	return len(parts) == 0 || slices.ContainsFunc(parts, func(g *ConsumerGroup) bool { return a.mayUseThroughCoordinator(who, g) })
}

// mayUseAllGroups reports whether the rules below allow a user every group, so that none has to be looked up.
func (a authorizer) mayUseAllGroups(who schema.Actor) bool {
	if !a.s.level.Has(schema.GroupOwners) || a.s.principals.HasDenials() {
		return false
	}
	u, ok := cow.Get(a.s.users.records, who.User)
	return ok && u.Born == who.Born && u.passesEverywhere(RuleGetTopic) && u.passesEverywhere(RulePoll)
}

// mayCallCoordinator reports whether a user may send requests to the coordinator of a group.
//
// While the group has members, the user must be allowed to use it in every topic that they read. Members that read no
// topic, such as the workers of Kafka Connect, admit their own user, users who may see every topic, and those with an ACL.
// An empty group is open to every user who may poll some topic, because its offsets are protected topic by topic,
// unless an ACL gives it to another user.
func (a authorizer) mayCallCoordinator(who schema.Actor, name string) bool {
	parts, reads := a.s.groups.Subscriptions(name), false
	if !a.s.level.Has(schema.GroupOwners) && !a.mayUseAny(who, parts) { // Below that level, the owner could not take the group back.
		return false
	}
	for _, g := range parts {
		if len(g.Subscribers()) == 0 {
			continue
		}
		if !a.mayUseThroughCoordinator(who, g) {
			return false
		}
		reads = true
	}
	if k, ok := a.s.coordinated.CoordinatedGroup(name); ok && k.Members > 0 && !reads && k.By != who {
		return a.AllowsEverywhere(who, RuleGetTopic) || a.Grants(who, policy.ACLRead.On(policy.ACLOnGroup, name))
	}
	return reads || a.AllowsSomewhere(who, RulePoll) && !a.isGroupReservedForOthers(who, name)
}

// isGroupReservedForOthers reports whether a user may not create a group, because ACLs give its name only to other users.
// A user who has had the group before them may keep it.
func (a authorizer) isGroupReservedForOthers(who schema.Actor, name string) bool {
	s, use := a.s, policy.ACLRead.On(policy.ACLOnGroup, name)
	if !s.principals.IsReserved(policy.ACLOnGroup, name) || a.Grants(who, use) || a.AllowsEverywhere(who, RuleGetTopic) {
		return false
	}
	if parts := s.groups.Subscriptions(name); len(parts) > 0 {
		return !a.mayUseAny(who, parts)
	}
	k, ok := cow.Find(&s.coordinated.records, name)
	return !ok || k.account.creator != who.Born || !a.keepsName(who.User, use)
}

func (g *ConsumerGroup) madeByCoordinator() bool {
	return g.Subscription != nil && g.Subscription.Origin == OriginCoordinator
}

// hasOwner reports whether a group's owner still excludes other users. That ends when the owner is
// deleted or may no longer poll, or the group is abandoned, so that a group name is never blocked
// for ever.
func (a authorizer) hasOwner(g *ConsumerGroup) bool {
	a = a.atAnyHost()
	u, ok := cow.Get(a.s.users.records, g.Subscription.Owner.User)
	return ok && a.OwnsGroup(u.Actor(), g) && a.allows(u.ID, RulePoll, g.Stream, g.Topic) && !g.isAbandoned(a.s.timestamp)
}

// isOwnable reports whether the first user of a group becomes its owner. If it has the name from an ACL, that would outlast
// the ACL. And a reader who joins a group that ACLs give to others must not come to control it.
func (s *state) isOwnable(name string, by schema.Actor) bool {
	reserved := s.principals.IsReserved(policy.ACLOnGroup, name)
	if s.level.Has(schema.GroupCreators) {
		return !reserved
	}
	byACL := reserved && s.authorizer().atAnyHost().grants(by.User, policy.ACLRead.On(policy.ACLOnGroup, name))
	return s.level.Has(schema.GroupOwners) && (!s.level.Has(schema.EnforcedACLs) || !byACL)
}

// takeOwnership makes a user the owner of a group that has none.
func (e *subscriptionEdit) takeOwnership(g *ConsumerGroup, by schema.Actor) {
	k := e.of(g)
	if e.s.isOwnable(g.Name, by) && k.Origin == OriginCoordinator && (k.Owner == schema.Actor{} || g.Subscription != nil && !e.s.authorizer().hasOwner(g)) {
		k.Owner = by
	}
}

// takeOwnershipByCommit is takeOwnership for a commit. An operator who resets the offsets of an
// existing group must not become its owner, which would lock out the group's own application. From Level5 on, nor does
// a manager of the topic who prepares the offsets of a new group, which nobody does in a transaction.
func (e *subscriptionEdit) takeOwnershipByCommit(g *ConsumerGroup, c *Commit, by schema.Actor) {
	a := e.s.authorizer().atAnyHost()
	if g.Subscription == nil && !e.s.isByOperator(c, by) || !a.mayNameGroup(by.User, g.Stream, g.Topic, g.Name) {
		e.takeOwnership(g, by)
	}
}

// isByOperator reports whether a commit counts as the preparation or the reset of another user's offset.
func (s *state) isByOperator(c *Commit, by schema.Actor) bool {
	p, ok := s.catalog.PartitionOf(c.Group)
	return s.level.Has(schema.EnforcedACLs) && ok && c.Transaction == 0 && s.authorizer().atAnyHost().allows(by.User, RuleManageTopic, p.Stream, p.Topic)
}

// MayReclaimGroup reports whether a user may remove the current members of a group in order to join
// it. An idle group is open to users of other topics, so that a name is never blocked for ever. But
// those users must not lock out the group's creator, whose application may only have been
// restarting.
func (v *View) MayReclaimGroup(who schema.Actor, name string) bool {
	k, ok := cow.Find(&v.s.coordinated.records, name)
	if !ok {
		return false
	}
	return slices.ContainsFunc(v.s.groups.Subscriptions(name), func(g *ConsumerGroup) bool {
		first := k.account.creator == who.Born || k.account.creator == 0 && g.Subscription.Owner == schema.Actor{}
		return first && len(g.Subscription.Members) == 0 && v.AllowsGroup(who, policy.ACLRead, v.TopicOfGroup(g), name) && !v.atAnyHost().mayUseThroughCoordinator(k.By, g)
	})
}

// recordCreator records the user who creates a group. For a group from before Level3, that is the
// first user who may use all of its consumer groups.
func (s *state) recordCreator(k *CoordinatedGroup, by schema.Actor) {
	if !s.isOwnable(k.Name, by) || k.account.creator != 0 {
		return
	}
	if !slices.ContainsFunc(s.groups.Subscriptions(k.Name), func(g *ConsumerGroup) bool { return !s.authorizer().atAnyHost().mayUseGroup(by.User, g) }) {
		k.account.creator = by.Born
	}
}

// isUseOfGroup reports whether a write comes from a consuming application. A rebalance without
// members does not, and a commit by a user who need not own the group may be an operator's offset reset.
func (s *state) isUseOfGroup(w *GroupWrite, by schema.Actor) bool {
	return w.Rebalance != nil && w.Rebalance.Members > 0 || slices.ContainsFunc(w.Commits, func(c Commit) bool {
		p, ok := s.catalog.PartitionOf(c.Group)
		return ok && !s.authorizer().atAnyHost().mayNameGroup(by.User, p.Stream, p.Topic, w.Name)
	})
}
