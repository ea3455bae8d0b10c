package partition

import (
	"fmt"
	"slices"

	"galgo"
)

// producerEntry holds the recent idempotent batches of one client, in the order in which they were stored.
type producerEntry struct {
	client galgo.ClientID
	lastOp uint64 // last op that stored a batch of this client
	// floor is the highest number that has been dropped from the ring; it is valid if anyForgotten
	// is set. For a number at or below floor that is not in the ring, it is unknown whether the
	// batch was stored.
	floor     uint64
	ring      sentRing
	highest   uint64 // No number in the ring is higher, so most batches need no search of it.
	retiredAt uint64 // µs; see retiredProducers

	entryLinks
	anyForgotten bool // Here it takes no word of its own.
}

// producers is the deduplication table: it recognises retries of recent idempotent batches. Its
// entries form a list in the order of their last batches. When the table is full, the oldest
// entry is evicted, which is the same entry on every replica. After OpRaise, an evicted entry
// moves to the retired producers.
//
// Sessionless producers may fill at most a quarter of the table. Each of their requests is a new
// producer, so they would otherwise soon evict the long-lived clients.
type producers struct {
	entries     producerEntries // by lastOp
	limit, ring int
	sessionless int
	byKey       map[uint64]galgo.ClientID // sessionless producers, by the hash of their idempotency key
	retired     *retiredProducers         // nil before OpRaise
}

// Verdict is the result of checking an idempotent batch against the earlier ones.
type Verdict uint8

// The verdicts of CheckIdempotent and CheckSequenced.
const (
	// Fresh means that the batch is not known to be stored. The primary accepts it.
	Fresh Verdict = iota
	// Duplicate means that the batch is already stored, at the returned offset.
	Duplicate
	// InFlight means that the batch is in the replicated log but not committed yet. The primary
	// responds after the commit.
	InFlight
	// TooOld means that the table has only newer numbers of this client, so it is unknown whether
	// the batch was stored. It must not be stored now.
	TooOld
	// Gap means that a sequenced batch does not continue the last batch of its producer.
	Gap
	// Fenced means that the producer has already sent in a later epoch.
	Fenced
	// Reused means that other messages were stored under the same idempotency key.
	Reused
	// Unknown means that the partition does not know a StrictProducer whose batch is not its first.
	Unknown
)

func newProducers(limit, ring int) producers {
	return producers{limit: limit, ring: ring}
}

// find returns the entry of a client, retired or not; nil if there is none.
func (t *producers) find(client galgo.ClientID) *producerEntry {
	if p := t.entries.get(client); p != nil || t.retired == nil {
		return p
	}
	return t.retired.tableOf(client).entries.get(client)
}

// check returns the verdict on a batch of a client, given the result of find.
func (t *producers) check(p *producerEntry, client galgo.ClientID, number uint64) (Verdict, uint64) {
	switch {
	case p == nil && t.isReused(client, number):
		return Reused, 0
	case p == nil:
		return Fresh, 0
	}
	_, part := splitNumber(client, number)
	for i := range p.candidates(part) {
		s := p.ring.at(i)
		_, stored := splitNumber(client, s.number)
		if stored == part {
			return Duplicate, s.base
		}
	}
	if p.anyForgotten && number <= p.floor && ProducerOf(client).ascends() {
		return TooOld, 0
	}
	return Fresh, 0
}

// candidates returns how many batches of the ring may have a number, as a whole or as its part; see splitNumber. It is all or none.
func (p *producerEntry) candidates(number uint64) int {
	if number > p.highest {
		return 0
	}
	return p.ring.len()
}

// record adds a batch that op has stored. If its number is already in the table, the entry keeps
// its first offset.
func (t *producers) record(op uint64, client galgo.ClientID, number, base uint64) {
	p := t.touch(op, client)
	for i := range p.candidates(number) {
		if p.ring.at(i).number == number {
			return
		}
	}
	p.highest = max(p.highest, number)
	if p.ring.len() < t.ring {
		p.ring.grow(sent{number, base})
		t.indexKey(p)
		return
	}
	dropped := p.ring.rotate(sent{number, base})
	p.floor, p.anyForgotten = max(p.floor, dropped.number), true
}

// touch moves the entry of a client to the newest end of the list and returns it. It creates the
// entry if necessary, which may evict another.
func (t *producers) touch(op uint64, client galgo.ClientID) *producerEntry {
	if newest := t.entries.newest(); newest != nil && newest.lastOp > op {
		panic(fmt.Sprintf("partition: producer table goes from op %d to op %d, but ops must ascend; this is a bug in galgo", newest.lastOp, op))
	}
	p := t.entries.get(client)
	if p == nil {
		e := t.retired.take(client)
		t.evictIfFull(ProducerOf(client).Sessionless())
		p = t.add(&e)
	}
	t.entries.makeNewest(p)
	p.lastOp = op
	return p
}

// add copies an entry into the table, as its newest.
func (t *producers) add(e *producerEntry) *producerEntry {
	if ProducerOf(e.client).Sessionless() {
		t.sessionless++
		t.indexKey(e)
	}
	return t.entries.add(e)
}

// evictIfFull makes space for a new entry. It evicts the oldest sessionless producer if the new one
// would exceed their quota, and otherwise the oldest entry if the table is full.
func (t *producers) evictIfFull(forSessionless bool) {
	gone := t.entries.oldest()
	switch {
	case forSessionless && t.sessionless >= max(t.limit/4, 1):
		for !ProducerOf(gone.client).Sessionless() {
			gone = t.entries.at(gone.newer)
		}
	case t.entries.len() < t.limit:
		return
	}
	t.retired.put(gone)
	t.remove(gone)
}

func (t *producers) remove(p *producerEntry) {
	if ProducerOf(p.client).Sessionless() {
		t.sessionless--
		delete(t.byKey, p.key())
	}
	t.entries.remove(p)
}

func (t *producers) clear() {
	raised := t.retired != nil
	*t = newProducers(t.limit, t.ring)
	if raised {
		t.retired = newRetiredProducers()
	}
}

// export copies the table, lowest lastOp first, each ring oldest first.
func (t *producers) export() []producerState {
	size := 0
	for i := range t.entries.all {
		size += t.entries.all[i].ring.len()
	}
	out, rings := make([]producerState, 0, t.entries.len()), make([]sent, 0, size)
	for p := range t.entries.fromOldest {
		rings = p.ring.appendTo(rings)
		ring := slices.Clip(rings[len(rings)-p.ring.len():])
		out = append(out, producerState{p.client, p.lastOp, p.floor, p.anyForgotten, ring, p.retiredAt})
	}
	return out
}

// load appends the result of export to the table.
func (t *producers) load(states []producerState) {
	for _, s := range states {
		p := &producerEntry{
			client: s.client, lastOp: s.lastOp, floor: s.floor, anyForgotten: s.anyForgotten,
			ring: sentRing{own: slices.Clone(s.ring)}, retiredAt: s.retiredAt,
		}
		for _, b := range s.ring {
			p.highest = max(p.highest, b.number)
		}
		t.add(p)
	}
}

// producerState is an entry of the producer table in a checkpoint.
type producerState struct {
	client       galgo.ClientID
	lastOp       uint64
	floor        uint64
	anyForgotten bool
	ring         []sent
	retiredAt    uint64
}
