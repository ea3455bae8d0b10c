package broker

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"galgo/internal/metadata"
)

const (
	// spareSlotsShare is the part of the connection limit by which it may be exceeded while newcomers sign in.
	spareSlotsShare = 16
	// signInTime is how long a connection that has not signed in keeps its slot against newcomers.
	signInTime = time.Second
)

// slots bounds the connections of all protocols. When all slots are taken, no client keeps the others out:
//
//   - If many connections have not signed in, the oldest of them makes room.
//   - If one client has a quarter of all, newcomers may sign in on a few spare slots. One whose client has less than half
//     as many stays, and the other client loses its newest connection. Any other newcomer is closed.
//
// A client is a user, and also a user at one address, since many programs share a user.
type slots struct {
	max    int
	limits *Limits

	mu        sync.Mutex
	open      int                // with those that are being closed
	all       []*Slot            // oldest first, without those that are being closed
	signedIn  int                // how many of all
	anonymous map[string][]*Slot // the others, by address
	held      map[slotHolder]int
}

// slotHolder is a user at an address, or with the zero source at all addresses.
type slotHolder struct {
	user   metadata.Actor
	source source
}

// Slot is the right of one connection to be open.
type Slot struct {
	slots   *slots
	address string
	since   time.Time
	close   func()
	holders []slotHolder // nil until it has signed in; then its user, and its user at its address
}

func newSlots(max int, limits *Limits) *slots {
	return &slots{max: max, limits: limits, anonymous: map[string][]*Slot{}, held: map[slotHolder]int{}}
}

// Admit takes a slot for a connection from an address, before the handshake of its transport. close ends the connection
// and must not block. Admit returns nil if there is no slot. Then one connection that has not sent a request for as
// long as patience is closed, which makes room for the next.
func (b *Broker) Admit(address string, patience time.Duration, close func()) *Slot {
	slot := &Slot{slots: b.slots, address: address, since: b.clock.Now(), close: close}
	victim, ok := b.slots.add(slot)
	b.slots.evict(victim, "it had not signed in, and made room for another")
	if ok {
		return slot
	}
	b.limits.Refused(LimitConnections, slog.String("address", address), slog.String("setting", "limits.connections"))
	b.registry.endSilent(slot.since, patience)
	return nil
}

// Release gives the slot back when its connection is closed.
func (slot *Slot) Release() {
	s := slot.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	s.remove(slot)
}

// ClaimSlot notes whose connection this is. If the connection has only a spare slot, it or another one is closed.
func (c *Conn) ClaimSlot(who *Identity) {
	s := c.broker.slots
	s.evict(s.claim(c.Address, who.Actor), "its user has the most connections")
}

func (s *slots) evict(victim *Slot, reason string) {
	if victim != nil {
		victim.close()
		s.limits.Refused(LimitConnections, slog.String("address", victim.address), slog.String("setting", "limits.connections"),
			slog.String("reason", "a connection was closed: "+reason))
	}
}

func (s *slots) usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Usage{Used: int64(s.open), Limit: int64(s.max)}
}

// add reports whether the slot was granted, and returns the one that has to be closed for it.
func (s *slots) add(slot *Slot) (victim *Slot, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	spare := s.max / spareSlotsShare
	switch {
	case len(s.all) < s.max:
	case spare == 0:
		return nil, false
	case len(s.all) >= s.max+spare:
		// Refusing would let a flood of connections keep the spare slots. So each keeps its slot until many more have come.
		victim = s.oldestAnonymous(spare, 0)
	default:
		victim = s.oldestAnonymous(spare, signInTime)
		if victim == nil && !s.isDominated() {
			return nil, false
		}
	}
	s.remove(victim)
	if s.open >= s.max+2*spare { // Connections that are being closed still have their files.
		return victim, false
	}
	s.open++
	s.all = append(s.all, slot)
	s.anonymous[slot.address] = append(s.anonymous[slot.address], slot)
	return victim, true
}

// oldestAnonymous returns the oldest slot that has not signed in, if it has this age and there are at least so many.
func (s *slots) oldestAnonymous(least int, age time.Duration) (oldest *Slot) {
	count := 0
	for _, slot := range slices.Backward(s.all) {
		if slot.holders == nil {
			count, oldest = count+1, slot
		}
	}
	if count < least || s.limits.clock.Now().Sub(oldest.since) < age {
		return nil
	}
	return oldest
}

func (s *slots) isDominated() bool {
	for _, count := range s.held {
		if count >= s.max/4 {
			return true
		}
	}
	return false
}

// claim returns the slot that has to be closed, if any.
func (s *slots) claim(address string, user metadata.Actor) (victim *Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.anonymous[address]
	if len(waiting) == 0 {
		return nil
	}
	slot := waiting[len(waiting)-1]
	s.forgetAnonymous(slot)
	slot.holders = []slotHolder{{user: user}, {user, sourceOf(address)}}
	for _, h := range slot.holders {
		s.held[h]++
	}
	s.signedIn++
	switch {
	case s.signedIn > s.max:
		victim = s.displacedBy(slot)
	case len(s.all) > s.max:
		victim = s.oldestAnonymous(1, signInTime)
	}
	s.remove(victim)
	return victim
}

// displacedBy returns the newest slot of a client that has far more than the newcomer's, or else the newcomer.
func (s *slots) displacedBy(newcomer *Slot) *Slot {
	user := s.held[newcomer.holders[0]]
	for level, mine := range slices.Backward(newcomer.holders) { // The address that has the most gives way before its user's others.
		least := max(s.max/4, 2*s.held[mine]+1)
		for _, slot := range slices.Backward(s.all) {
			if slot.holders != nil && s.held[slot.holders[level]] >= least && s.held[slot.holders[0]] >= user {
				return slot
			}
		}
	}
	return newcomer
}

// remove does nothing for nil, or for a slot that was removed before.
func (s *slots) remove(slot *Slot) {
	at := slices.Index(s.all, slot)
	if at < 0 {
		return
	}
	s.all = slices.Delete(s.all, at, at+1)
	s.forgetAnonymous(slot)
	if slot.holders != nil {
		s.signedIn--
	}
	for _, h := range slot.holders {
		s.held[h]--
		if s.held[h] == 0 {
			delete(s.held, h)
		}
	}
}

// forgetAnonymous keeps the other slots of the address. Connections to different ports can come from the same one.
func (s *slots) forgetAnonymous(slot *Slot) {
	rest := slices.DeleteFunc(s.anonymous[slot.address], func(other *Slot) bool { return other == slot })
	s.anonymous[slot.address] = rest
	if len(rest) == 0 {
		delete(s.anonymous, slot.address)
	}
}
