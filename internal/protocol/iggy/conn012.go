package iggy

import (
	"context"

	"galgo"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
)

// conn012 is what protocol 0.12 adds to a connection.
type conn012 struct {
	*conn
	known knownNodes
}

// dispatch serves a request of a session. Whatever may wait runs on a worker, except that writes
// to a partition keep their order.
func (c *conn012) dispatch(ctx context.Context, r *request) {
	switch {
	case !r.Operation.IsPartition() && r.EffectiveCommand().RetiredIn012():
		c.refuse(r, galgo.CodeInvalidCommand)
	case r.Operation.NeedsSession() && (r.Client != r.session.Client || r.Session != r.session.Epoch):
		c.refuse(r, galgo.CodeUnauthenticated) // Its number would be recorded for another session.
	case r.Operation == wire.OperationLogout:
		c.logout(ctx, r)
	case r.Operation.IsPartition() && !c.Reach(ctx, r.Context.MetadataOp):
		c.refuse(r, galgo.CodeTransientNotAccepted)
	case r.Operation.IsPartition():
		c.serveChecked(r)
	case r.Operation.IsMetadata():
		c.workers.runInOrder(ctx, r, c.serveChange)
	case r.Command == wire.CommandPing:
		c.respond(r, nil)
	case r.Command == wire.CommandCancelDeferred:
		c.workers.cancel(r.Request)
		framed.Finish(c.socket)
	case r.Command == wire.CommandPollMessages, r.Command == wire.CommandPollDeferred:
		c.workers.runPoll(ctx, r, c.pollDeferred)
	case r.Command == wire.CommandFetchMessages:
		c.workers.runPoll(ctx, r, c.fetch)
	case r.Command == wire.CommandGetPartitionRoute:
		c.workers.run(ctx, r, c.getRoute)
	default:
		c.workers.runRead(ctx, r, c.serveLocal)
	}
}
