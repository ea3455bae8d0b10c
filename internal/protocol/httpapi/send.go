package httpapi

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/validation"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
)

// Part is the messages of a request that go to one partition.
type Part struct {
	Partitioning galgo.Partitioning
	// Incarnation, unless it is 0, is the one that the partition must have.
	Incarnation uint64
	// Build returns a newly allocated batch that passes ValidateProduced. It is called again for
	// each retry, because the node keeps and modifies the batch.
	Build func() (batch.Batch, error)
	// Position, which may be nil, maps the index of a message in the batch to that in the request.
	Position func(int) int
}

// Stored says where a part was stored.
type Stored struct {
	broker.PartitionRef
	Base uint64 // offset of its first message
}

// sending is the state of an attempt that sends messages. A retry goes to the same partitions under
// the same request numbers.
type sending struct {
	partitioner broker.Partitioner // of the topic, at the first try
	keys        *fetch.KeyCheck    // likewise; nil unless the route has asked
	encoding    Encoding           // likewise
	keysFailed  bool               // the check of this try has to be repeated
	parts       []sentPart
	client      galgo.ClientID
	number      uint64  // of the first part
	sender      *sender // nil if the request has an Idempotency-Key
}

type sentPart struct {
	Stored
	key            []byte // to add to its messages; may be nil
	done           bool
	outcomeUnknown bool                 // a try may have stored it
	mismatch       *validation.Mismatch // of the last try
}

func (s *sending) storedAny() bool {
	return slices.ContainsFunc(s.parts, func(p sentPart) bool { return p.done })
}

// sender is a reusable producer identity for produce requests without an Idempotency-Key. It numbers their batches, one
// request at a time, as a connection of the binary protocol does. A new client id per request would evict the requests
// that have a key from the partitions' producer tables.
type sender struct {
	client galgo.ClientID
	used   uint64
}

// senders is the pool of unused senders. It grows to the peak number of concurrent produce requests.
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

// Send stores messages once, however often the request is retried. split must return at least one part,
// and the same parts for the same request and partitioner. All
// parts are built before any is sent, and then sent concurrently.
func (r *Request) Send(stream, topic galgo.Identifier, split func(broker.Partitioner) []Part) (_ []Stored, err error) {
	if r.attempt == nil {
		if _, err = r.beginAttempt(); err != nil {
			return nil, err
		}
	}
	a := r.attempt
	var parts []Part
	if a.send.parts != nil {
		parts = split(a.send.partitioner)
	} else if code := r.Try(func() (code galgo.Code) {
		parts, code = r.assignParts(&a.send, stream, topic, split)
		return code
	}); code.Retriable() && a.send.keysFailed {
		return nil, r.refusal(code, "").Advise("not all partitions could be searched for the keys of the tombstones; try again, or give each its partition")
	} else if code != galgo.CodeOK {
		return nil, r.Refusal(code)
	}
	code := r.retryWrite(func() (code galgo.Code) {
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
	return nil, r.sendRefusal(code, parts, stored)
}

// FindSuspects is broker.FindSuspects for the split function of Send. A retry gets the result of the first try that has sent.
func FindSuspects(r *Request, stream, topic galgo.Identifier, to broker.Partitioner, wanted map[string]bool) fetch.KeyCheck {
	s := &r.attempt.send
	if s.parts == nil || s.keys == nil {
		check, code := r.Conn.QueryNode(r.Context(), r.Session).FindSuspects(stream, topic, fetch.KeySearch{Wanted: wanted})
		// The check may have seen newer metadata. Then the next try does too, and reports a topic that is gone.
		s.keys, s.keysFailed = &check, code != galgo.CodeOK || check.Partitions != to.Partitions || check.KeyHash != to.KeyHash
	}
	return *s.keys
}

// nothingDone ends the reasons of some refusals. That of a send which is partly stored must lose it.
const nothingDone = "; nothing was done"

// sendRefusal returns the error of a produce request, which lists the partitions that stored their part nevertheless.
func (r *Request) sendRefusal(code galgo.Code, parts []Part, stored []Stored) *Error {
	e := r.refusal(code, "")
	if code == galgo.CodeSchemaMismatch || code == galgo.CodeKeyMisplaced {
		e = r.refusal(code, r.attempt.send.explainMismatch(parts)).Advise("correct the message, and send the request again")
	}
	if code == partition.KeyReused {
		e = keyReused()
	}
	if !code.Retriable() && slices.ContainsFunc(r.attempt.send.parts, func(p sentPart) bool { return p.outcomeUnknown }) {
		e = r.outcomeUnknown(e)
	}
	if len(stored) > 0 {
		e.Reason = strings.TrimSuffix(e.Reason, nothingDone) + "; the messages were stored for the partitions"
		for _, s := range stored {
			e.Reason += fmt.Sprint(" ", s.Partition)
		}
	}
	return e
}

// explainMismatch names the message that its topic has refused.
func (s *sending) explainMismatch(parts []Part) string {
	for i, p := range s.parts {
		switch m := p.mismatch; {
		case m == nil:
		case parts[i].Position != nil:
			return fmt.Sprintf("message %d of the request, counted from 1: %s", parts[i].Position(m.Record)+1, m.Reason)
		default:
			return fmt.Sprintf("message %d for partition %d, counted from 1: %s", m.Record+1, p.Partition, m.Reason)
		}
	}
	return ""
}

// assignParts checks the permission, and chooses the partitions and request numbers for a new produce request.
func (r *Request) assignParts(into *sending, stream, topic galgo.Identifier, split func(broker.Partitioner) []Part) ([]Part, galgo.Code) {
	to, code := r.Conn.Destination(r.Session, stream, topic, galgo.Balanced())
	if code != galgo.CodeOK {
		return nil, code
	}
	if r.HashesKeys {
		to.FollowKeys(r.Context(), r.Conn)
	}
	a, parts := r.attempt, split(to.Partitioner())
	if into.keysFailed {
		return nil, galgo.CodeTransientNotAccepted
	}
	s := sending{partitioner: to.Partitioner(), keys: into.keys, encoding: into.encoding, parts: make([]sentPart, len(parts)), number: 1}
	for i, p := range parts {
		key, unplaced := to.TakeKey(r.Context(), r.Conn, p.Partitioning)
		if unplaced != nil {
			return nil, galgo.CodeKeyMisplaced
		}
		s.parts[i].key = key
		if a.keyed && p.Partitioning.Kind == galgo.PartitioningBalanced {
			p.Partitioning = galgo.ByKey(a.name[:]) // so that every node chooses the partition that has seen the key
		}
		s.parts[i].PartitionRef, code = to.Choose(p.Partitioning)
		if code != galgo.CodeOK {
			return nil, code
		}
		if p.Incarnation != 0 && p.Incarnation != s.parts[i].Incarnation() {
			return nil, galgo.CodeHistoryUnavailable
		}
	}
	if a.keyed {
		// A partition detects duplicates by client id and number, not by content. So the id covers
		// everything that determines the content. Otherwise a node that has not seen the key would
		// acknowledge different messages without storing them.
		name := fmt.Sprintf("%x %x %d", a.name, a.sum, s.partitioner.Partitions)
		if hash := s.partitioner.KeyHash; hash != galgo.KeyHashIggy { // Partitions have stored ids that were made without a hash.
			name += " " + hash.String()
		}
		s.client = r.Conn.Sessionless(&r.Who, name).Client
		if len(parts) <= partition.KeyedPartsMax {
			s.number = partition.KeyedNumber(binary.LittleEndian.Uint64(a.name[:]))
		}
	} else {
		s.sender = r.Server.senders.get()
		s.client, s.number = s.sender.client, s.sender.used+1
		s.sender.used += uint64(len(parts))
	}
	*into = s
	return parts, galgo.CodeOK
}

// sendParts makes one try to store the parts that are not yet known to be stored. It returns an
// error if a part cannot be built.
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
		if key := s.parts[i].key; key != nil {
			var code galgo.Code
			batches[i], code = r.Conn.AddKey(batches[i], key, &r.body.charge)
			if code != galgo.CodeOK {
				return code, nil
			}
		}
		large := r.Conn.CheckBatchSize(len(batches[i]))
		if large != nil {
			return galgo.CodeInvalidCommand, Coded(large.Code, "the batch is longer than %d bytes", r.Server.Broker.BatchMax()).Advise(r.Server.Config.BatchLimit().Advice())
		}
	}
	if !r.stillSignedIn() {
		return galgo.CodeUnauthenticated, nil
	}
	replies := r.submit(s, batches, broker.Verdict{})
	return s.note(replies), nil
}

// note stores the replies to one try, and returns the worst code.
func (s *sending) note(replies []partition.SendReply) (worst galgo.Code) {
	for i, reply := range replies {
		p := &s.parts[i]
		switch {
		case p.done:
		case reply.Code == galgo.CodeOK:
			p.Base, p.done, p.outcomeUnknown = reply.Base, true, false
		case reply.Code == galgo.CodeTransientNotCommitted, reply.Code == galgo.CodeRequestAlreadyApplied:
			p.outcomeUnknown = true
		case reply.Code == galgo.CodePartitionNotFound:
			p.outcomeUnknown = false // anything that the partition stored was deleted with it
		}
		if !p.done && worst != galgo.CodeTransientNotCommitted {
			worst = reply.Code
		}
	}
	return worst
}

// submit sends the non-nil batches whose partitions the user may still send to, and waits for all replies.
func (r *Request) submit(s *sending, records []batch.Batch, verdict broker.Verdict) []partition.SendReply {
	session := &broker.Session{Client: s.client, Actor: r.Who.Actor}
	batches, refusals := make([]broker.Batch, len(records)), make([]galgo.Code, len(records))
	for i, p := range s.parts {
		if records[i] == nil {
			continue
		}
		refusals[i] = r.Conn.Recheck(session, p.PartitionRef)
		if refusals[i] == galgo.CodeOK {
			batches[i] = broker.Batch{To: p.PartitionRef, Records: records[i], Number: s.number + uint64(i), Idempotent: true, Verdict: verdict}
		}
	}
	replies := r.Conn.Produce(r.Context(), session, &r.body.charge, batches...)
	r.whyFull = ""
	for i := range replies {
		if replies[i].Code == galgo.CodeTransientNotAccepted && r.whyFull == "" {
			r.whyFull = r.Conn.WhyFull(batches[i].To.Group())
		}
		replies[i].Code = cmp.Or(replies[i].Code, refusals[i])
		s.parts[i].mismatch = batches[i].Verdict.Mismatch
	}
	return replies
}
