package iggy

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
)

// register signs a client in.
func (c *conn) register(ctx context.Context, r *request) {
	version, rest, err := wire.DecodeClientVersion(r.body)
	readable := r.whole && err == nil
	switch {
	case readable && !c.accepts(r, version): // Checked before the checksum, which another protocol version may compute differently.
		return
	case r.whole && !version.Is012() && !r.ChecksumMatches(r.body):
		c.refuse(r, galgo.CodeInvalidFormat)
		return
	case !readable:
		c.refuseLogin(r, wire.EvictionMalformedLogin)
		return
	}
	var secret [wire.SecretSize]byte
	if version.Is012() {
		secret, rest, _ = wire.CutSecret(rest)
	}
	by, ok := credentials(rest)
	if !ok {
		c.refuseLogin(r, wire.EvictionMalformedLogin)
		return
	}
	if !c.decided {
		c.throttleNotices = wantsThrottleNotices(rest)
	}
	who, no := c.Auth().Authenticate(ctx, by)
	var in broker.SignedIn
	switch {
	case no.Refused():
	case version.Is012():
		in, no = c.Sessions().SignIn(ctx, r.Client, &who, secret, version.SDKName, version.SDKVersion)
	default:
		in, no = c.SignIn(ctx, r.Client, &who, version.SDKName, version.SDKVersion)
	}
	switch {
	case no.Code != galgo.CodeOK:
		c.reject(r, no.Code)
	case no.End == schema.EndReplaced:
		c.refuseSession(r, r.Client, wire.EvictionSessionTooLow)
	case no.End != 0:
		c.refuseLogin(r, wire.EvictionReason(no.End))
	default:
		c.respondToLogin(r, version, in, schema.AppendResultOK(nil))
	}
}

// bind puts a session of protocol 0.12 on this connection too.
func (c *conn) bind(ctx context.Context, r *request) {
	m, err := wire.DecodeBindRequest(r.body)
	switch {
	case err != nil || !m.Version.Is012() && m.Version.Protocol.Accepted():
		c.refuse(r, galgo.CodeInvalidCommand)
	case c.accepts(r, m.Version):
		session, code := c.Sessions().Bind(ctx, m.Client, m.Session, m.Position, m.Secret)
		if code != galgo.CodeOK {
			c.refuse(r, code)
			return
		}
		c.respondToLogin(r, m.Version, broker.SignedIn{Session: session}, nil)
	}
}

// accepts reports whether this connection can serve a client of the version. If not, it has responded.
func (c *conn) accepts(r *request, v wire.ClientVersion) bool {
	var why string
	refusal := wire.Eviction(r.Client, wire.EvictionIncompatibleProtocol) // Clients show its range, which must not include their version.
	switch {
	case !v.Protocol.Accepted():
		why = "galgo does not know this protocol"
	case v.HasInterimLayouts():
		why = "this development build was made before the layouts of protocol 0.12 were final"
		refusal.VersionMin = wire.VersionMax
	case c.decided && c.v012 != v.Is012():
		why = "the connection has logged in with another protocol before"
	default:
		return true
	}
	c.refusedRelease(v.SDKName, v.SDKVersion, slog.String("protocol", v.Protocol.String()), slog.String("reason", why))
	c.EndSession(r.session)
	r.code = refusal.Reason.Code()
	c.pushEviction(refusal)
	return false
}

// credentials decodes a login. The encoding does not distinguish a password from a token, so both
// may be set.
func credentials(rest []byte) (by authn.Credentials, ok bool) {
	password, token := wire.DecodeLogin(rest)
	if password != nil {
		by.Password = &authn.Password{Name: password.Username, Password: password.Password}
	}
	if token != nil {
		by.Token = &token.Token
	}
	return by, password != nil || token != nil
}

// refuseLogin rejects a login with an eviction. Clients then drop their previous session, so the server ends that
// session too.
func (c *conn) refuseLogin(r *request, reason wire.EvictionReason) {
	c.EndSession(r.session)
	c.refuseSession(r, r.Client, reason)
}

// respondToLogin completes a login or a bind. The body of the reply begins with prefix.
func (c *conn) respondToLogin(r *request, v wire.ClientVersion, in broker.SignedIn, prefix []byte) {
	switch {
	case c.workers != nil: // They read these fields, so a later login leaves them as they are.
	case !v.Is012():
		c.stable, c.failover = v.IsStable(), newFailoverList(c, v, in.Session.Actor)
	case !c.decided:
		c.v012, c.stable, c.as012, c.workers = true, true, &conn012{conn: c}, newWorkers(c)
		c.as012.known.isRust = v.SDKName == rustSDK
	}
	c.decided = true
	framed.SignedIn(c.socket, c.v012)
	s := in.Session
	reply := wire.RegisterReply{UserID: s.Actor.User, Session: s.Epoch, Protocol: wire.VersionCurrent, ServerVersion: c.server.broker.Version()}
	if c.v012 {
		reply.Protocol = v.Protocol
	}
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	h.Context = in.Born
	h.Op, h.Commit = s.Epoch, max(s.Epoch, c.server.broker.CommitOp())
	c.push(&h, reply.Append(prefix), nil, nil)
}

// logout ends the session of the connection. The connection stays open.
func (c *conn) logout(ctx context.Context, r *request) {
	op, code := c.SignOut(ctx, r.session, c.id(r))
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.respondToLogout(r, r.session, op)
}

func (c *conn) respondToLogout(r *request, s *broker.Session, op uint64) {
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	if s != nil {
		h.Client, h.Op, h.Commit = s.Client, s.Epoch, op
	}
	c.push(&h, nil, nil, nil)
}
