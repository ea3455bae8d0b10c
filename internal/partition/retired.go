package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
)

// SurplusMax bounds the sum of Machine.Surplus over the partitions of a shard. The shard enforces
// it.
const SurplusMax = 1 << 17

// RetiredKeptLeast is how long Kafka's producers retry a batch by default, in µs. Within that
// time, a retired producer is not evicted to make room for a new producer; see
// Machine.AdmitsProducer.
const RetiredKeptLeast = 2 * 60 * 1e6

// Limits of the retired producers. They affect the replicated state, so they must never change.
// Times are in µs.
const (
	// RetiredMax bounds the retired producers that are not sessionless.
	RetiredMax = 1 << 16
	// retiredKept is how long those retired producers are kept. Kafka keeps producer ids for the
	// same time.
	retiredKept = 24 * 60 * 60 * 1e6
	// retiredSpared is the number of newest entries that OpForget never removes.
	retiredSpared = 1024

	retiredSessionlessMax  = 1 << 14
	retiredSessionlessKept = 10 * 60 * 1e6

	// retiredRing is the number of batches kept for each retired producer. Kafka's producers have
	// up to five in flight.
	retiredRing = 8
)

// retiredProducers keeps the last few batches of the producers that were evicted from the
// deduplication table. Without it, a burst of other clients could make the partition forget a batch
// that is still being retried, and store it twice. Sessionless producers have their own table,
// because there are far more of them and they retry only for a short time. Shared sessions have a third, which only
// OpForgetSessions shrinks.
//
// A nil *retiredProducers keeps nothing.
type retiredProducers struct {
	clients, sessionless, sessions producers // each in the order of retirement, which is also the order of lastOp
	now                            uint64    // timestamp of the batch that is being applied, in µs
}

func newRetiredProducers() *retiredProducers {
	return &retiredProducers{
		clients: newProducers(RetiredMax, retiredRing), sessionless: newProducers(retiredSessionlessMax, retiredRing),
		sessions: newProducers(RetiredMax, retiredRing),
	}
}

func (r *retiredProducers) tableOf(client galgo.ClientID) *producers {
	switch ProducerOf(client).Kind {
	case SessionlessProducer:
		return &r.sessionless
	case SharedProducer:
		return &r.sessions
	}
	return &r.clients
}

// expire removes the producers whose retention has passed at now, the timestamp of a batch.
func (r *retiredProducers) expire(now uint64) {
	if r == nil {
		return
	}
	r.now = now
	r.clients.forgetRetired(now, retiredKept)
	r.sessionless.forgetRetired(now, retiredSessionlessKept)
}

func (t *producers) forgetRetired(now, kept uint64) {
	for t.entries.len() > 0 && t.entries.oldest().retiredAt+kept <= now {
		t.removeOldest()
	}
}

func (t *producers) removeOldest() { t.remove(t.entries.oldest()) }

// put retires a copy of a producer, and keeps only its newest batches. A retry of an older batch gets the
// verdict TooOld.
func (r *retiredProducers) put(live *producerEntry) {
	if r == nil {
		return
	}
	p := *live
	ring := p.ring.appendTo(make([]sent, 0, p.ring.len()))
	lost := max(0, len(ring)-retiredRing)
	for _, s := range ring[:lost] {
		p.floor, p.anyForgotten = max(p.floor, s.number), true
	}
	p.ring, p.retiredAt = sentRing{own: slices.Clone(ring[lost:])}, r.now
	t := r.tableOf(p.client)
	if t.entries.len() >= t.limit {
		t.removeOldest()
	}
	t.add(&p)
}

// take removes and returns the entry of a retired client that sends again. For an unknown client it
// returns a new entry.
func (r *retiredProducers) take(client galgo.ClientID) producerEntry {
	if r != nil {
		t := r.tableOf(client)
		if p := t.entries.get(client); p != nil {
			taken := *p
			t.remove(p)
			taken.retiredAt = 0
			return taken
		}
	}
	return producerEntry{client: client}
}

// AdmitsProducer reports whether an idempotent batch of a client may be stored at time now. A new
// client must wait while the table of retired producers is full and its oldest entry is younger
// than RetiredKeptLeast. crowded means that the shard has reached SurplusMax; the table then counts
// as full above retiredSpared entries. A new shared session waits until others have ended.
func (m *Machine) AdmitsProducer(client galgo.ClientID, now uint64, crowded bool) bool {
	r := m.producers.retired
	if r == nil || r.clients.entries.len()+r.sessions.entries.len() <= retiredSpared || ProducerOf(client).Sessionless() {
		return true
	}
	if ProducerOf(client).Shared() {
		// The margin is for the sessions in the main table and in flight, which are retired without being admitted again.
		n := r.sessions.entries.len()
		return n < RetiredMax-2*ProducersMax && (!crowded || n <= retiredSpared) || m.producers.find(client) != nil
	}
	n := r.clients.entries.len()
	full := n >= RetiredMax || crowded && n > retiredSpared
	return !full || r.clients.entries.oldest().retiredAt+RetiredKeptLeast <= now || m.producers.find(client) != nil
}

// Surplus counts the retired producers that OpForget and OpForgetSessions can remove.
func (m *Machine) Surplus() int {
	r := m.producers.retired
	if r == nil {
		return 0
	}
	return max(r.clients.entries.len()-retiredSpared, 0) + r.sessionless.entries.len() + r.sessions.entries.len()
}

// Forget is the body of OpForget. It removes the producers that were retired up to a time, except
// for the newest 1,024 that are not sessionless. The primary chooses the times from the number of
// retired producers in its whole shard.
//
//	off  size  field
//	  0     8  clients      µs
//	  8     8  sessionless  µs
type Forget struct{ Clients, Sessionless uint64 }

const forgetSize = 16

// Append encodes the operation as the body of a log entry, and appends it to b.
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

// hasRetired reports whether the table has more than spared entries, and the oldest was retired at
// or before the time by.
func (t *producers) hasRetired(by uint64, spared int) bool {
	return t.entries.len() > spared && t.entries.oldest().retiredAt <= by
}

func (m *Machine) applyForget(e *Entry) Result {
	f, r := decoded(m, e, DecodeForget), m.producers.retired
	for r != nil && r.clients.hasRetired(f.Clients, retiredSpared) {
		r.clients.removeOldest()
	}
	for r != nil && r.sessionless.hasRetired(f.Sessionless, 0) {
		r.sessionless.removeOldest()
	}
	return Result{}
}
