package broker

import (
	"cmp"
	"log/slog"
	"net/netip"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// Stats returns the statistics of this node, with the sizes of all partitions whose nodes respond, and reports whether
// those are all. It does not fail because of the others, since monitoring needs it most while nodes are down.
func (q *Query) Stats() (_ backend.Stats, complete bool, _ galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return backend.Stats{}, false, galgo.CodeUnauthorized
	}
	counts := q.view.Counts()
	s := q.conn.broker.backend.Host()
	s.StreamsCount = counts.Streams
	s.TopicsCount = counts.Topics
	s.PartitionsCount = counts.Partitions
	s.ConsumerGroupsCount = counts.ConsumerGroups
	s.ClientsCount = q.conn.broker.registry.count()
	complete = true
	for p := range q.view.AllPartitions() {
		f := q.StatsOf(p)
		if f.Unknown {
			complete = false
			continue
		}
		s.MessagesSize += f.SizeBytes
		s.MessagesCount += f.Messages
		s.SegmentsCount += uint32(f.Segments)
	}
	return s, complete, galgo.CodeOK
}

// Cluster returns the members of the cluster, with the addresses that are advertised to this
// client.
func (c *Conn) Cluster() backend.Membership {
	client, _ := netip.ParseAddrPort(c.Address) // The zero address matches no network.
	return c.broker.backend.Cluster(client.Addr())
}

// Client describes a connection.
type Client struct {
	ID        uint32
	Transport Transport
	Address   string
	User      uint32
	SignedIn  bool // if false, User is not set
	Groups    []groups.ID
}

// Me describes the connection of the query.
func (q *Query) Me() Client { return cmp.Or(q.by.conn, q.conn).client(q.view) }

// Client describes a connection to this node, or returns CodeClientNotFound.
func (q *Query) Client(id uint32) (Client, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return Client{}, galgo.CodeUnauthorized
	}
	c, ok := q.conn.broker.registry.find(id)
	if !ok {
		return Client{}, galgo.CodeClientNotFound
	}
	return c.client(q.view), galgo.CodeOK
}

// Clients lists the connections to this node, by id.
func (q *Query) Clients() ([]Client, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	conns := q.conn.broker.registry.active()
	if !q.Reserve(len(conns) * clientSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	all := make([]Client, 0, len(conns))
	for _, c := range conns {
		all = append(all, c.client(q.view))
	}
	return all, galgo.CodeOK
}

func (c *Conn) client(view *metadata.View) Client {
	info := Client{ID: c.ID, Transport: c.Transport, Address: c.Address}
	if s := cmp.Or(c.Session(), c.sessionless.Load()); s != nil {
		info.User, info.SignedIn = s.Actor.User, true
		for g := range view.Memberships(s.Client) {
			info.Groups = append(info.Groups, groups.ID{Stream: g.Stream, Topic: g.Topic, Group: g.ID})
		}
	}
	return info
}

// ConsensusGroups returns the status of this node's replicas. It works even if this node reaches no other node.
func (q *Query) ConsensusGroups() (replica membership.NodeID, groups []backend.GroupStatus, code galgo.Code) {
	if !q.allows(metadata.RuleDescribeCluster, 0, 0) {
		return 0, nil, galgo.CodeUnauthorized
	}
	type response struct {
		replica membership.NodeID
		groups  []backend.GroupStatus
	}
	reply, ok := await.Local(q.ctx, &q.conn.waiter, func(done func(response)) {
		q.conn.broker.backend.Groups(func(replica membership.NodeID, groups []backend.GroupStatus) { done(response{replica, groups}) })
	})
	if !ok {
		return 0, nil, galgo.CodeTransientNotAccepted
	}
	return reply.replica, reply.groups, galgo.CodeOK
}

// StepDown makes this node give up being the primary of consensus groups.
func (q *Query) StepDown(which backend.StepDown) (_ []backend.SteppedDown, code galgo.Code) {
	defer func() {
		q.conn.Audit(q.by.Actor, "step down", code, slog.Bool("all", which.All), slog.Uint64("consensus_group", which.Group))
	}()
	if !q.allows(metadata.RuleManageServer, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	reply, ok := await.Local(q.ctx, &q.conn.waiter, func(done func([]backend.SteppedDown)) { q.conn.broker.backend.StepDown(which, done) })
	if !ok {
		return nil, galgo.CodeTransientNotCommitted
	}
	return reply, galgo.CodeOK
}

// View returns the metadata of this node. It checks no permission.
func (c *Conn) View() *metadata.View { return c.fetcher.View() }

// LevelStatus returns the cluster's feature level. It works even if this node reaches no other node.
func (q *Query) LevelStatus() (adminapi.ClusterLevel, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return adminapi.ClusterLevel{}, galgo.CodeUnauthorized
	}
	level := q.view.Level()
	return adminapi.ClusterLevel{
		Level: int(level), Known: int(schema.LevelKnown), Allowed: int(max(level, q.conn.Cluster().LevelAllowed)), ClusterID: q.view.ClusterID().String(),
	}, galgo.CodeOK
}

// Corruption returns the corruption that this node has found and repaired. It works even if this node reaches no other
// node.
func (q *Query) Corruption() (adminapi.NodeDamage, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return adminapi.NodeDamage{}, galgo.CodeUnauthorized
	}
	damage, ok := await.Local(q.ctx, &q.conn.waiter, func(done func(adminapi.NodeDamage)) { q.conn.broker.backend.Corruption(done) })
	if !ok {
		return adminapi.NodeDamage{}, galgo.CodeTransientNotAccepted
	}
	return damage, galgo.CodeOK
}
