package broker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
)

// ClusterNodes serves the requests of one session about the nodes of the cluster. Its errors are of type *galgo.Error.
type ClusterNodes struct{ q *Query }

// NodesOf returns the requests of a query's session.
func NodesOf(q *Query) ClusterNodes { return ClusterNodes{q} }

var errSingleNode = galgo.Errorf(galgo.CodeFeatureUnavailable,
	"this is a single node; restart it with cluster.peer_address and cluster.auth.shared_secret to make it a cluster of one")

// resizer also flushes earlier responses, because every request waits for the other nodes.
func (n ClusterNodes) resizer() (backend.Resizer, error) {
	r := n.q.conn.broker.options.Resizer
	if r == nil {
		return nil, errSingleNode
	}
	n.q.conn.link.Flush()
	return r, nil
}

func (n ClusterNodes) reader() (backend.Resizer, error) {
	if !n.q.allows(metadata.RuleServerInfo, 0, 0) {
		return nil, errorOf(galgo.CodeUnauthorized)
	}
	return n.resizer()
}

// List describes the nodes.
func (n ClusterNodes) List() (backend.NodeList, error) {
	r, err := n.reader()
	if err != nil {
		return backend.NodeList{}, err
	}
	return r.Nodes(n.q.ctx), nil
}

// Moves lists the groups that change their members, or should.
func (n ClusterNodes) Moves() (backend.MoveList, error) {
	r, err := n.reader()
	if err != nil {
		return backend.MoveList{}, err
	}
	list := r.Moves(n.q.ctx)
	for i, m := range list.Moves {
		list.Moves[i].Topic, list.Moves[i].Partition = n.partitionOf(m.Group)
	}
	return list, nil
}

// StopCheck adds the problems that a stop would make worse. One that is unhealthy forbids the stop.
type StopCheck struct {
	backend.StopCheck
	Problems problem.List `json:"problems,omitempty"`
}

// CheckStop reports whether every group keeps its quorum without a node, and whether the node could return.
func (n ClusterNodes) CheckStop(name string) (StopCheck, error) {
	r, err := n.reader()
	if err != nil {
		return StopCheck{}, err
	}
	problems := n.problemsOfStop(name)
	check, err := r.CheckStop(n.q.ctx, name)
	for i, g := range check.Groups {
		check.Groups[i].Topic, check.Groups[i].Partition = n.partitionOf(g.Group)
	}
	check.CanStop = check.CanStop && !slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Unhealthy })
	return StopCheck{check, problems}, err
}

// partitionOf returns nothing unless the session may see the topic.
func (n ClusterNodes) partitionOf(group uint64) (topic string, partition uint32) {
	p, ok := n.q.view.PartitionOf(group)
	if !ok {
		return "", 0
	}
	var e Entry
	e.Stream, _ = n.q.view.Stream(galgo.NumericID(p.Stream))
	e.Topic, _ = n.q.view.TopicOf(p)
	if !n.q.sees(e) {
		return "", 0
	}
	return e.FullName(), p.ID
}

// SetBalance pauses, resumes or throttles the moves.
func (n ClusterNodes) SetBalance(c backend.BalanceChange) (b backend.Balance, err error) {
	var about []slog.Attr
	if c.Paused != nil {
		about = append(about, slog.Bool("paused", *c.Paused))
	}
	if c.RateLimit != nil {
		about = append(about, slog.Uint64("rate_limit", *c.RateLimit))
	}
	err = n.change("change balancing", about, func(r backend.Resizer, ctx context.Context) (err error) {
		b, err = r.SetBalance(ctx, c)
		return err
	})
	return b, err
}

// Upgrade raises the cluster to a level that all nodes allow. 0 means schema.Level4, because callers that name
// no level rely on keeping their way back to the release which introduced that one.
func (n ClusterNodes) Upgrade(level int) error {
	level = min(cmp.Or(level, int(schema.Level4)), int(schema.LevelKnown))
	return administer(n.q, "upgrade cluster", []slog.Attr{slog.Int("target_level", level)}, func() error {
		if level < int(schema.Level4) {
			return galgo.Errorf(galgo.CodeInvalidCommand, "cannot upgrade to level %d, which needs no request; ask for %d or more", level, schema.Level4)
		}
		target, upgradeSingle := schema.Level(level), n.q.conn.broker.options.UpgradeSingle
		switch r, err := n.resizer(); {
		case err == nil:
			return r.Upgrade(n.q.ctx, target)
		case upgradeSingle != nil && target >= metadata.SingleLevel:
			return upgradeSingle(n.q.ctx, target)
		default:
			return err
		}
	})
}

// Remove begins to drain a node, which then leaves the cluster.
func (n ClusterNodes) Remove(request backend.NodeRemoval) error {
	about := []slog.Attr{auditedText("node", request.Name), slog.Bool("dead", request.Dead), slog.Bool("fewer_replicas", request.FewerReplicas)}
	return n.change("remove node", about, func(r backend.Resizer, ctx context.Context) error { return r.Remove(ctx, request) })
}

// Keep ends the draining of a node.
func (n ClusterNodes) Keep(name string) error {
	return n.change("keep node", []slog.Attr{auditedText("node", name)}, func(r backend.Resizer, ctx context.Context) error { return r.Keep(ctx, name) })
}

func (n ClusterNodes) change(action string, about []slog.Attr, change func(backend.Resizer, context.Context) error) error {
	return administer(n.q, action, about, func() error {
		r, err := n.resizer()
		if err != nil {
			return err
		}
		return change(r, n.q.ctx)
	})
}
