package broker

import (
	"context"
	"iter"
	"log/slog"
	"slices"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/backend"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Lag measures the lag of a group that the query has found. Partitions that are not measured when ctx ends are reported
// as unknown.
func (q *Query) Lag(ctx context.Context, m *groups.LagMeter, e Entry) (lag groups.Lag) {
	q.conn.fetcher.Metered(q.payerOf(), func() { lag = m.Measure(ctx, q.conn.Consumer(), q.view, e.Group) })
	return lag
}

// Lags measures the lag of every group that is not abandoned, in the order of their paths. It leaves out the topics that
// are being restored, and checks no permission. It also leaves out the topics whose first partition is on other nodes,
// because the reads between nodes would otherwise grow with the square of their number.
func (b *Broker) Lags(ctx context.Context, m *groups.LagMeter) iter.Seq2[Entry, groups.Lag] {
	return func(yield func(Entry, groups.Lag) bool) {
		q, l := b.NewRequestConn(0, "").QueryNode(ctx, nil), Listing{Of: LevelGroup}
		l.walk(q.view, func(e Entry) bool {
			if first, ok := q.view.Partition(e.Topic, 0); ok && !q.view.Stores(b.options.Home.Replica, first.Group) {
				return true
			}
			return q.IsAbandoned(e) || q.view.IsRestoring(e.Topic) || yield(e, q.Lag(ctx, m, e))
		})
	}
}

// IsAbandoned reports whether a group has been unused for so long that Kafka would have expired its offsets, or was
// restored into a copy that nobody reads. Its lag is no reason for an alert.
func (q *Query) IsAbandoned(e Entry) bool {
	return q.view.IsUnusedCopy(e.Group) || e.Group.Abandoned(uint64(q.conn.broker.clock.Now().UnixMicro()))
}

// UncommittedPartitions is groups.UncommittedPartitions for a group that a client names.
func (q *Query) UncommittedPartitions(stream, topic, group galgo.Identifier) ([]uint32, galgo.Code) {
	t, code := q.visibleTopic(stream, topic)
	if code != galgo.CodeOK {
		return nil, code
	}
	g, ok := q.view.ConsumerGroup(t, group)
	if !ok {
		return nil, galgo.CodeConsumerGroupIDNotFound
	}
	if !q.view.MayDescribeGroup(q.by.Actor, g) {
		return nil, galgo.CodeUnauthorized
	}
	return groups.UncommittedPartitions(q.view, g), galgo.CodeOK
}

// MaySeek reports whether the session may move the group of an entry.
func (q *Query) MaySeek(e Entry) bool { return q.view.MaySeekGroup(q.by.Actor, e.Group) }

// AuthorizeSeek is MaySeek for a request, whose refusal it audits.
func (q *Query) AuthorizeSeek(e Entry) bool {
	may := q.MaySeek(e)
	if !may {
		q.conn.Audit(q.by.Actor, "seek", galgo.CodeUnauthorized, AboutGroup(e)...)
	}
	return may
}

// PlanSeek checks the permission to seek a group that the query has found, and computes the moves.
func (q *Query) PlanSeek(e Entry, partitions []uint32, to galgo.PollingStrategy, clock position.Clock) (moves []groups.Move, code galgo.Code) {
	if !q.AuthorizeSeek(e) {
		return nil, galgo.CodeUnauthorized
	}
	q.conn.fetcher.Paced(q.ctx, q.by.Actor.User, func() { moves, code = q.conn.consumer.PlanSeek(q.ctx, q.view, e.Group, partitions, to, clock) })
	return moves, code
}

// SeekPlan is the moves of a group in one topic.
type SeekPlan struct {
	Entry
	Moves []groups.Move
}

// Seek makes planned moves in order, and returns how many it has made. Partitions accept a group's offsets only from
// members, so it joins the group in every topic with a temporary session, before the first move. It returns
// CodeConsumerGroupPartitionNotOwned if the group has other members, which would continue from their own positions. See
// groups.Consumer.Move for other codes.
func (c *Conn) Seek(ctx context.Context, who *authn.Identity, plans ...SeekPlan) (made int, code galgo.Code) {
	defer func() { c.auditSeek(who.Actor, plans, made, code) }()
	if slices.ContainsFunc(plans, func(p SeekPlan) bool { return p.Group.MemberCount() > 0 }) {
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	}
	var number uint64 // of the session's last request
	step := func(run func() galgo.Code) bool {
		c.Begin()
		code = c.Retry(ctx, run)
		return code == galgo.CodeOK
	}
	var s *Session
	if !step(func() galgo.Code {
		in, refusal := c.openSession(ctx, c.broker.sessionlessID(who.Actor, ""), who, metadata.SecretHash{}, schema.OperationLogout)
		if refusal.End != 0 {
			return galgo.CodeUnauthenticated
		}
		s = in.Session
		return refusal.Code
	}) {
		return 0, code
	}
	defer c.closeSession(ctx, s)
	for _, p := range plans {
		number++
		if !step(func() galgo.Code { return c.joinAlone(ctx, s, number, p.request()) }) {
			return 0, code
		}
	}
	for _, p := range plans {
		for _, m := range p.Moves {
			number++
			if !step(func() galgo.Code { return c.consumer.Move(ctx, s.Caller(number), p.request(), m) }) {
				return made, code
			}
			made++
		}
	}
	return made, code
}

// request identifies the group by name, because the ids of streams and topics are reused.
func (p *SeekPlan) request() schema.GroupRequest {
	return schema.GroupRequest{Stream: galgo.NamedID(p.Stream.Name), Topic: galgo.NamedID(p.Topic.Name), Group: galgo.NamedID(p.Group.Name)}
}

// joinAlone joins a group, and fails if the group has another member afterwards.
func (c *Conn) joinAlone(ctx context.Context, s *Session, number uint64, g schema.GroupRequest) galgo.Code {
	response := c.Change(ctx, s, RequestID{Number: number}, ChangeOf(schema.OperationJoinConsumerGroup, g))
	if _, code := backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeUnauthenticated); code != galgo.CodeOK {
		return code
	}
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	for joined := range c.broker.backend.View().Memberships(s.Client) {
		if joined.MemberCount() > 1 {
			return galgo.CodeConsumerGroupPartitionNotOwned
		}
	}
	return galgo.CodeOK
}

// closeSession waits for the logout, so that the next seek finds no member. A failed logout is retried in the background.
func (c *Conn) closeSession(ctx context.Context, s *Session) {
	c.Begin()
	if a, ok := c.propose(ctx, logoutRequest(s, RequestID{}), nil); !ok || isRetriable(a) {
		c.Forget(s)
	}
}

// auditSeek records the moves that a seek has made, and the one that failed.
func (c *Conn) auditSeek(who schema.Actor, plans []SeekPlan, made int, code galgo.Code) {
	if made > 0 {
		defer c.broker.audit.Sync()
	}
	for _, p := range plans {
		for _, m := range p.Moves {
			about := append(AboutGroup(p.Entry), slog.Uint64("partition", uint64(m.Partition)), slog.Uint64("from", m.From), slog.Uint64("to", m.To))
			record := c.broker.audit.Begin(c.View(), who, c.Address, "seek", about...)
			if made == 0 {
				record.Write(code)
				return
			}
			record.Write(galgo.CodeOK)
			made--
		}
	}
}

// AboutGroup names a group in an audit record.
func AboutGroup(e Entry) []slog.Attr {
	return []slog.Attr{slog.String("stream", e.Stream.Name), slog.String("topic", e.Topic.Name), slog.String("group", e.Group.Name)}
}
