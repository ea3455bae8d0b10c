package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// serve responds to a request or passes it to the node. It returns an error only when the
// connection must close. It releases the request's memory reservation, unless a pending write has
// taken it over.
func (c *conn) serve(ctx context.Context, r *request) error {
	if r.session != nil {
		// The session may have moved to another connection while the body was being read.
		r.session = c.Session()
	}
	c.Begin()
	c.dispatch(ctx, r)
	c.Done()
	if !r.async {
		c.Served(broker.Served{Kind: r.kind(), Begun: c.Begun(), Code: r.code})
	}
	if r.charge > 0 {
		c.Release(r.charge)
		r.charge = 0
	}
	if ctx.Err() != nil {
		return errStopped
	}
	return nil
}

func (c *conn) dispatch(ctx context.Context, r *request) {
	switch {
	case r.session != nil && r.session.IsSide() && !r.suitsSide():
		c.refuse(r, galgo.CodeInvalidCommand)
	case r.Operation == wire.OperationRegister:
		c.register(ctx, r)
	case r.Command == wire.CommandOpenSide && !c.decided:
		c.openSide(ctx, r)
	case r.Command == wire.CommandBindSession && (c.v012 || !c.decided):
		c.bind(ctx, r)
	case r.session == nil:
		c.serveUnbound(r)
	case !r.session.Revalidate():
		// The user was deleted, made inactive or given another password, which ended its sessions.
		c.refuseSession(r, r.session.Client, wire.EvictionNoSession)
	case r.Operation.IsInternal():
		c.EndSession(r.session)
		c.refuseSession(r, r.session.Client, wire.EvictionInvalidRequestOperation)
	case !r.whole && r.Operation != wire.OperationNonReplicated:
		c.refuse(r, galgo.CodeInvalidCommand) // the body was too long or the operation unknown, and it has been discarded
	case c.v012:
		c.as012.dispatch(ctx, r)
	case r.Command.Since012(), r.Operation == wire.OperationUpdateResource:
		c.refuse(r, galgo.CodeInvalidCommand)
	case r.RequestChecksum != [16]byte{} && (!r.whole || !r.ChecksumMatches(r.body)):
		c.refuse(r, galgo.CodeInvalidFormat)
	case c.failover != nil && c.failover.refuses(r):
		c.refuse(r, galgo.CodeUnauthenticated)
	case r.Operation == wire.OperationLogout:
		c.logout(ctx, r)
	case r.Command.ForReaders():
		c.serveReader(ctx, r)
	case r.Operation == wire.OperationNonReplicated:
		c.serveLocal(ctx, r)
	case r.Operation == wire.OperationDeleteSegments && !decodes(r.body, schema.DecodeDeleteSegmentsRequest):
		c.respondUnframed(r)
	case r.Operation.IsMetadata():
		c.serveChange(ctx, r)
	default:
		c.serveWrite(r)
	}
}

// kind returns the request's category in metrics.
func (r *request) kind() broker.Kind {
	switch {
	case r.isLogin():
		return broker.KindLogin
	case r.Operation == wire.OperationLogout:
		return broker.KindLogout
	case r.Operation == wire.OperationSendMessages:
		return broker.KindSend
	case r.Operation.IsPartition():
		return broker.KindOffset
	case r.Operation.IsMetadata():
		return broker.KindChange
	}
	switch r.Command {
	case wire.CommandPollMessages, wire.CommandPollOnPrimary, wire.CommandPollDeferred, wire.CommandFetchMessages, wire.CommandFetch, wire.CommandFetchTopics, wire.CommandLocate, wire.CommandReceive:
		return broker.KindPoll
	case wire.CommandGetConsumerOffset:
		return broker.KindOffset
	}
	return broker.KindRead
}

// respondUnframed responds to a malformed DeleteSegments with an empty success, as clients expect.
// A reply under this operation has no result section, so it cannot carry a code.
func (c *conn) respondUnframed(r *request) {
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	h.Operation, h.Client, h.Commit = r.Operation, c.transportID(), c.server.broker.CommitOp()
	c.push(&h, nil, nil, nil)
}

// decodes reports whether a body can be read.
func decodes[T any](body []byte, decode func([]byte) (T, error)) bool {
	_, err := decode(body)
	return err == nil
}

// serveUnbound serves a connection that is not signed in. Besides signing in, it may only ping and
// sign out. The body has been discarded, because no response depends on it.
func (c *conn) serveUnbound(r *request) {
	switch {
	case r.Operation == wire.OperationLogout:
		c.respondToLogout(r, nil, 0)
	case r.Operation != wire.OperationNonReplicated:
		c.refuseSession(r, c.transportID(), wire.EvictionNoSession)
	case r.Command == wire.CommandPing:
		h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
		c.push(&h, nil, nil, nil)
	case r.Command == wire.CommandLegacyLogin || r.Command == wire.CommandLegacyTokenLogin:
		c.refuseSession(r, r.Client, wire.EvictionMalformedLogin)
	default:
		c.refuse(r, galgo.CodeUnauthenticated)
	}
}
