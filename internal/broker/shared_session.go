package broker

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// Sessions serves the sessions of a connection that may also be on other connections: shared ones, whose life package
// metadata describes, and those that it attaches to.
type Sessions struct{ conn *Conn }

// Sessions returns the part of the connection that handles such sessions.
func (c *Conn) Sessions() Sessions { return Sessions{c} }

// hashSecret keeps the secret of a session out of the log.
func hashSecret(client galgo.ClientID, secret [32]byte) metadata.SecretHash {
	return sha256.Sum256(append(client[:], secret[:]...))
}

func newSharedSession(client galgo.ClientID, epoch uint64, actor schema.Actor, by *sessionCredential) *Session {
	return &Session{Client: client, Epoch: epoch, Actor: actor, credential: by, fences: new(groups.Fences), producer: partition.NewSharedProducer(epoch).ID}
}

// SignIn is Conn.SignIn for a shared session. A repeated login with the same secret gets the same session.
func (s Sessions) SignIn(ctx context.Context, client galgo.ClientID, who *authn.Identity, secret [32]byte, software, version string) (SignedIn, authn.Refusal) {
	return s.signIn(ctx, client, who, hashSecret(client, secret), software, version)
}

// refusedBindDelay slows down a peer that has not logged in, since each refusal costs a request to the metadata primary.
const refusedBindDelay = 200 * time.Millisecond

// Bind binds the connection to a shared session, if the client knows its secret. session is its number, or 0 if the
// client has missed the response to its login. position is a metadata op that the client has seen. The code is
// CodeUnauthenticated if there is no such session.
func (s Sessions) Bind(ctx context.Context, client galgo.ClientID, session, position uint64, secret [32]byte) (*Session, galgo.Code) {
	c, hash := s.conn, hashSecret(client, secret)
	find := func() (*metadata.Client, bool) {
		entry, ok := c.View().Client(client)
		return entry, ok && subtle.ConstantTimeCompare(entry.Sharing.Secret[:], hash[:]) == 1 && (session == 0 || session == entry.Epoch)
	}
	entry, ok := find()
	if !ok || c.broker.AppliedOp() < position || !c.broker.backend.Current() { // Only current metadata can say that the session has ended.
		if !c.Refresh(ctx) {
			return nil, galgo.CodeTransientNotAccepted
		}
		reached, current := s.awaitPosition(ctx, position)
		entry, ok = find()
		if !current || ok && !reached {
			return nil, galgo.CodeTransientNotAccepted
		}
	}
	var actor schema.Actor
	if ok {
		actor, ok = c.broker.ActorOf(entry.User)
	}
	if ok && entry.Sharing.IsCertified() { // Otherwise the secret would outlast the removal of the certificate's authority.
		who, certified := c.Auth().Certified()
		ok = certified && who.Actor == actor
	}
	var bound *Session
	if ok && actor.Born < entry.Born { // The user may have been deleted since, and its id reused.
		bound = newSharedSession(client, entry.Epoch, actor, newSessionCredential(c.View(), actor.User, entry.Sharing.Token, entry.Sharing.ExpiresAt))
	}
	if bound == nil || bound.hasLostToken(c.View(), c.broker) {
		c.Warn("a connection was not bound: the session has ended, or the secret or certificate is wrong; the client must sign in again", slog.String("client", client.String()))
		clock.Sleep(ctx, c.broker.clock, refusedBindDelay)
		return nil, galgo.CodeUnauthenticated
	}
	c.EndSession(c.Session())
	bound.conn = c
	c.broker.registry.bind(c, bound)
	c.broker.slots.SignIn(c.Address, actor)
	c.debug("client bound a connection to its session", slog.Uint64("user", uint64(actor.User)), slog.String("client", client.String()), slog.Uint64("session", entry.Epoch))
	return bound, galgo.CodeOK
}

const (
	// positionWait is how long a current node waits for an op that a client has seen. It is below the 10 s that clients wait.
	positionWait  = 5 * time.Second
	positionPause = 250 * time.Millisecond
)

// awaitPosition waits until this node, which is current, has applied an op. A backup may have shown it to the client before
// the primary has published it. If the node stays current without reaching it, the op is from before a restore or from
// another cluster, and the client would otherwise wait for ever.
func (s Sessions) awaitPosition(ctx context.Context, op uint64) (reached, current bool) {
	c, b := s.conn, s.conn.broker
	for start := b.clock.Now(); b.AppliedOp() < op; {
		if len(c.Cluster().Nodes) == 1 || b.clock.Now().Sub(start) >= positionWait {
			return false, true
		}
		if !clock.Sleep(ctx, b.clock, positionPause) || !c.Refresh(ctx) {
			return false, false
		}
	}
	return true, true
}

// IsAlive reports whether the metadata still has the session, attached and valid.
func (s Sessions) IsAlive(session *Session) bool {
	c := s.conn
	view := c.broker.backend.View()
	client, ok := view.Client(session.Client)
	return ok && client.Epoch == session.Epoch && client.User == session.Actor.User && !client.Detached && view.Holds(session.Actor, session.Epoch)
}

// Attach finds another session of the same user, on whose behalf the connection will poll and commit. That does not
// keep the session alive: it still ends by timeout or with its own connection. former is the session that was attached
// before, if any, and is reused if it is the same. position is a metadata op that the client has seen, possibly at
// another node.
func (s Sessions) Attach(ctx context.Context, own, former *Session, client galgo.ClientID, epoch, position uint64) (*Session, galgo.Code) {
	c := s.conn
	b := c.broker
	if !c.Reach(ctx, position) {
		return nil, galgo.CodeTransientNotAccepted
	}
	other := former
	if other == nil || other.Client != client || other.Epoch != epoch {
		other = &Session{Client: client, Epoch: epoch, Actor: own.Actor, fences: b.registry.fencesOf(client, epoch)}
	}
	if !s.IsAlive(other) {
		return nil, galgo.CodeStaleClient
	}
	return other, galgo.CodeOK
}

// EndDetached unbinds the session if the metadata has detached it. If ended is true the caller must notify the client;
// otherwise another goroutine has ended the session and notifies the client.
func (s Sessions) EndDetached(session *Session) (detached, ended bool) {
	c := s.conn
	if !c.broker.backend.View().IsDetached(session.Client, session.Epoch) {
		return false, false
	}
	return true, c.broker.registry.unbind(c, session)
}

// releaseGrace is the time in which a member commits what it has processed, once it knows that it has lost a partition.
const releaseGrace = 2 * time.Second

// releaseRevoked hands over the revoked partitions of a member that is about to learn of their loss. A client with a shared
// session then discards the messages that it has fetched ahead, so the commit that a handover waits for would never come.
// If the request is lost, the next one or the rebalance timeout moves them.
func (s *Session) releaseRevoked(g *metadata.ConsumerGroup, m *metadata.Member) {
	b, id := s.conn.broker, groups.ID{Stream: g.Stream, Topic: g.Topic, Group: g.ID}
	if _, pending := s.releasing.LoadOrStore(id, true); pending {
		return
	}
	c := metadata.Completion{Stream: g.Stream, Topic: g.Topic, Group: g.ID}
	for _, r := range m.Revoked[:min(len(m.Revoked), metadata.HandOversMax)] {
		c.HandOvers = append(c.HandOvers, metadata.HandOver{Client: s.Client, Partition: r.Partition, Since: r.Since})
	}
	b.clock.AfterFunc(releaseGrace, func() {
		b.backend.Metadata(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()}, func(metadata.Response) { s.releasing.Delete(id) })
	})
}
