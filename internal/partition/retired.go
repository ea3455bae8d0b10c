package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
)

// SurplusMax bounds Machine.Surplus of all partitions of a shard together. The host keeps it.
const SurplusMax = 1 << 17

// RetiredKeptLeast is how long Kafka's producers repeat a send by default, in µs. For that time a retired client does
// not have to make room: see Machine.AdmitsProducer.
const RetiredKeptLeast = 2 * 60 * 1e6

// Limits of the retired producers. They are part of the meaning of the log. Times are in µs.
const (
	// RetiredMax bounds the retired producers that have a session or a Kafka producer id.
	RetiredMax = 1 << 16
	// retiredKept is as long as Kafka remembers a producer.
	retiredKept = 24 * 60 * 60 * 1e6
	// retiredSpared is how many of the newest of them OpForget leaves alone.
	retiredSpared = 1024

	retiredSessionlessMax  = 1 << 14
	retiredSessionlessKept = 10 * 60 * 1e6

	// retiredRing is how many sends of each are remembered. Kafka's producers have five in flight.
	retiredRing = 8
)

// retiredProducers has the last few sends of the clients that had to leave the table of producers, so that
// other clients cannot make a partition forget a send that may still be repeated. Guests have a table of
// their own: they come in far greater numbers, and repeat only for a short time.
//
// A nil *retiredProducers remembers nothing.
type retiredProducers struct {
	clients, sessionless producers // each in the order of retirement, which is that of lastOp
	now                  uint64    // µs, of the send that is being applied
}

func newRetiredProducers() *retiredProducers {
	return &retiredProducers{clients: newProducers(RetiredMax, retiredRing), sessionless: newProducers(retiredSessionlessMax, retiredRing)}
}

func (r *retiredProducers) tableOf(client galgo.ClientID) *producers {
	if ProducerOf(client).Sessionless() {
		return &r.sessionless
	}
	return &r.clients
}

// expire forgets the producers that have been retired long enough at the time of a send.
func (r *retiredProducers) expire(now uint64) {
	if r == nil {
		return
	}
	r.now = now
	r.clients.forgetRetired(now, retiredKept)
	r.sessionless.forgetRetired(now, retiredSessionlessKept)
}

func (t *producers) forgetRetired(now, kept uint64) {
	for t.oldest != nil && t.oldest.retiredAt+kept <= now {
		t.remove(t.oldest)
	}
}

// put retires a producer. Of the sends that it loses, a repetition gets the verdict TooOld.
func (r *retiredProducers) put(p *producer) {
	if r == nil {
		return
	}
	ring := slices.Concat(p.ring[p.start:], p.ring[:p.start])
	lost := max(0, len(ring)-retiredRing)
	for _, s := range ring[:lost] {
		p.floor, p.anyForgotten = max(p.floor, s.number), true
	}
	p.ring, p.start, p.retiredAt = slices.Clone(ring[lost:]), 0, r.now
	t := r.tableOf(p.client)
	if len(t.byClient) >= t.limit {
		t.remove(t.oldest)
	}
	t.add(p)
	t.link(p)
}

// take returns the entry of a client that sends again, or a new one.
func (r *retiredProducers) take(client galgo.ClientID) *producer {
	if r != nil {
		t := r.tableOf(client)
		if p := t.byClient[client]; p != nil {
			t.remove(p)
			p.retiredAt = 0
			return p
		}
	}
	return &producer{client: client}
}

// AdmitsProducer reports whether a numbered send of a client may be stored at a time. A new client has to wait while
// the table is full of clients that were retired only a moment ago. If the shard is crowded, the table counts as full
// when it has any surplus of clients.
func (m *Machine) AdmitsProducer(client galgo.ClientID, now uint64, crowded bool) bool {
	r := m.producers.retired
	if r == nil || ProducerOf(client).Sessionless() {
		return true
	}
	n := len(r.clients.byClient)
	full := n >= RetiredMax || crowded && n > retiredSpared
	return !full || r.clients.oldest.retiredAt+RetiredKeptLeast <= now || m.producers.find(client) != nil
}

// Surplus counts the retired producers that OpForget can remove.
func (m *Machine) Surplus() int {
	r := m.producers.retired
	if r == nil {
		return 0
	}
	return max(len(r.clients.byClient)-retiredSpared, 0) + len(r.sessionless.byClient)
}

// Forget is the body of OpForget. It removes the producers that were retired up to a time, but for the newest
// 1,024 clients. The primary chooses the times by how many producers its whole shard has.
//
//	off  size  field
//	  0     8  clients  µs
//	  8     8  guests   µs
type Forget struct{ Clients, Sessionless uint64 }

const forgetSize = 16

// Append appends the encoded body.
func (f Forget) Append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, f.Clients), f.Sessionless)
}

// DecodeForget reads the body of OpForget.
func DecodeForget(b []byte) (Forget, error) {
	if len(b) != forgetSize {
		return Forget{}, fmt.Errorf("partition: forget body has %d bytes, want %d", len(b), forgetSize)
	}
	return Forget{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])}, nil
}

// WouldForget reports whether OpForget would remove anything.
func (m *Machine) WouldForget(f Forget) bool {
	r := m.producers.retired
	return r != nil && (r.clients.hasRetired(f.Clients, retiredSpared) || r.sessionless.hasRetired(f.Sessionless, 0))
}

// hasRetired reports whether the oldest entry was retired by a time, and is not among the newest that are spared.
func (t *producers) hasRetired(by uint64, spared int) bool {
	return len(t.byClient) > spared && t.oldest.retiredAt <= by
}

func (m *Machine) applyForget(e *Entry) Result {
	f, r := decoded(m, e, DecodeForget), m.producers.retired
	for r != nil && r.clients.hasRetired(f.Clients, retiredSpared) {
		r.clients.remove(r.clients.oldest)
	}
	for r != nil && r.sessionless.hasRetired(f.Sessionless, 0) {
		r.sessionless.remove(r.sessionless.oldest)
	}
	return Result{}
}
