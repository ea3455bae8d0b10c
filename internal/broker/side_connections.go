package broker

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/sys/clock"
)

// A client that routes has a side connection to each node whose partitions it uses. Such a connection checks the
// credentials again, but writes nothing to the metadata: it borrows the client id of the session on the client's main
// connection, so that a partition recognises a send that is retried on either. Its end does not end that session.

// IsSide reports whether the session is that of a side connection.
func (s *Session) IsSide() bool { return s.side }

// OpenSide makes the connection a side connection of a session of the same user. The code is CodeUnauthenticated for wrong
// credentials, and CodeStaleClient if there is no such session.
func (s Sessions) OpenSide(ctx context.Context, by authn.Credentials, client galgo.ClientID, epoch uint64, software, version string) (*Session, galgo.Code) {
	c := s.conn
	if !c.Reach(ctx, epoch) { // This comes first, so that no password counts that was changed before the session began.
		clock.Sleep(ctx, c.broker.clock, refusedBindDelay)
		return nil, galgo.CodeTransientNotAccepted
	}
	who, no := c.Auth().Authenticate(ctx, by)
	if no.Code != galgo.CodeOK {
		return nil, no.Code
	}
	view := c.View()
	credential := credentialOf(view, &who)
	if no.Refused() || credential.token == nil && credential.tokenOp != 0 {
		return nil, galgo.CodeUnauthenticated
	}
	side := &Session{Client: client, Epoch: epoch, Actor: who.Actor, conn: c, fences: new(groups.Fences), credential: credential, side: true}
	if entry, ok := view.Client(client); !ok || entry.IsShared() || who.Actor.Born >= entry.Born || !s.IsAlive(side) {
		return nil, galgo.CodeStaleClient
	}
	c.bound.Store(side) // The main connection stays the owner of the client id, even on this node.
	c.ClaimSlot(&who)
	c.name.Store(clientName(software, version))
	c.debug("client opened a side connection", slog.Uint64("user", uint64(who.Actor.User)), slog.String("client", client.String()))
	return side, galgo.CodeOK
}

// HasBetterRoute reports whether a client that routes should take a partition to another node. While every node has every
// partition, that would save too little.
func (b *Broker) HasBetterRoute(group uint64) bool {
	if !b.backend.View().IsSpread() {
		return false
	}
	_, elsewhere := b.PrimaryElsewhere(group)
	return elsewhere
}
