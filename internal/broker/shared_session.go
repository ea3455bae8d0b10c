package broker

import (
	"context"
	"crypto/subtle"
	"log/slog"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Sessions opens shared sessions for a connection, and binds it to them. Package metadata describes their life.
type Sessions struct{ conn *Conn }

// Sessions returns the part of the connection that handles shared sessions.
func (c *Conn) Sessions() Sessions { return Sessions{c} }

func newSharedSession(client galgo.ClientID, epoch uint64, actor metadata.Actor) *Session {
	return &Session{Client: client, Epoch: epoch, Actor: actor, fences: new(groups.Fences), producer: partition.NewSharedProducer(epoch).ID}
}

// Supported reports whether the level of the cluster has shared sessions. With a code, that is not known now.
func (s Sessions) Supported(ctx context.Context) (bool, galgo.Code) {
	if s.conn.View().Level() < schema.Level3 && !s.conn.Refresh(ctx) {
		return false, galgo.CodeTransientNotAccepted
	}
	return s.conn.View().Level() >= schema.Level3, galgo.CodeOK
}

// SignIn is Conn.SignIn for a shared session. A repeated login with the same secret gets the same session.
func (s Sessions) SignIn(ctx context.Context, client galgo.ClientID, who *authn.Identity, secret [32]byte, software, version string) (SignedIn, authn.Refusal) {
	return s.signIn(ctx, client, who, metadata.HashSecret(client, secret), software, version)
}

// Bind binds the connection to a shared session, if the client knows its secret. session is its number, or 0 if the
// client has missed the response to its login. position is a metadata op that the client has seen. The code is
// CodeUnauthenticated if there is no such session.
func (s Sessions) Bind(ctx context.Context, client galgo.ClientID, session, position uint64, secret [32]byte) (*Session, galgo.Code) {
	c, hash := s.conn, metadata.HashSecret(client, secret)
	find := func() (*metadata.Client, bool) {
		entry, ok := c.View().Client(client)
		return entry, ok && subtle.ConstantTimeCompare(entry.Sharing.Secret[:], hash[:]) == 1 && (session == 0 || session == entry.Epoch)
	}
	entry, ok := find()
	if !ok || c.broker.AppliedOp() < position || !c.broker.backend.Current() { // Only current metadata can say that the session has ended.
		if !c.Refresh(ctx) {
			return nil, galgo.CodeTransientNotAccepted
		}
		entry, ok = find()
	}
	var actor metadata.Actor
	if ok {
		actor, ok = c.broker.ActorOf(entry.User)
	}
	if !ok || actor.Born >= entry.Born { // The user may have been deleted since, and its id reused.
		return nil, galgo.CodeUnauthenticated
	}
	c.EndSession(c.Session())
	bound := newSharedSession(client, entry.Epoch, actor)
	bound.conn = c
	c.broker.registry.bind(c, bound)
	c.broker.slots.SignIn(c.Address, actor)
	c.debug("client bound a connection to its session", slog.Uint64("user", uint64(actor.User)), slog.String("client", client.String()), slog.Uint64("session", entry.Epoch))
	return bound, galgo.CodeOK
}
