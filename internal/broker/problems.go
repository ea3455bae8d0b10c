package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/metadata"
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

// heldTopicsMax limits a node's problems about retention.
const heldTopicsMax = 10

// Problems lists what is wrong with the cluster, or with a single node. It needs no quorum.
func (n ClusterNodes) Problems() (problem.List, galgo.Code) {
	q, finder, shown := n.q, n.q.conn.broker.problems, problem.List{}
	switch {
	case !q.allows(metadata.RuleServerInfo, 0, 0):
		return nil, galgo.CodeUnauthorized
	case finder == nil:
		shown.Add(problem.Unknown, "", "this node does not examine the cluster")
		return shown, galgo.CodeOK
	}
	q.conn.link.Flush()
	for _, p := range finder.All(q.ctx) {
		if n.nameExamples(&p) {
			shown = append(shown, p)
		}
	}
	return shown, galgo.CodeOK
}

// nameExamples replaces the examples of a problem with the names that the session may see. It reports whether the session
// may see the problem at all.
func (n ClusterNodes) nameExamples(p *problem.Problem) bool {
	examples, private := p.Examples, p.Private
	p.Examples, p.Private = nil, false
	var names []string
	for _, group := range examples {
		if e, id, ok := n.q.FindPartition(group); ok && len(names) < problem.NamedMax && (!private || n.q.May(metadata.RuleGetTopic, e)) {
			p.Topics, names = append(p.Topics, e.TopicName()), append(names, fmt.Sprintf("partition %d of %q", id, e.FullName()))
		}
	}
	if len(names) > 0 && !private {
		p.Reason += ", such as " + strings.Join(names, ", ")
	}
	return len(names) > 0 || !private
}

// TopicName names the topic of an entry in a problem.
func (e Entry) TopicName() problem.Topic {
	return problem.Topic{Stream: e.Stream.Name, Name: e.Topic.Name, FullName: e.FullName()}
}

// problemsOfStop returns the problems that would get worse if a node stopped.
func (n ClusterNodes) problemsOfStop(name string) problem.List {
	finder := n.q.conn.broker.problems
	if finder == nil {
		return nil
	}
	return slices.DeleteFunc(finder.OfNodes(n.q.ctx), func(p problem.Problem) bool {
		own := p.Node == name && (problem.CertificateRejected.Matches(p) || problem.StrandedClients.Matches(p))
		return !own && !problem.PeerCertificate.Matches(p)
	})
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
				p := l.Add(problem.RetentionHeld, "", "%s %q keeps %d bytes of topic %q beyond its retention", h.Kind, h.Name, h.Bytes, t.FullName())
				p.Examples, p.Private = []uint64{first.Group}, true
			}
		}
	}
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
