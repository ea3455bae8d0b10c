package groups

import (
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// MayUse reports whether a user may send requests to the coordinator of a group.
//
// While the group has members, the user must be allowed to use it in every topic that they read. Members that read no
// topic, such as the workers of Kafka Connect, admit their own user, users who may see every topic, and those with an ACL.
// An empty group is open to every user who may poll some topic, because its offsets are protected topic by topic (see
// IsForbidden), unless an ACL gives it to another user.
func MayUse(view *metadata.View, who metadata.Actor, name string) bool {
	parts, reads := view.Subscriptions(name), false
	if view.Level() < schema.Level3 && !mayUseAny(view, who, parts) { // Below that level, the owner could not take the group back.
		return false
	}
	for _, g := range parts {
		if len(g.Subscribers()) == 0 {
			continue
		}
		if !view.MayUseCoordinatedGroup(who, g) {
			return false
		}
		reads = true
	}
	if k, ok := view.CoordinatedGroup(name); ok && k.Members > 0 && !reads && k.By != who {
		return view.AllowsEverywhere(who, metadata.RuleGetTopic) || view.HasGroupACL(who, name)
	}
	return reads || view.AllowsSomewhere(who, metadata.RulePoll) && !view.IsGroupReservedForOthers(who, name)
}

// MaySee reports whether a coordinated group is listed and described to a user.
func MaySee(view *metadata.View, who metadata.Actor, name string) bool {
	return MayUse(view, who, name) && mayUseAny(view, who, view.Subscriptions(name))
}

// MayJoin reports whether a user may use a coordinated group, or may remove its members in order to use it.
func MayJoin(view *metadata.View, who metadata.Actor, name string) bool {
	return MayUse(view, who, name) || view.MayReclaimGroup(who, name)
}

// mayUseAny reports whether a user may use a group in one of its topics, or the group has no topic.
func mayUseAny(view *metadata.View, who metadata.Actor, parts []*metadata.ConsumerGroup) bool {
	return len(parts) == 0 || slices.ContainsFunc(parts, func(g *metadata.ConsumerGroup) bool { return view.MayUseCoordinatedGroup(who, g) })
}

// IsForbidden reports whether a user may not use or create the group with the given name in a topic through a coordinator.
func IsForbidden(view *metadata.View, who metadata.Actor, t *metadata.Topic, name string) bool {
	if g, ok := view.ConsumerGroup(t, galgo.NamedID(name)); ok {
		return !view.MayUseCoordinatedGroup(who, g)
	}
	return view.IsGroupReservedForOthers(who, name)
}

// HasNativeMembers reports whether a topic has a native group of the given name with members. A coordinated group
// cannot read or commit in such a topic.
func HasNativeMembers(view *metadata.View, t *metadata.Topic, name string) bool {
	g, ok := view.ConsumerGroup(t, galgo.NamedID(name))
	return ok && len(g.Members) > 0
}

// IsSeek reports whether a commit by a non-member is worth an audit record: it moves the offset back, is the first commit
// in the topic, or comes from a user who does not own the group.
func IsSeek(view *metadata.View, who metadata.Actor, t *metadata.Topic, name string, c metadata.Commit) bool {
	g, ok := view.ConsumerGroup(t, galgo.NamedID(name))
	if !ok || !g.KeepsOffsets() {
		return true
	}
	stored, _ := g.Subscription.Offset(c.Partition)
	return c.Next < stored.Next || g.Subscription.Owner != metadata.Actor{} && g.Subscription.Owner != who
}
