package limits

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"galgo/internal/metadata/schema"
)

const (
	// The limit may be exceeded by 1/spareSlotsFraction while new connections log in.
	spareSlotsFraction = 16
	// signInTime is how long a connection that has not signed in keeps its slot against newcomers.
	signInTime = time.Second
	// staleTime is how long it keeps the slot if others from one origin outnumber it.
	staleTime = 5 * time.Second
)

// Slots limits the connections of all protocols. When all slots are taken, two rules keep one
// client from locking the others out:
//
//   - If many connections have not logged in, the machine with the most of them loses its oldest.
//   - If one client holds a quarter of the slots, new connections may log in on a few spare slots. If
//     the new connection's client holds less than half as many, the large client loses its newest
//     connection. Otherwise the new connection is closed.
//
// A client is a user, and also a user at one address, since many programs run as the same user.
type Slots struct {
	max    int
	limits *Registry

	mu        sync.Mutex
	open      int                // including those that are being closed
	all       []*Slot            // oldest first, without those that are being closed
	signedIn  int                // the slots in all that have logged in
	anonymous map[string][]*Slot // the others, by address
	held      map[slotHolder]int
}

// slotHolder is a user at one source address, or at all addresses if source is zero.
type slotHolder struct {
	user   schema.Actor
	source netip.Addr
}

// Slot permits one connection to be open.
type Slot struct {
	origin
	slots   *Slots
	address string
	since   time.Time
	close   func()
	holders []slotHolder // nil until it has signed in; then its user, and its user at its address
}

// NewSlots returns max connection slots.
func (l *Registry) NewSlots(max int) *Slots {
	return &Slots{max: max, limits: l, anonymous: map[string][]*Slot{}, held: map[slotHolder]int{}}
}

// Admit takes a slot for a connection from an address, before the handshake of its transport. close ends the connection
// and must not block. Admit returns nil if there is no slot.
func (s *Slots) Admit(address string, close func()) *Slot {
	slot := &Slot{origin: origin{source: SourceOf(address)}, slots: s, address: address, since: s.limits.clock.Now(), close: close}
	victim, ok := s.add(slot)
	s.evict(victim, "it had not signed in, and a new connection needed its slot")
	if ok {
		return slot
	}
	s.limits.Refused(Connections, slog.String("address", address), slog.String("setting", "limits.connections"))
	return nil
}

// MarkHTTP makes HTTPClients list the connection once it has signed in.
func (slot *Slot) MarkHTTP() {
	slot.slots.mu.Lock()
	defer slot.slots.mu.Unlock()
	slot.http = true
}

// HTTPClient is an HTTP connection. Only its slot knows it, because the broker sees single requests.
type HTTPClient struct {
	Address string
	Since   time.Time
	User    schema.Actor // of its first authenticated request
}

// HTTPClients lists the HTTP connections that have signed in.
func (s *Slots) HTTPClients() (all []HTTPClient) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, slot := range s.all {
		if slot.http && slot.holders != nil {
			all = append(all, HTTPClient{slot.address, slot.since, slot.holders[0].user})
		}
	}
	return all
}

// Release gives the slot back when its connection is closed.
func (slot *Slot) Release() {
	s := slot.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	s.remove(slot)
}

// SignIn records the user of the connection from an address. If the connection has only a spare slot, either it or
// another connection is closed.
func (s *Slots) SignIn(address string, user schema.Actor) {
	s.evict(s.assign(address, user), "its user has the most connections")
}

func (s *Slots) evict(victim *Slot, reason string) {
	if victim != nil {
		victim.close()
		s.limits.Refused(Connections, slog.String("address", victim.address), slog.String("setting", "limits.connections"),
			slog.String("reason", "a connection was closed: "+reason))
	}
}

// Usage returns the number of open connections.
func (s *Slots) Usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Usage{Used: int64(s.open), Limit: int64(s.max)}
}

// add reports whether the slot was granted, and returns the one that has to be closed for it.
func (s *Slots) add(slot *Slot) (victim *Slot, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	spare := s.max / spareSlotsFraction
	switch {
	case len(s.all) < s.max:
	case spare == 0:
		return nil, false
	case len(s.all) >= s.max+spare:
		// Refusing would let a flood of connections occupy the spare slots. Instead each keeps its
		// slot until many more have arrived.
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

// origin is all that tells clients apart before they log in.
type origin struct {
	source netip.Addr
	http   bool // see MarkHTTP
}

// oldestAnonymous returns the oldest slot of the origin with the most slots that have not logged in, so that a flood
// displaces itself, or an older one that is stale. It returns nil if that slot is below the given age, or if fewer than least slots have not logged in.
func (s *Slots) oldestAnonymous(least int, age time.Duration) (oldest *Slot) {
	now, count, most, counts := s.limits.clock.Now(), 0, 0, map[origin]int{}
	for _, slot := range slices.Backward(s.all) {
		if slot.holders != nil {
			continue
		}
		count++
		if counts[slot.origin]++; counts[slot.origin] >= most || now.Sub(slot.since) >= staleTime {
			most, oldest = counts[slot.origin], slot
		}
	}
	if count < least || now.Sub(oldest.since) < age {
		return nil
	}
	return oldest
}

func (s *Slots) isDominated() bool {
	for _, count := range s.held {
		if count >= s.max/4 {
			return true
		}
	}
	return false
}

// assign records the user of a slot, and returns the slot that has to be closed, if any.
func (s *Slots) assign(address string, user schema.Actor) (victim *Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.anonymous[address]
	if len(waiting) == 0 {
		return nil
	}
	slot := waiting[len(waiting)-1]
	s.forgetAnonymous(slot)
	slot.holders = []slotHolder{{user: user}, {user, slot.source}}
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

// displacedBy returns the newest slot of a client that has far more slots than the new connection's client, or else the
// new connection's slot.
func (s *Slots) displacedBy(newcomer *Slot) *Slot {
	user := s.held[newcomer.holders[0]]
	for level, mine := range slices.Backward(newcomer.holders) { // The user's address with the most connections loses one first.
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
func (s *Slots) remove(slot *Slot) {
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
func (s *Slots) forgetAnonymous(slot *Slot) {
	rest := slices.DeleteFunc(s.anonymous[slot.address], func(other *Slot) bool { return other == slot })
	s.anonymous[slot.address] = rest
	if len(rest) == 0 {
		delete(s.anonymous, slot.address)
	}
}

// SourceOf returns the machine behind an address: its IPv4 address, or its IPv6 /64 network, all of whose addresses one
// machine can use. It returns the zero value for a connection from inside the process, which has no address.
func SourceOf(address string) netip.Addr {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return netip.Addr{}
	}
	ip := a.Addr().Unmap().WithZone("")
	if ip.Is4() {
		return ip
	}
	network, err := ip.Prefix(64)
	if err != nil {
		return netip.Addr{}
	}
	return network.Addr()
}
