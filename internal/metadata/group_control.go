package metadata

import (
	"fmt"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Whoever may join a group shares its messages, and commits as a member. Deleting the group, or moving it from outside, loses
// the progress of other users' programs. So without an ACL on the group that is left to its owner and to the managers of the topic.

// controlsGroup is galgo's own rule for deleting or moving a group.
func (a authorizer) controlsGroup(user uint32, g *ConsumerGroup) bool {
	u, exists := cow.Get(a.s.users.records, user)
	if !exists {
		return false
	}
	isOwner := g.Creator == u.Actor() || g.madeByCoordinator() && a.OwnsGroup(u.Actor(), g)
	return isOwner && a.mayUseGroup(user, g) || a.allows(user, RuleManageTopic, g.Stream, g.Topic)
}

// MaySeekGroup reports whether a user may set or delete the offsets of a group for another reason than that it has read so far.
func (a authorizer) MaySeekGroup(who schema.Actor, g *ConsumerGroup) bool {
	return a.Allows(who, RulePoll, g.Stream, g.Topic) &&
		a.decide(who.User, policy.ACLRead.On(policy.ACLOnGroup, g.Name), func() bool { return a.controlsGroup(who.User, g) })
}

// MayCommitFromOutside reports whether a user who may use a group may also commit in it without being a member. Kafka's tools
// seek that way, but so do consumers that assign their partitions commit. Those must be able to take over a group without an
// owner, such as one that was prepared for them or restored. g is nil if the topic has no such group.
func (a authorizer) MayCommitFromOutside(who schema.Actor, g *ConsumerGroup) bool {
	if g == nil || who.User == RootUser {
		return true
	}
	return a.MaySeekGroup(who, g) || g.madeByCoordinator() && !a.hasOwner(g) && !a.s.principals.IsReserved(policy.ACLOnGroup, g.Name)
}

// createdGroup returns a group that a client creates. Root needs no record, and a name that ACLs give away is not the creator's.
func (s *state) createdGroup(name string, by schema.Actor) *ConsumerGroup {
	g := &ConsumerGroup{Name: name}
	if !s.level.Has(schema.GroupCreators) {
		return g
	}
	g.BegunAt = max(s.timestamp, 1)
	if by.User != RootUser && !s.principals.IsReserved(policy.ACLOnGroup, name) {
		g.Creator = by
	}
	return g
}

const groupCreatorSize = groupKeySize + 12 + 8

// appendGroupCreators appends
//
//	size  field
//	   4  groups     count; each, ascending:
//	  12    key      of the topic as u64, and the id of the group as u32, both big endian
//	  12    creator  id u32, born u64; may be zero
//	   8    time     ConsumerGroup.BegunAt
func (s *state) appendGroupCreators(b []byte) []byte {
	b = le.AppendUint32(b, uint32(s.groups.begun))
	cow.Each(s.groups.records, func(key groupKey, g *ConsumerGroup) bool {
		if g.hasBegun() {
			b = le.AppendUint64(stored.AppendActor(append(b, key...), g.Creator), g.BegunAt)
		}
		return true
	})
	return b
}

func (s *state) decodeGroupCreators(r *stored.Reader) {
	var before groupKey
	for range r.Count(StateMax, groupCreatorSize) {
		key, creator, at := groupKey(r.Bytes(groupKeySize)), stored.ReadActor(r), r.Uint64()
		g, exists := cow.Get(s.groups.records, key)
		if r.Err() != nil || !exists || key <= before || at == 0 || !s.level.Has(schema.GroupCreators) {
			r.Fail(stored.ErrCorrupt, "the creation of the consumer group %x is empty or out of order, lacks its group, or is recorded below level 7", key)
			return
		}
		g.Creator, g.BegunAt, before = creator, at, key // No view has the group yet.
		s.groups.begun++
	}
}

func (g *ConsumerGroup) hasBegun() bool { return g.BegunAt != 0 }

// WhyNotOnGroup explains that a user may not delete a group, or for another operation that it may not seek in it.
func WhyNotOnGroup(op policy.ACLOperation, group string) string {
	verb, role := "move", "consumer"
	if op == policy.ACLDelete {
		verb, role = "delete", "admin"
	}
	return fmt.Sprintf("the user may not %s group %q: that needs the role %s with this group, or manage_topic, unless the user owns the group", verb, group, role)
}
