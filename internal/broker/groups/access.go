package groups

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// IsForbidden reports whether a user may not use or create the group with the given name in a topic through a coordinator.
func IsForbidden(view *metadata.View, who schema.Actor, t *metadata.Topic, name string) bool {
	return !view.AllowsCoordinatedGroupIn(who, policy.ACLRead, t, name)
}

// IsForbiddenFromOutside is IsForbidden for a commit in a group without members.
func IsForbiddenFromOutside(view *metadata.View, who schema.Actor, t *metadata.Topic, name string) bool {
	g, _ := view.ConsumerGroup(t, galgo.NamedID(name))
	return IsForbidden(view, who, t, name) || !view.MayCommitFromOutside(who, g)
}

// mayConsume checks the rights on the consumer of a poll or a fetch, whose topic the user may read. g is nil for a single
// consumer, which needs none unless it commits.
func mayConsume(view *metadata.View, who schema.Actor, t *metadata.Topic, c galgo.Consumer, g *metadata.ConsumerGroup, commits bool) bool {
	return g == nil && !commits || view.MayStoreOffset(who, t, c, g)
}

// HasNativeMembers reports whether a topic has a native group of the given name with members. A coordinated group
// cannot read or commit in such a topic.
func HasNativeMembers(view *metadata.View, t *metadata.Topic, name string) bool {
	g, ok := view.ConsumerGroup(t, galgo.NamedID(name))
	return ok && len(g.Members) > 0
}

// IsSeek reports whether a commit by a non-member is worth an audit record: it moves the offset back, is the first commit
// in the topic, or comes from a user who does not own the group.
// g is the group in the topic, or nil.
func IsSeek(who schema.Actor, g *metadata.ConsumerGroup, c *metadata.Commit) bool {
	if g == nil || !g.KeepsOffsets() {
		return true
	}
	stored, _ := g.Subscription.Offset(c.Partition)
	return c.Next < stored.Next || g.Subscription.Owner != schema.Actor{} && g.Subscription.Owner != who
}
