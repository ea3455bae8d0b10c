package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// openSide makes a new connection a side connection; see broker.Sessions.OpenSide.
func (c *conn) openSide(ctx context.Context, r *request) {
	m, err := wire.DecodeOpenSideRequest(r.body)
	version, rest, malformed := wire.DecodeClientVersion(m.Login)
	by, ok := credentials(rest)
	if !r.whole || err != nil || malformed != nil || !ok || version.Is012() || !version.Protocol.Accepted() {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	c.throttleNotices = wantsThrottleNotices(rest)
	session, code := c.Sessions().OpenSide(ctx, by, m.Client, m.Session, version.SDKName, version.SDKVersion)
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.respondToLogin(r, version, broker.SignedIn{Session: session}, nil)
}

// suitsSide reports whether a side connection may carry the request. Changes, logins and logouts belong to the main one,
// because they use the session's entry in the client table.
func (r *request) suitsSide() bool {
	switch r.EffectiveCommand() {
	case wire.CommandSendMessages, wire.CommandPollMessages, wire.CommandFetch, wire.CommandPing:
		return true
	}
	return false
}

// suggestRoute tells a client that routes whether another node is the primary of a partition that it reads. The polls of a
// group stay on the main connection, whose node knows what the member has received.
func (c *conn) suggestRoute(r *request, consumer galgo.Consumer, stream, topic galgo.Identifier, id uint32) {
	view := c.View()
	if c.v012 || consumer.Kind != galgo.ConsumerSingle || r.replyContext != 0 || !view.IsSpread() {
		return
	}
	if p, ok := findPartition(view, stream, topic, id); ok && c.server.broker.HasBetterRoute(p.Group) {
		r.replyContext = wire.ContextSpread
	}
}

func (a *reader) barrier(body []byte) galgo.Code {
	m, err := wire.DecodeBarrierRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	ok, code := a.Barrier(m.Stream, m.Topic, m.Partitions, partition.ReadBarrier{AfterQueued: m.AfterQueued})
	if !ok && code == galgo.CodeOK {
		a.body = []byte{wire.BarrierFailed}
	}
	return code
}
