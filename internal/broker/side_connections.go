package broker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/partition"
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

// barrierTimeout keeps a partition without a quorum from holding up the client's other reads.
const barrierTimeout = 2 * time.Second

// Barrier makes the later reads of this node include what a client has sent to or read from partitions on its side
// connections. ok is false if a partition has not responded in time. Any permission on the topic is enough.
func (q *Query) Barrier(stream, topic galgo.Identifier, partitions []uint32) (ok bool, _ galgo.Code) {
	e, code := FindTopic(q.view, q.by, stream, topic)
	if code != galgo.CodeOK {
		return false, code
	}
	return len(q.passBarriers(e.Topic, partitions)) == 0, galgo.CodeOK
}

// passBarriers runs a partition.ReadBarrier in each partition, and returns those in which it has not succeeded in time.
func (q *Query) passBarriers(t *metadata.Topic, partitions []uint32) (failed []uint32) {
	var pending atomic.Int64
	b, passed, done := q.conn.broker, make([]atomic.Bool, len(partitions)), clock.NewSignal()
	pending.Store(int64(len(partitions)))
	for i, id := range partitions {
		finish := func(reply partition.OffsetReply) {
			passed[i].Store(reply.Code == galgo.CodeOK)
			if pending.Add(-1) == 0 {
				done.Notify()
			}
		}
		if p, ok := q.view.Partition(t, id); ok {
			b.backend.Write(partition.WriteHeader{Group: p.Group, User: q.by.Actor.User, Born: q.by.Actor.Born}, partition.ReadBarrier{}, finish)
		} else {
			finish(partition.OffsetReply{})
		}
	}
	if pending.Load() > 0 {
		q.conn.waiter.Flush()
		b.clock.Wait(q.ctx, done, b.clock.Now().Add(barrierTimeout))
	}
	for i, id := range partitions {
		if !passed[i].Load() {
			failed = append(failed, id)
		}
	}
	return failed
}
