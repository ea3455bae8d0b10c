package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// All protocols use one authorization rule for consumer groups: a user may describe, join, seek and
// delete a group if they may read the group's topic (RuleGetTopic), or have an ACL on it. Kafka clients create a group
// implicitly, with only the permission to poll. So the user whose client created a group may use it
// too, as its owner.

// MayUseGroup reports whether a user may describe, join, seek and delete a consumer group.
func (v *View) MayUseGroup(who Actor, g *ConsumerGroup) bool {
	return v.s.users.exists(who) && v.s.mayUseGroup(who.User, g)
}

// MayUseCoordinatedGroup is MayUseGroup for a client of the group coordinator. Below Level3 no
// owners are recorded, so any user who may poll can use the groups that the coordinator has
// created.
func (v *View) MayUseCoordinatedGroup(who Actor, g *ConsumerGroup) bool {
	if v.s.level < schema.Level3 && g.madeByCoordinator() {
		return v.Allows(who, RulePoll, g.Stream, g.Topic)
	}
	return v.MayUseGroup(who, g)
}

func (s *state) mayUseGroup(user uint32, g *ConsumerGroup) bool {
	if authorizerOf(s).mayNameGroup(user, g.Stream, g.Topic, g.Name) {
		return true
	}
	if s.level < schema.Level3 || !g.madeByCoordinator() || !authorizerOf(s).allows(user, RulePoll, g.Stream, g.Topic) {
		return false
	}
	u, _ := cow.Get(s.users.records, user)
	return g.Subscription.Owner == u.Actor() || !s.hasOwner(g) && !s.principals.isReserved(ACLOnGroup, g.Name)
}

// IsGroupReservedForOthers reports whether a user may not create a group, because ACLs give its name only to other users.
// A user who has had the group before them keeps it.
func (a authorizer) IsGroupReservedForOthers(who Actor, name string) bool {
	s := a.s
	if !s.principals.isReserved(ACLOnGroup, name) || a.HasGroupACL(who, name) || a.AllowsEverywhere(who, RuleGetTopic) {
		return false
	}
	if parts := s.groups.Subscriptions(name); len(parts) > 0 {
		return !slices.ContainsFunc(parts, func(g *ConsumerGroup) bool { return s.users.exists(who) && s.mayUseGroup(who.User, g) })
	}
	k, ok := cow.Get(s.coordinated.records, name)
	return !ok || k.account.creator != who.Born
}

func (g *ConsumerGroup) madeByCoordinator() bool {
	return g.Subscription != nil && g.Subscription.Origin == OriginCoordinator
}

// hasOwner reports whether a group's owner still excludes other users. That ends when the owner is
// deleted or may no longer poll, or the group is abandoned, so that a group name is never blocked
// for ever.
func (s *state) hasOwner(g *ConsumerGroup) bool {
	u, ok := cow.Get(s.users.records, g.Subscription.Owner.User)
	return ok && u.Born == g.Subscription.Owner.Born && authorizerOf(s).allows(u.ID, RulePoll, g.Stream, g.Topic) && !g.isAbandoned(s.timestamp)
}

// takeOwnership makes a user the owner of a group that has none.
func (e *subscriptionEdit) takeOwnership(g *ConsumerGroup, by Actor) {
	k := e.of(g)
	if e.s.level >= schema.Level3 && k.Origin == OriginCoordinator && (k.Owner == Actor{} || g.Subscription != nil && !e.s.hasOwner(g)) {
		k.Owner = by
	}
}

// takeOwnershipByCommit is takeOwnership for a commit. An operator who resets the offsets of an
// existing group must not become its owner, which would lock out the group's own application.
func (e *subscriptionEdit) takeOwnershipByCommit(g *ConsumerGroup, by Actor) {
	if g.Subscription == nil || !authorizerOf(e.s).mayNameGroup(by.User, g.Stream, g.Topic, g.Name) {
		e.takeOwnership(g, by)
	}
}

// MayReclaimGroup reports whether a user may remove the current members of a group in order to join
// it. An idle group is open to users of other topics, so that a name is never blocked for ever. But
// those users must not lock out the group's creator, whose application may only have been
// restarting.
func (v *View) MayReclaimGroup(who Actor, name string) bool {
	k, ok := cow.Get(v.s.coordinated.records, name)
	if !ok || v.s.level < schema.Level3 {
		return false
	}
	return slices.ContainsFunc(v.s.groups.Subscriptions(name), func(g *ConsumerGroup) bool {
		first := k.account.creator == who.Born || k.account.creator == 0 && g.Subscription.Owner == Actor{}
		return first && len(g.Subscription.Members) == 0 && v.MayUseGroup(who, g) && !v.MayUseGroup(k.By, g)
	})
}

// recordCreator records the user who creates a group. For a group from before Level3, that is the
// first user who may use all of its consumer groups.
func (s *state) recordCreator(k *CoordinatedGroup, by Actor) {
	if s.level < schema.Level3 || k.account.creator != 0 {
		return
	}
	if !slices.ContainsFunc(s.groups.Subscriptions(k.Name), func(g *ConsumerGroup) bool { return !s.mayUseGroup(by.User, g) }) {
		k.account.creator = by.Born
	}
}

// isUseOfGroup reports whether a write comes from a consuming application. A rebalance without
// members does not, and a commit by a user who need not own the group may be an operator's offset reset.
func (s *state) isUseOfGroup(w *GroupWrite, by Actor) bool {
	return w.Rebalance != nil && w.Rebalance.Members > 0 || slices.ContainsFunc(w.Commits, func(c Commit) bool {
		p, ok := s.catalog.PartitionOf(c.Group)
		return ok && !authorizerOf(s).mayNameGroup(by.User, p.Stream, p.Topic, w.Name)
	})
}
