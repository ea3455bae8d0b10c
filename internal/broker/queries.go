package broker

import (
	"context"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// longResponse is the length in bytes from which an answer counts against the byte budget.
const longResponse = 16 << 10

// Query reads what this node knows, on behalf of a session. It holds its share of the byte budget until Done, which
// bounds the memory of long answers. Lists are read as they are iterated over: a protocol that has no room for more
// stops.
type Query struct {
	ctx    context.Context
	conn   *Conn
	view   *metadata.View
	by     *Session
	charge int64
	late   bool // one partition did not show in time what clients were told of
}

// Query begins to read the metadata. CodeTransientNotAccepted says that this node may know too little.
func (c *Conn) Query(ctx context.Context, s *Session) (*Query, galgo.Code) {
	if !c.broker.backend.Current() {
		return nil, galgo.CodeTransientNotAccepted
	}
	return c.QueryNode(ctx, s), galgo.CodeOK
}

// QueryNode begins to read what may be of any time: what tells of this node, or helps to find another one.
func (c *Conn) QueryNode(ctx context.Context, s *Session) *Query {
	return &Query{ctx: ctx, conn: c, view: c.broker.backend.View(), by: s}
}

// Reserve is a Query that reads nothing, but holds room for an answer of n bytes. It reports false if the connection ended
// meanwhile.
func (c *Conn) Reserve(ctx context.Context, s *Session, n int) (q *Query, ok bool) {
	q = c.QueryNode(ctx, s)
	return q, q.reserve(n)
}

// Done gives back what the answer held of the byte budget. It is called when the answer was written.
func (q *Query) Done() { q.conn.broker.budget.Release(q.charge) }

// reserve takes room in the byte budget for another n bytes or so of the answer before they are built. It reports
// false if the connection ended meanwhile. It holds nothing while it waits, or two queries could wait for each other.
func (q *Query) reserve(n int) (ok bool) {
	if n < longResponse {
		return true
	}
	held := q.charge
	q.conn.Release(held)
	q.charge, ok = q.conn.Acquire(q.ctx, held+min(int64(n), q.conn.broker.options.ResponseMax))
	return ok
}

func (q *Query) allows(rule metadata.Rule, stream, topic uint32) bool {
	return q.view.Allows(q.by.Actor, rule, stream, topic)
}

// partitionStats are the node's numbers of a partition, which has what this node has told its clients of; those of an empty
// one while the node does not have its group yet.
func (q *Query) partitionStats(p *metadata.Partition) partition.Snapshot {
	f, ok := q.conn.broker.backend.Stats(p.Group)
	if f.Behind && q.awaitVisible(p.Group) {
		f, ok = q.conn.broker.backend.Stats(p.Group)
	}
	if !ok {
		f = partition.Snapshot{}
	}
	f.Segments = max(f.Segments, 1)
	return f
}

// awaitVisible waits until the node's numbers of a partition have what clients were told of. One partition that is late does
// not make the client wait for others.
func (q *Query) awaitVisible(group uint64) bool {
	if !q.late {
		q.late = !await.True(q.ctx, q.conn.waiter, func(done func(bool)) { q.conn.broker.backend.Shown(group, done) })
	}
	return !q.late
}
