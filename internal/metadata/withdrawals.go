package metadata

import (
	"iter"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// A user stops owning a group or a transactional id when it loses the ACL that allowed it. From Level5 on, the op that removes
// the ACL releases the name. Below Level5 it left owners alone, and its proposer added a tombstone instead: an ACL that allows
// nothing. Old logs and backups have those, and the raise to Level5 replaces them by releases.

// isWithdrawn reports whether a tombstone takes a name from its owner. It takes none that the owner could use again as a free one.
func (a authorizer) isWithdrawn(owner uint32, use policy.Action) (found bool) {
	if a.s.principals.IsReserved(use.Resource, use.Name) {
		for _, list := range a.acls(owner) {
			found = found || list.HasTombstone(use.Resource, use.Name)
		}
	}
	return found
}

// HasLostName reports whether the recorded owner of a group or a transactional id has lost it by a tombstone.
func (v *View) HasLostName(owner schema.Actor, use policy.Action) bool {
	a := v.atAnyHost()
	return a.isWithdrawn(owner.User, use) && !a.grants(owner.User, use)
}

// losesName returns the test of whether a change of ACLs between two states takes a name from its owner.
func losesName(before, after *state) func(schema.Actor, policy.Action) bool {
	then, now := before.authorizer().atAnyHost(), after.authorizer().atAnyHost()
	return func(who schema.Actor, use policy.Action) bool {
		neededNoACL := now.hasPermissions(who.User) && !before.principals.IsReserved(use.Resource, use.Name) &&
			(use.Resource == policy.ACLOnGroup || after.permittedSomewhere(who.User, RuleSend, func(uint32, uint32) bool { return true }))
		return !neededNoACL && then.grants(who.User, use) && !now.grants(who.User, use)
	}
}

// ownedNames yields the owner and the use of each transactional id and group.
func (s *state) ownedNames() iter.Seq2[schema.Actor, policy.Action] {
	return func(yield func(schema.Actor, policy.Action) bool) {
		for id := range s.transactions.TransactionalIDs() {
			if !yield(id.Owner, policy.ACLWrite.On(policy.ACLOnTransactionalID, id.Name)) {
				return
			}
		}
		for g := range s.groups.AllConsumerGroups() {
			if g.madeByCoordinator() && !yield(g.Subscription.Owner, policy.ACLRead.On(policy.ACLOnGroup, g.Name)) {
				return
			}
		}
	}
}

// resolveTombstones runs when the feature level is raised to Level5.
func (s *state) resolveTombstones() {
	before := s.copied()
	a := before.authorizer().atAnyHost()
	s.releaseNames(&before, func(who schema.Actor, use policy.Action) bool {
		return a.isWithdrawn(who.User, use) && !a.grants(who.User, use)
	})
	s.principals.RemoveTombstones()
}

// releaseNames takes the groups and transactional ids that they have lost from their owners. before is a copy of s.
func (s *state) releaseNames(before *state, lost func(schema.Actor, policy.Action) bool) {
	for id := range before.transactions.TransactionalIDs() {
		if lost(id.Owner, policy.ACLWrite.On(policy.ACLOnTransactionalID, id.Name)) {
			s.transactions.Release(id.Name)
		}
	}
	for g := range before.groups.AllConsumerGroups() {
		if !g.madeByCoordinator() || !lost(g.Subscription.Owner, policy.ACLRead.On(policy.ACLOnGroup, g.Name)) {
			continue
		}
		released := g.Subscription.copied()
		released.Owner = schema.Actor{}
		s.groups.setSubscription(g, released)
		if k, ok := cow.Find(&s.coordinated.records, g.Name); ok && k.account.creator == g.Subscription.Owner.Born {
			k = new(*k)
			k.account.creator = 0
			s.coordinated.put(k)
		}
	}
}
