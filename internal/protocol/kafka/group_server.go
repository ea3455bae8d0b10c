package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

// GroupServer serves the decoded requests of group members, without sockets and logins. Their handlers wait only through the
// broker's clock, so the simulator can run them.
type GroupServer struct{ server *Server }

// StartGroupServer starts a coordinator that ends with the tasks of the broker's clock. adjust may replace the source of
// member ids and the timeouts of each group.
func StartGroupServer(b *broker.Broker, cfg *config.Config, adjust func(*coordinator.Env)) GroupServer {
	s := &Server{broker: b, cfg: cfg, data: new(dataState), adjustGroup: adjust}
	s.groups = groups.NewCoordinator(b.Groups(), s.restoreGroup)
	s.add(groupAPIs())
	s.Coordinate()
	return GroupServer{s}
}

// Serve responds to one of the groupAPIs, as if it were the only request of a connection.
func (g GroupServer) Serve(ctx context.Context, conn *broker.Conn, who schema.Actor, clientID string, q kmsg.Request) kmsg.Response {
	link, r := &connection{server: g.server, conn: conn}, &request{body: q}
	commit, isCommit := q.(*kmsg.OffsetCommitRequest)
	if isCommit {
		r = link.newCommitting(0)
		r.committing.query = *commit
	}
	r.ctx, r.server, r.link, r.conn, r.session = ctx, g.server, link, conn, &broker.Session{Actor: who}
	r.clientID, r.api, r.version = clientID, g.server.apis[q.Key()], q.GetVersion()
	return r.api.serve(r)
}
