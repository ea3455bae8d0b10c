package httpapi

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"galgo"
	"galgo/internal/batch"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// Part is the messages of a request that go to one partition.
type Part struct {
	Partitioning galgo.Partitioning
	// Build returns a batch that passes ValidateProduced, in memory of its own. It is called again for each repeat, since the
	// node keeps and changes what it is given.
	Build func() (batch.Batch, error)
}

// Stored says where a part is.
type Stored struct {
	broker.Place
	Base uint64 // offset of its first message
}

// sending is what an attempt knows of a send. A repeat goes to the same partitions under the same numbers.
type sending struct {
	partitions uint32 // of the topic, at the first try
	parts      []sentPart
	client     galgo.ClientID
	number     uint64  // of the first part
	sender     *sender // nil with a key
}

type sentPart struct {
	Stored
	done bool
	open bool // a try may have stored it
}

func (s *sending) storedAny() bool {
	return slices.ContainsFunc(s.parts, func(p sentPart) bool { return p.done })
}

// sender numbers sends without a key, one request at a time, as a connection of the binary protocol does. A client id for each
// send would push those with a key out of what partitions remember.
type sender struct {
	client galgo.ClientID
	used   uint64
}

// senders are those that no attempt has. There are as many as requests were sending at a time.
type senders struct {
	mu   sync.Mutex
	free []*sender
}

func (p *senders) get() *sender {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.free) - 1; last >= 0 {
		s := p.free[last]
		p.free = p.free[:last]
		return s
	}
	s := new(sender)
	rand.Read(s.client[:]) // never fails: the runtime ends the process instead
	return s
}

func (p *senders) put(s *sender) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, s)
}

// Send stores messages once, however often the request comes. split is told how many partitions the topic has, and must return
// the same parts for the same request and count, at least one. All parts are built before any is sent, and then sent at the same time.
func (r *Request) Send(stream, topic galgo.Identifier, split func(partitions uint32) []Part) ([]Stored, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	var parts []Part
	if a.send.parts != nil {
		parts = split(a.send.partitions)
	} else if code := r.Try(func() (code galgo.Code) {
		parts, code = r.placeParts(stream, topic, split)
		return code
	}); code != galgo.CodeOK {
		return nil, r.Refusal(code)
	}
	code := r.persist(func() (code galgo.Code) {
		code, err = r.sendParts(parts)
		return code
	})
	if err != nil {
		return nil, err
	}
	var stored []Stored
	for _, p := range a.send.parts {
		if p.done {
			stored = append(stored, p.Stored)
		}
	}
	if code == galgo.CodeOK {
		return stored, nil
	}
	return nil, r.sendRefusal(code, stored)
}

// sendRefusal says what was stored in spite of the refusal.
func (r *Request) sendRefusal(code galgo.Code, stored []Stored) *Error {
	e := r.refusal(code, "")
	if code == partition.KeyReused {
		e = keyReused()
	}
	if !code.Retriable() && slices.ContainsFunc(r.attempt.send.parts, func(p sentPart) bool { return p.open }) {
		e = r.stillOpen(e)
	}
	if len(stored) > 0 {
		e.Reason += "; stored are the messages for the partitions"
		for _, s := range stored {
			e.Reason += fmt.Sprint(" ", s.Partition)
		}
	}
	return e
}

// placeParts checks the right, and chooses the partitions and the numbers of a new send.
func (r *Request) placeParts(stream, topic galgo.Identifier, split func(uint32) []Part) ([]Part, galgo.Code) {
	to, code := r.Conn.Destination(r.Session, stream, topic, galgo.Balanced())
	if code != galgo.CodeOK {
		return nil, code
	}
	a, parts := r.attempt, split(to.Partitions())
	s := sending{partitions: to.Partitions(), parts: make([]sentPart, len(parts)), number: 1}
	for i, p := range parts {
		if a.keyed && p.Partitioning.Kind == galgo.PartitioningBalanced {
			p.Partitioning = galgo.ByKey(a.name[:]) // so that every node chooses the partition that knows the key
		}
		if s.parts[i].Place, code = to.Choose(p.Partitioning); code != galgo.CodeOK {
			return nil, code
		}
	}
	if a.keyed {
		// A partition compares no bytes. So the id covers all that decides about them, or a node that has not seen the key would
		// acknowledge other messages without storing them.
		s.client = broker.Guest(&r.Who, fmt.Sprintf("%x %x %d", a.name, a.sum, s.partitions)).Client
		if len(parts) <= partition.KeyedPartsMax && r.Conn.Level() >= schema.Level3 {
			s.number = partition.KeyedNumber(binary.LittleEndian.Uint64(a.name[:]))
		}
	} else {
		s.sender = r.Server.senders.get()
		s.client, s.number = s.sender.client, s.sender.used+1
		s.sender.used += uint64(len(parts))
	}
	a.send = s
	return parts, galgo.CodeOK
}

// sendParts tries once to store the parts that are not known to be stored. An error is that of a part that cannot be built.
func (r *Request) sendParts(parts []Part) (galgo.Code, error) {
	s := &r.attempt.send
	batches := make([]batch.Batch, len(parts))
	for i := range parts {
		if s.parts[i].done {
			continue
		}
		var err error
		if batches[i], err = parts[i].Build(); err != nil {
			return galgo.CodeInvalidCommand, err
		}
		if limit := r.Server.Config.MessageBus.MaxMessageSize; wire.HeaderSize+wire.PollPrefixSize+len(batches[i]) > int(limit) {
			// Clients of the binary protocol could not poll it.
			return galgo.CodeInvalidCommand, Coded(galgo.CodeTooBigMessagePayload, "the batch is longer than message_bus.max_message_size, %v", limit).Advise("send less at a time")
		}
	}
	if !r.stillSignedIn() {
		return galgo.CodeUnauthenticated, nil
	}
	replies, ok := r.handOver(batches)
	if !ok {
		replies = slices.Repeat([]partition.SendReply{{Code: galgo.CodeTransientNotCommitted}}, len(parts))
	}
	return s.note(replies), nil
}

// note records the replies to a try, and returns the worst code.
func (s *sending) note(replies []partition.SendReply) (worst galgo.Code) {
	for i, reply := range replies {
		p := &s.parts[i]
		switch {
		case p.done:
		case reply.Code == galgo.CodeOK:
			p.Base, p.done, p.open = reply.Base, true, false
		case reply.Code == galgo.CodeTransientNotCommitted, reply.Code == galgo.CodeRequestAlreadyApplied:
			p.open = true
		case reply.Code == galgo.CodePartitionNotFound:
			p.open = false // whatever it had is gone
		}
		if !p.done && worst != galgo.CodeTransientNotCommitted {
			worst = reply.Code
		}
	}
	return worst
}

// handOver gives the node the batches that are not nil, and waits for all replies.
func (r *Request) handOver(batches []batch.Batch) ([]partition.SendReply, bool) {
	s, conn, charge := &r.attempt.send, r.Conn, r.body.charge
	session := &broker.Session{Client: s.client, Actor: r.Who.Actor}
	replies, ok := broker.Ask(r.Context(), conn, func(done func([]partition.SendReply)) {
		replies := make([]partition.SendReply, len(batches))
		var answered atomic.Int64
		for i, records := range batches {
			reply := func(reply partition.SendReply) {
				if replies[i] = reply; answered.Add(1) == int64(len(replies)) {
					done(replies)
				}
			}
			if records == nil {
				reply(partition.SendReply{})
				continue
			}
			if code := conn.Recheck(session, s.parts[i].Place); code != galgo.CodeOK {
				reply(partition.SendReply{Code: code})
				continue
			}
			conn.Send(session, s.parts[i].Place, broker.Batch{Records: records, Number: s.number + uint64(i), Once: true}, reply)
		}
	}, func([]partition.SendReply) { conn.Release(charge) })
	if !ok {
		r.body.charge = 0 // the node still has the messages
	}
	return replies, ok
}
