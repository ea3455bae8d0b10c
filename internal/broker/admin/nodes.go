package admin

import (
	"context"
	"log/slog"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/observe/problem"
)

var errSingleNode = galgo.Errorf(galgo.CodeFeatureUnavailable,
	"this is a single node; restart it with cluster.peer_address and cluster.auth.shared_secret to make it a cluster of one")

// resizer also flushes earlier responses, because every request waits for the other nodes.
func (c Caller) resizer() (backend.Resizer, error) {
	r := c.Options().Resizer
	if r == nil {
		return nil, errSingleNode
	}
	c.Flush()
	return r, nil
}

func (c Caller) surveyor() (backend.Resizer, error) {
	if !c.allows(metadata.RuleServerInfo) {
		return nil, broker.ErrorOf(galgo.CodeUnauthorized)
	}
	return c.resizer()
}

// listNodes describes the nodes.
func (c Caller) listNodes(adminapi.None) (adminapi.NodeList, error) {
	r, err := c.surveyor()
	if err != nil {
		return adminapi.NodeList{}, err
	}
	list := r.Nodes(c.Context())
	list.Unnamed = c.Conn().Cluster().Unnamed
	return list, nil
}

// listMoves lists the groups that change their members, or should.
func (c Caller) listMoves(adminapi.None) (adminapi.MoveList, error) {
	r, err := c.surveyor()
	if err != nil {
		return adminapi.MoveList{}, err
	}
	list := r.Moves(c.Context())
	for i, m := range list.Moves {
		list.Moves[i].Topic, list.Moves[i].Partition = c.partitionOf(m.Group)
	}
	return list, nil
}

// checkStop reports whether every group keeps its quorum without a node, and whether the node could return.
func (c Caller) checkStop(node adminapi.NamedNode) (adminapi.StopCheck, error) {
	r, err := c.surveyor()
	if err != nil {
		return adminapi.StopCheck{}, err
	}
	problems := c.problemsOfStop(node.Name)
	check, err := r.CheckStop(c.Context(), node.Name)
	for i, g := range check.Groups {
		check.Groups[i].Topic, check.Groups[i].Partition = c.partitionOf(g.Group)
	}
	check.CanStop = check.CanStop && !slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Unhealthy })
	check.Problems = describeProblems(problems)
	return check, err
}

// partitionOf returns nothing unless the session may see the topic.
func (c Caller) partitionOf(group uint64) (topic string, partition uint32) {
	p, ok := c.View().PartitionOf(group)
	if !ok {
		return "", 0
	}
	var e broker.Entry
	e.Stream, _ = c.View().Stream(galgo.NumericID(p.Stream))
	e.Topic, _ = c.View().TopicOf(p)
	if !c.Sees(e) {
		return "", 0
	}
	return e.FullName(), p.ID
}

// setBalance pauses, resumes or throttles the moves.
func (c Caller) setBalance(request adminapi.BalanceChange) (b adminapi.Balance, err error) {
	var about []slog.Attr
	if request.Paused != nil {
		about = append(about, slog.Bool("paused", *request.Paused))
	}
	if request.RateLimit != nil {
		about = append(about, slog.Uint64("rate_limit", *request.RateLimit))
	}
	err = c.resize("change balancing", about, func(r backend.Resizer, ctx context.Context) (err error) {
		b, err = r.SetBalance(ctx, request)
		return err
	})
	return b, err
}

// removeNode begins to drain a node, which then leaves the cluster.
func (c Caller) removeNode(request adminapi.NodeRemoval) error {
	about := []slog.Attr{auditedText("node", request.Name), slog.Bool("dead", request.Dead), slog.Bool("fewer_replicas", request.FewerReplicas)}
	return c.resize("remove node", about, func(r backend.Resizer, ctx context.Context) error { return r.Remove(ctx, request) })
}

// keepNode ends the draining of a node.
func (c Caller) keepNode(node adminapi.NamedNode) error {
	return c.resize("keep node", []slog.Attr{auditedText("node", node.Name)}, func(r backend.Resizer, ctx context.Context) error { return r.Keep(ctx, node.Name) })
}

func (c Caller) resize(action string, about []slog.Attr, change func(backend.Resizer, context.Context) error) error {
	return c.change(action, about, func() error {
		r, err := c.resizer()
		if err != nil {
			return err
		}
		return change(r, c.Context())
	})
}
