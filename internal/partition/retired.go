package partition

import (
	"slices"

	"galgo"
)

// Limits of the retired producers. They are part of the meaning of the log. Times are in µs.
const (
	// RetiredMax bounds the retired producers that have a session or a Kafka producer id.
	RetiredMax = 1 << 16
	// retiredKept is as long as Kafka remembers a producer.
	retiredKept = 24 * 60 * 60 * 1e6
	// retiredKeptLeast is how long Kafka's producers repeat a send by default. For that time a
	// retired producer does not have to make room: see Machine.AdmitsProducer.
	retiredKeptLeast = 2 * 60 * 1e6

	retiredGuestsMax  = 1 << 14
	retiredGuestsKept = 10 * 60 * 1e6

	// retiredRing is how many sends of each are remembered. Kafka's producers have five in flight.
	retiredRing = 8
)

// retiredProducers has the last few sends of the clients that had to leave the table of producers, so that
// other clients cannot make a partition forget a send that may still be repeated. Guests have a table of
// their own: they come in far greater numbers, and repeat only for a short time.
//
// A nil *retiredProducers remembers nothing.
type retiredProducers struct {
	clients, guests producers // each in the order of retirement, which is that of lastOp
	now             uint64    // µs, of the send that is being applied
}

func newRetiredProducers() *retiredProducers {
	return &retiredProducers{clients: newProducers(RetiredMax, retiredRing), guests: newProducers(retiredGuestsMax, retiredRing)}
}

func (r *retiredProducers) tableOf(client galgo.ClientID) *producers {
	if IsGuest(client) {
		return &r.guests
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
	r.guests.forgetRetired(now, retiredGuestsKept)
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

// AdmitsProducer reports whether a numbered send of a client may be stored at a time. A new client has to wait
// while its entry would push out one that was retired only a moment ago.
func (m *Machine) AdmitsProducer(client galgo.ClientID, now uint64) bool {
	r := m.producers.retired
	if r == nil || len(r.clients.byClient) < RetiredMax || IsGuest(client) || m.producers.find(client) != nil {
		return true
	}
	return r.clients.oldest.retiredAt+retiredKeptLeast <= now
}
