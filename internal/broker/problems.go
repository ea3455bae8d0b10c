package broker

import (
	"context"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/observe/problem"
)

// ProblemFinder examines the cluster within a few seconds. What it cannot find out is a problem too.
type ProblemFinder interface {
	// All returns every problem, the most urgent first.
	All(ctx context.Context) problem.List
	// OfNodes is All without the survey of the partitions.
	OfNodes(ctx context.Context) problem.List
}

// SetProblemFinder must be called before clients are served.
func (b *Broker) SetProblemFinder(f ProblemFinder) { b.problems = f }

// ProblemFinder may return nil. It checks no permission.
func (q *Query) ProblemFinder() ProblemFinder { return q.conn.broker.problems }

// lossShown is how long the loss of messages to a consumer or a queue stays a problem.
const lossShown = 24 * time.Hour

// heldTopicsMax limits a node's problems about retention.
const heldTopicsMax = 10

// TopicName names the topic of an entry in a problem.
func (e Entry) TopicName() adminapi.ProblemTopic {
	return adminapi.ProblemTopic{Stream: e.Stream.Name, Name: e.Topic.Name, FullName: e.FullName()}
}

// CheckLimits reports the limits of this node that are nearly reached.
func (b *Broker) CheckLimits(l *problem.List, node string) {
	for _, limit := range b.limits.Read() {
		if limit.NearlyReached() {
			l.Add(problem.LimitNearlyReached, node, "the limit %s is at %d of %d on node %q", limit.Name, limit.Used, limit.Max, node)
		}
	}
}

// CheckHolds reports the topics that consumers keep beyond their retention on this node.
func (b *Broker) CheckHolds(ctx context.Context, l *problem.List) {
	held := b.HeldTopics(ctx)
	for _, t := range held[:min(len(held), heldTopicsMax)] {
		view := b.backend.View()
		// The topic is found by name, because its ids may belong to another one by now, with other readers.
		if now, err := view.Topic(galgo.NamedID(t.Stream.Name), galgo.NamedID(t.Topic.Name)); err == nil {
			if first, ok := view.Partition(now, 0); ok {
				h := t.Holders[0]
				p := l.Add(problem.RetentionHeld, "", "%s %q keeps %d bytes of topic %q beyond its retention", h.Kind, h.Name, h.HeldBytes, t.FullName())
				p.Examples, p.Private = []uint64{first.Group}, true
			}
		}
	}
}

// CheckLosses reports the consumers that have lately met a loss at this node.
func (b *Broker) CheckLosses(l *problem.List) {
	view := b.backend.View()
	for _, loss := range b.groups.RecentLosses() {
		p, exists := view.PartitionOf(loss.Partition.Group)
		if !exists || b.clock.Now().Sub(loss.At) >= lossShown {
			continue
		}
		t, _ := view.TopicOf(p)
		stream, _ := view.Stream(galgo.NumericID(p.Stream))
		added := l.Add(problem.ConsumerLost, "", "%s %q has gone on in the last 24 hours after messages of topic %q were deleted before it read them",
			loss.Kind, loss.Consumer, Entry{Stream: stream, Topic: t}.FullName())
		added.Examples, added.Private = []uint64{p.Group}, true
	}
}

// CheckMirrorHolds reports the mirrored topics that are kept far beyond their retention in the partitions that this node leads.
func (b *Broker) CheckMirrorHolds(l *problem.List) {
	view, topics, reported := b.backend.View(), Listing{Of: LevelTopic}, 0
	topics.walk(view, func(e Entry) bool {
		m, mirrored := view.MirrorOf(e.Topic)
		if !mirrored {
			return true
		}
		var held, example uint64
		for p := range view.Partitions(e.Topic) {
			if f, ok := b.ownStats(view, p); ok && f.HeldForSource > 0 && f.Primary.Node == b.NodeID() { // Only the primary asks the source.
				held, example = held+f.HeldForSource, p.Group
			}
		}
		if held > 0 {
			p := l.Add(problem.MirrorHoldsRetention, "", "mirror %q keeps at least %d bytes of topic %q beyond its retention, because the source had the oldest message when it was last asked", m.Name, held, e.FullName())
			p.Examples, p.Private = []uint64{example}, true
			reported++
		}
		return reported < heldTopicsMax
	})
}

// CheckStrandedClients reports the clients that know no other node. Call it if there are others now.
func (b *Broker) CheckStrandedClients(l *problem.List, node string) {
	var addresses []string
	for _, c := range b.registry.active() {
		if c.KnowsOneNode.Load() {
			addresses = append(addresses, c.Address)
		}
	}
	if n := len(addresses); n > 0 {
		l.Add(problem.StrandedClients, node, "clients that know the address of node %q and of no other: %d, such as %s",
			node, n, strings.Join(addresses[:min(n, problem.NamedMax)], ", "))
	}
}
