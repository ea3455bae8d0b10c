package kafka

import (
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

// Clients fetch and commit the offsets of all their partitions at once, and retry until none has an error. So a topic
// that is being restored must give as few errors as possible, or it stops the other topics of its consumers.

// awaitsOffsets reports whether a restore has yet to bring back the offsets of a group in a topic. Those of Kafka clients
// arrive with the metadata, and those of other clients with the messages.
func awaitsOffsets(view *metadata.View, t *metadata.Topic, group string) bool {
	g, exists := view.ConsumerGroup(t, galgo.NamedID(group))
	return view.IsRestoring(t) && (!view.IsImporting(t) || exists && !g.KeepsOffsets())
}

// repeatsRestoredCommit reports whether a commit in a topic that is being restored equals the stored one. The Java client
// commits its position also in the partitions of which it has read nothing. A user who may not use the group there
// must not learn its offsets by guessing.
func repeatsRestoredCommit(view *metadata.View, who schema.Actor, t *metadata.Topic, group string, q kmsg.OffsetCommitRequestTopicPartition) bool {
	if !view.IsImporting(t) {
		return false
	}
	g, exists := view.ConsumerGroup(t, galgo.NamedID(group))
	p, ok := partitionIn(view, t, q.Partition)
	if !exists || !ok || !g.KeepsOffsets() || !view.AllowsCoordinatedGroupIn(who, policy.ACLRead, t, group) {
		return false
	}
	o, stored := g.Subscription.Offset(p.ID)
	return stored && p.MonotonicOffset(o.Next) == q.Offset && o.Text == textOf(q.Metadata)
}

// fenceMembersOfRestoredTopics removes the members that subscribed to a topic before a restore brought it back. They may
// hold positions in the deleted topic of that name, from which they would read on, and which they would commit. A
// removed member drops its positions, joins again, and fetches the commits.
//
// It runs before every request, with metadata that is at least as new as that in which the request has found its topics.
func (g *hostedGroup) fenceMembersOfRestoredTopics() {
	view := g.conn.View()
	restore := view.Restore()
	last, now := g.Checked, coordinator.Check{Op: view.Op(), Restore: restore.Number, Batches: restore.Batches}
	g.Checked = now
	if now.Restore == last.Restore && now.Batches == last.Batches {
		return
	}
	// A topic that a client has created since the last check may be taken for a restored one, which costs a rebalance.
	before := len(g.Members)
	g.Remove(func(m *coordinator.Member) bool { return g.subscribesToTopicAfter(m, last.Op) })
	if n := before - len(g.Members); n > 0 {
		g.server.broker.Warn("a restore has brought back a topic of a Kafka consumer group, so its members join again and continue at their commits",
			slog.String("group", g.host.Name()), slog.Int("members", n))
	}
}

// subscribesToTopicAfter reports whether a member subscribes to a topic that was created after an op.
func (g *hostedGroup) subscribesToTopicAfter(m *coordinator.Member, op uint64) bool {
	r := g.as(m)
	return slices.ContainsFunc(slices.Concat(g.Subscribed(m), m.Topics, r.matching(m.Regex)), func(name string) bool {
		e, code := r.lookUp(name, [16]byte{})
		return code == galgo.CodeOK && e.Topic.CreatedOp > op
	})
}
