package broker

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"io"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Some clients have no session: a request over HTTP comes, is answered, and that was all. They act as guests.

// Visit makes a Conn for one request of a guest. Lists of clients do not show it, and it needs no Disconnect.
func (b *Broker) Visit(transport Transport, address string) *Conn {
	c := b.newConn(0, transport, address, noLink{})
	c.Begin()
	return c
}

// noLink is the link of a visit, which queues no answers and has no session that could end.
type noLink struct{}

func (noLink) Flush()                         {}
func (noLink) Writing() bool                  { return false }
func (noLink) SessionEnded(schema.SessionEnd) {}
func (noLink) Close()                         {}

// Guest is a session for one request. The log does not know it, and need not: it can read, poll, send and write
// offsets. With a key, all guests of a user with the same key have the same client id, so that a numbered send that
// comes again is stored once.
func Guest(who *Identity, key string) *Session {
	return &Session{Client: guestID(who.Actor, key), Actor: who.Actor, tenures: new(Tenures)}
}

// guestID begins with a mark. Nobody signs in under such an id: who knows the key of a guest could use up the numbers of its
// requests.
func guestID(actor metadata.Actor, key string) galgo.ClientID {
	if key == "" {
		return randomSessionlessID(rand.Reader)
	}
	b := binary.LittleEndian.AppendUint32(nil, actor.User)
	b = binary.LittleEndian.AppendUint64(b, actor.Born)
	sum := sha256.Sum256(append(b, key...))
	return partition.NewProducer(partition.SessionlessProducer, sum[:]).ID
}

func randomSessionlessID(random io.Reader) galgo.ClientID {
	unique := make([]byte, partition.SessionlessProducer.UniqueSize())
	io.ReadFull(random, unique) // never fails: the runtime ends the process instead
	return partition.NewProducer(partition.SessionlessProducer, unique).ID
}

// sessionlessID is guestID with the configured source of randomness.
func (b *Broker) sessionlessID(actor metadata.Actor, key string) galgo.ClientID {
	if key == "" {
		return randomSessionlessID(b.options.Random)
	}
	return guestID(actor, key)
}

// Recheck is what Destination checks, for a send that comes again and has to go to the same partition.
func (c *Conn) Recheck(s *Session, to Place) galgo.Code {
	if !c.broker.backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	view := c.broker.backend.View()
	switch _, exists := view.PartitionOf(to.group); {
	case !exists:
		return galgo.CodePartitionNotFound
	case !view.Allows(s.Actor, metadata.RuleSend, to.Stream, to.Topic):
		return galgo.CodeUnauthorized
	}
	return galgo.CodeOK
}

// onceTries bounds how often a change starts over because the same one was asked for at the same time.
const onceTries = 5

// Once runs a change for a guest: run is given a session that the log knows, and calls Change or one of its kind.
// With a key, a change that comes again gets the answer of the first one, for as long as the client table remembers
// the guest; another change with the same key gets metadata.OutcomeDrop. sum tells one from the other; of a change with
// a secret only what it is about is compared.
func (c *Conn) Once(ctx context.Context, who *Identity, key string, sum [16]byte, run func(*Session, Repeat) metadata.Response) metadata.Response {
	client := c.broker.sessionlessID(who.Actor, key)
	end := schema.OperationLogout
	if key != "" {
		end = schema.OperationDetach // which the table remembers
	}
	var a metadata.Response
	for range onceTries {
		in, no := c.openSession(ctx, client, who, end)
		switch {
		case no.End != 0:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: no.End}
		case no.Refused():
			return metadata.Response{Outcome: metadata.OutcomeResult, Code: no.Code}
		}
		a = run(in.Session, Repeat{Number: 1, Sum: sum, Entry: in.Born, guest: true})
		if a.Outcome != metadata.OutcomeEvict || a.Reason != schema.EndReplaced {
			c.broker.detacher.add(detachRequest{client, in.Session.Epoch, who.Actor.User, end})
			return a
		}
	}
	return metadata.Response{Outcome: metadata.OutcomeResult, Operation: a.Operation, Code: galgo.CodeTransientNotAccepted}
}

// Forget frees the place that Once took in the client table, when the change will not come again.
func (c *Conn) Forget(s *Session) {
	c.broker.detacher.add(detachRequest{s.Client, s.Epoch, s.Actor.User, schema.OperationLogout})
}

// sumAbout tells changes with a secret from each other, by what is no secret in them.
func sumAbout(op schema.Operation, about []byte) (sum [16]byte) {
	all := sha256.Sum256(append([]byte{byte(op)}, about...))
	copy(sum[:], all[:])
	return sum
}
