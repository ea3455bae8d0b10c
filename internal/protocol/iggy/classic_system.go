package iggy

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// node starts a query about this node, which does not need up-to-date metadata.
func (c *classicConn) node(ctx context.Context, r *classicRequest) *broker.Query {
	q := c.QueryNode(ctx, r.session)
	r.release = q.Done
	return q
}

func (c *classicConn) getStats(ctx context.Context, r *classicRequest) galgo.Code {
	s, _, code := c.node(ctx, r).Stats()
	return find(c, r, s, code, func(s *backend.Stats) classic.Stats { return classic.Stats(StatsOf(s)) })
}

func (c *classicConn) getSnapshot(ctx context.Context, r *classicRequest, m *wire.GetSnapshotRequest) galgo.Code {
	archive, code := snapshot(c.node(ctx, r), m)
	return find(c, r, archive, code, func(b *[]byte) classic.Archive { return *b })
}

// getCluster lists only this node, as the leader, so that clients stay connected to it. Every node
// serves every request.
func (c *classicConn) getCluster(_ context.Context, r *classicRequest) galgo.Code {
	membership := c.Cluster()
	self := nodeOf(&membership.Nodes[membership.Self])
	self.Role, self.Status = wire.NodeRole(backend.RoleLeader), wire.NodeStatus(backend.NodeHealthy)
	return c.reply(r, classic.ClusterMetadata{Name: membership.Name, Nodes: []wire.ClusterNode{self}})
}

func (c *classicConn) getMe(ctx context.Context, r *classicRequest) galgo.Code {
	return find(c, r, c.node(ctx, r).Me(), galgo.CodeOK, classicClient)
}

func (c *classicConn) getClient(ctx context.Context, r *classicRequest, m *classic.ClientRequest) galgo.Code {
	if m.ClientID == 0 {
		return galgo.CodeInvalidClientID
	}
	client, code := c.node(ctx, r).Client(m.ClientID)
	return find(c, r, client, code, classicClient)
}

func (c *classicConn) getClients(ctx context.Context, r *classicRequest) galgo.Code {
	all, code := c.node(ctx, r).Clients()
	return list(c, r, slices.Values(all), code, func(one *broker.Client) classic.Clients { return classic.Clients{clientInfo(one)} })
}

func classicClient(c *broker.Client) classic.ClientDetails {
	return classic.ClientDetails(clientDetails(c))
}
