package metadata

import (
	"iter"
	"slices"
	"strings"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// A user stops owning a group or a transactional id when it loses the ACL that allowed it. From Level5 on, the op that removes
// the ACL releases the name. Below Level5 that op must leave owners alone, as earlier releases do. So the primary adds a
// tombstone to it: an ACL that every release stores, and that allows nothing. The raise to Level5 replaces tombstones by releases.

const tombstonePrefix = "withdrawn:"

// tombstone returns what records the removal of the ACL.
func (a ACL) tombstone() ACL {
	t := ACL{Resource: a.Resource, Prefixed: a.Prefixed, Name: tombstonePrefix + a.Name, Operation: ACLIdempotentWrite}
	if a.isForAllNames() {
		t.Prefixed, t.Name = true, tombstonePrefix
	} else if len(t.Name) > NameMax {
		t.Prefixed, t.Name = true, strings.ToValidUTF8(t.Name[:NameMax], "")
	}
	return t
}

// IsTombstone reports whether the ACL only records the removal of another.
func (a ACL) IsTombstone() bool {
	return a.Operation == ACLIdempotentWrite && strings.HasPrefix(a.Name, tombstonePrefix)
}

// ListedACLs returns the ACLs without the tombstones of removed ones.
func (p *Principal) ListedACLs() []ACL {
	return slices.DeleteFunc(slices.Clone(p.ACLs), ACL.IsTombstone)
}

// isWithdrawn reports whether a tombstone takes a name from its owner. It takes none that the owner could use again as a free one.
func isWithdrawn(a authorizer, owner uint32, use Action) (found bool) {
	if a.s.principals.isReserved(use.Resource, use.Name) {
		for _, list := range a.acls(owner) {
			list.each(use.Resource, tombstonePrefix+use.Name, func(acl ACL) { found = found || acl.IsTombstone() })
		}
	}
	return found
}

// HasLostName reports whether the recorded owner of a group or a transactional id has lost it by a tombstone.
func HasLostName(v *View, owner Actor, use Action) bool {
	a := v.atAnyHost()
	return isWithdrawn(a, owner.User, use) && !a.grants(owner.User, use)
}

// losesName returns the test of whether a change of ACLs between two states takes a name from its owner.
func losesName(before, after *state) func(Actor, Action) bool {
	then, now := authorizerOf(before).atAnyHost(), authorizerOf(after).atAnyHost()
	return func(who Actor, use Action) bool {
		neededNoACL := now.hasPermissions(who.User) && !before.principals.isReserved(use.Resource, use.Name) &&
			(use.Resource == ACLOnGroup || permittedSomewhere(after, who.User, RuleSend, func(uint32, uint32) bool { return true }))
		return !neededNoACL && then.grants(who.User, use) && !now.grants(who.User, use)
	}
}

// ownedNames yields the owner and the use of each transactional id and group.
func ownedNames(s *state) iter.Seq2[Actor, Action] {
	return func(yield func(Actor, Action) bool) {
		for id := range s.transactions.TransactionalIDs() {
			if !yield(id.Owner, ACLWrite.On(ACLOnTransactionalID, id.Name)) {
				return
			}
		}
		for g := range s.groups.AllConsumerGroups() {
			if g.madeByCoordinator() && !yield(g.Subscription.Owner, ACLRead.On(ACLOnGroup, g.Name)) {
				return
			}
		}
	}
}

// withTombstones returns the change as it is logged.
func (c PrincipalChange) withTombstones(s *state) PrincipalChange {
	if s.level >= schema.Level5 || !slices.ContainsFunc(c.Remove, ACL.allowsUseOfName) {
		return c
	}
	after := *s // The table is a new one, because the maps of a view must not be cloned.
	after.principals = newPrincipalTable()
	for p := range s.principals.Principals() {
		if c.Name == Wildcard || p.Name == Wildcard || p.Name == c.Name {
			after.principals.put(p)
		}
	}
	after.principals.apply(&c)
	user, exists := cow.Get(s.users.names, c.Name)
	lost, removed, needed := losesName(s, &after), aclList(slices.SortedFunc(slices.Values(c.Remove), CompareACLs)), map[ACL]bool{}
	for owner, use := range ownedNames(s) {
		if (c.Name == Wildcard || exists && owner.User == user) && lost(owner, use) {
			removed.each(use.Resource, use.Name, func(acl ACL) { needed[acl] = acl.allowsUseOfName() })
		}
	}
	for _, acl := range removed {
		if needed[acl] && len(c.Add) < ACLsPerChangeMax { // No request both adds and removes, so there is room.
			c.Add = append(c.Add, acl.tombstone())
		}
	}
	return c
}

// resolveTombstones runs when the feature level is raised to Level5.
func resolveTombstones(s *state) {
	before := s.copied()
	a := authorizerOf(&before).atAnyHost()
	releaseNames(s, &before, func(who Actor, use Action) bool { return isWithdrawn(a, who.User, use) && !a.grants(who.User, use) })
	for p := range before.principals.Principals() {
		if slices.ContainsFunc(p.ACLs, ACL.IsTombstone) {
			p = new(*p)
			p.ACLs = p.ListedACLs()
			s.principals.put(p)
		}
	}
}

// releaseNames takes the groups and transactional ids that they have lost from their owners. before is a copy of s.
func releaseNames(s, before *state, lost func(Actor, Action) bool) {
	for id := range before.transactions.TransactionalIDs() {
		if lost(id.Owner, ACLWrite.On(ACLOnTransactionalID, id.Name)) {
			released := *id
			released.Owner.Born = 0 // No user has that, so the id counts as that of a deleted one.
			s.transactions.putID(&released)
		}
	}
	for g := range before.groups.AllConsumerGroups() {
		if !g.madeByCoordinator() || !lost(g.Subscription.Owner, ACLRead.On(ACLOnGroup, g.Name)) {
			continue
		}
		released := g.Subscription.copied()
		released.Owner = Actor{}
		s.groups.setSubscription(g, released)
		if k, ok := cow.Get(s.coordinated.records, g.Name); ok && k.account.creator == g.Subscription.Owner.Born {
			k = new(*k)
			k.account.creator = 0
			s.coordinated.put(k)
		}
	}
}
