package broker

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"

	"galgo"
	"galgo/internal/broker/access"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// HTTP and Kafka clients are sessionless: the metadata has no session for them. They can read, poll, produce and write
// offsets. To change the metadata they open a temporary session.

// NewRequestConn returns a Conn for one sessionless request. Lists of clients do not show it, and it needs no Disconnect.
func (b *Broker) NewRequestConn(transport Transport, address string) *Conn {
	c := b.newConn(0, transport, address, access.HostOf(address), noLink{})
	c.Begin()
	return c
}

// Fork returns a Conn for one request of a connection that serves several at a time, each with its own timeout. Traces
// show the protocol in place of the transport.
func (c *Conn) Fork(protocol string) *Conn {
	r := c.broker.newConn(c.ID, c.Transport, c.Address, c.fetcher.Host, noLink{})
	r.Begin()
	r.Protocol, r.Certificate, r.CertifiedUntil = protocol, c.Certificate, c.CertifiedUntil
	return r
}

// noLink is the link of a single request, which buffers no responses and has no session that could end.
type noLink struct{}

func (noLink) Flush()                         {}
func (noLink) Writing() bool                  { return false }
func (noLink) SessionEnded(schema.SessionEnd) {}
func (noLink) Close()                         {}

// Sessionless returns a Session that the metadata does not know. Its client id is random, unless there is a key: all
// requests of a user with the same key share an id, so a retried idempotent batch is stored once.
func (c *Conn) Sessionless(who *authn.Identity, key string) *Session {
	return &Session{Client: c.broker.sessionlessID(who.Actor, key), Actor: who.Actor, fences: new(groups.Fences)}
}

// BindSessionless is Sessionless for all further requests of the connection, whose user then shows in lists of clients.
// name is what the client calls itself.
func (c *Conn) BindSessionless(who *authn.Identity, name string) *Session {
	s := c.Sessionless(who, "")
	c.name.Store(clientName(name))
	c.sessionless.Store(s)
	c.NoteRequest()
	c.debug("client logged in", slog.Uint64("user", uint64(s.Actor.User)), slog.String("name", fmt.Sprintf("%.100s", name)))
	return s
}

func (b *Broker) sessionlessID(actor schema.Actor, key string) galgo.ClientID {
	if key != "" {
		return authn.KeyedClientID(actor, key)
	}
	unique := make([]byte, partition.SessionlessProducer.UniqueSize())
	io.ReadFull(b.options.Random, unique) // Options.Random does not fail.
	return partition.NewProducer(partition.SessionlessProducer, unique).ID
}

// changeOnceTries bounds how often a change starts over because a concurrent request with the same key replaced its session.
const changeOnceTries = 5

// ChangeOnce runs a change for a sessionless client: run gets a temporary session, and calls Change or one of its variants.
//
// With a key, a retry gets the response of the first attempt for as long as the client table remembers it, and a different
// change with the same key gets metadata.OutcomeDrop. sum identifies the change; if the change carries a secret, only the
// name of its object is compared.
func (c *Conn) ChangeOnce(ctx context.Context, who *authn.Identity, key string, sum [16]byte, run func(*Session, RequestID) metadata.Response) metadata.Response {
	client := c.broker.sessionlessID(who.Actor, key)
	end := schema.OperationLogout
	if key != "" {
		end = schema.OperationDetach // Unlike a logout, this keeps the entry in the client table.
	}
	var a metadata.Response
	for range changeOnceTries {
		in, refusal := c.openSession(ctx, client, who, metadata.SecretHash{}, end)
		switch {
		case refusal.End != 0:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: refusal.End}
		case refusal.Refused():
			return metadata.Response{Outcome: metadata.OutcomeResult, Code: refusal.Code}
		}
		a = run(in.Session, RequestID{Number: 1, Sum: sum, Entry: in.Born, sessionless: true})
		if a.Outcome != metadata.OutcomeEvict || a.Reason != schema.EndReplaced {
			c.endTemporary(ctx, in.Session.end(end))
			return a
		}
	}
	return metadata.Response{Outcome: metadata.OutcomeResult, Operation: a.Operation, Code: galgo.CodeTransientNotAccepted}
}

// endTemporary leaves the end of a session to the detacher, unless that is behind. Then the request waits for it, because
// otherwise such sessions could fill the client table, and evict those of connected clients.
func (c *Conn) endTemporary(ctx context.Context, end detachRequest) {
	if c.broker.detacher.isBehind() {
		reply, ok := c.propose(ctx, end.request(), nil)
		if ok && !isRetriable(reply) {
			return
		}
	}
	c.broker.detacher.add(end)
}

// Forget frees the entry that ChangeOnce has made in the client table, once the change cannot be retried any more.
func (c *Conn) Forget(s *Session) { c.broker.detacher.add(s.end(schema.OperationLogout)) }

// mark implements authn.Marker. It waits until the entry is detached, because only such entries are evicted in the order of their ops.
func (c *Conn) mark(ctx context.Context, who *authn.Identity, id galgo.ClientID) galgo.Code {
	in, refusal := c.openSession(ctx, id, who, metadata.SecretHash{}, schema.OperationDetach)
	if refusal.Refused() {
		return refusal.Code // A final refusal has no code: the login has ended anyway.
	}
	end := in.Session.end(schema.OperationDetach)
	request := end.request()
	request.Revokes = true // The mark may be a logout.
	if reply, ok := c.propose(ctx, request, nil); !ok || isRetriable(reply) {
		c.broker.detacher.add(end)
		return galgo.CodeTransientNotCommitted
	}
	return galgo.CodeOK
}

// publicSum identifies a change with a secret by the part that is not secret.
func publicSum(op schema.Operation, about []byte) (sum [16]byte) {
	all := sha256.Sum256(append([]byte{byte(op)}, about...))
	copy(sum[:], all[:])
	return sum
}
