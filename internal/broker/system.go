package broker

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
)

// Stats are the numbers of this node.
func (q *Query) Stats() (backend.Stats, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return backend.Stats{}, galgo.CodeUnauthorized
	}
	counts := q.view.Counts()
	s := q.conn.broker.backend.Host()
	s.StreamsCount = counts.Streams
	s.TopicsCount = counts.Topics
	s.PartitionsCount = counts.Partitions
	s.ConsumerGroupsCount = counts.ConsumerGroups
	s.ClientsCount = q.conn.broker.registry.count()
	for p := range q.view.AllPartitions() {
		f := q.figures(p)
		s.MessagesSize += f.SizeBytes
		s.MessagesCount += f.Messages
		s.SegmentsCount += uint32(f.Segments)
	}
	return s, galgo.CodeOK
}

// Cluster is the roster as this client is told of it.
func (c *Conn) Cluster() backend.Roster {
	client, _ := netip.ParseAddrPort(c.Address) // the zero address is in no network
	return c.broker.backend.Cluster(client.Addr())
}

// Client is a connection, as others may see it.
type Client struct {
	ID        uint32
	Transport Transport
	Address   string
	User      uint32
	SignedIn  bool // else there is no user
	Groups    []groups.ID
}

// Me is the connection that asks.
func (q *Query) Me() Client { return q.conn.client(q.view) }

// Client finds a connection to this node by its number. CodeClientNotFound: there is none.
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

// Clients lists the connections to this node, by number.
func (q *Query) Clients() ([]Client, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	conns := q.conn.broker.registry.spoken()
	if !q.reserve(len(conns) * clientSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	all := make([]Client, 0, len(conns))
	for _, c := range conns {
		all = append(all, c.client(q.view))
	}
	return all, galgo.CodeOK
}

func (c *Conn) client(view *metadata.View) Client {
	told := Client{ID: c.ID, Transport: c.Transport, Address: c.Address}
	if s := cmp.Or(c.Session(), c.sessionless.Load()); s != nil {
		told.User, told.SignedIn = s.Actor.User, true
		for g := range view.Memberships(s.Client) {
			told.Groups = append(told.Groups, groups.ID{Stream: g.Stream, Topic: g.Topic, Group: g.ID})
		}
	}
	return told
}

// Groups tells how this node stands in its consensus groups. That is no matter of the committed state, so it is told
// also by a node that hears nobody.
func (c *Conn) Groups(ctx context.Context, s *Session) (replica uint8, groups []backend.GroupStatus, code galgo.Code) {
	if !c.broker.backend.View().Allows(s.Actor, metadata.RuleServerInfo, 0, 0) {
		return 0, nil, galgo.CodeUnauthorized
	}
	type answer struct {
		replica uint8
		groups  []backend.GroupStatus
	}
	reply, ok := Await(ctx, c, func(done func(answer)) {
		c.broker.backend.Groups(func(replica uint8, groups []backend.GroupStatus) { done(answer{replica, groups}) })
	}, nil)
	if !ok {
		return 0, nil, galgo.CodeTransientNotAccepted
	}
	return reply.replica, reply.groups, galgo.CodeOK
}

// StepDown has this node give up what it leads.
func (c *Conn) StepDown(ctx context.Context, s *Session, which backend.StepDown) (_ []backend.SteppedDown, code galgo.Code) {
	defer func() {
		c.Audit(s.Actor, "step down", code, slog.Bool("all", which.All), slog.Uint64("consensus_group", which.Group))
	}()
	if !c.broker.backend.View().Allows(s.Actor, metadata.RuleManageServer, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	reply, ok := Await(ctx, c, func(done func([]backend.SteppedDown)) { c.broker.backend.StepDown(which, done) }, nil)
	if !ok {
		return nil, galgo.CodeTransientNotCommitted
	}
	return reply, galgo.CodeOK
}
