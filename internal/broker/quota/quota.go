// Package quota limits the bytes a second that each user produces and consumes at a node, in all protocols together.
//
// A request is never cut or refused for its size. Its bytes are charged afterwards, and the user's next requests wait until
// the quota has paid for them. They wait before they take memory, so a throttled user holds up nobody else.
package quota

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/clock"
	"galgo/internal/metadata"
)

const (
	// burst is how much unused quota a user can save up.
	burst = time.Second
	// WaitMax is how long a request waits, and the longest delay that a client is told. Clients give up after 30 s.
	WaitMax = 10 * time.Second
	// recheck is how soon a waiting request notices that its quota was raised.
	recheck = time.Second
)

// Meter is safe for concurrent use.
type Meter struct {
	view   func() *metadata.View
	clock  clock.Clock
	limits *limits.Registry

	mu      sync.Mutex
	buckets map[key]*bucket // User ids are reused, so this grows only with the number of users.
}

type key struct {
	user      uint32
	direction metadata.Direction
}

// bucket is a token bucket whose balance may be negative. It counts bytes, so that a new rate also applies to a debt.
type bucket struct {
	born    uint64 // of the user
	balance float64
	at      time.Time
}

func NewMeter(view func() *metadata.View, c clock.Clock, l *limits.Registry) *Meter {
	return &Meter{view: view, clock: c, limits: l, buckets: map[key]*bucket{}}
}

// Charge counts bytes, and returns how long the user's next request has to wait, at most WaitMax.
func (m *Meter) Charge(who metadata.Actor, d metadata.Direction, bytes int) time.Duration {
	rate := float64(m.view().Rate(who.User, d))
	if rate == 0 {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now, full := m.clock.Now(), rate*burst.Seconds()
	b := m.buckets[key{who.User, d}]
	if b == nil || b.born != who.Born {
		b = &bucket{who.Born, full, now}
		m.buckets[key{who.User, d}] = b
	}
	b.balance, b.at = min(b.balance+rate*now.Sub(b.at).Seconds(), full)-float64(bytes), now
	return time.Duration(min(max(-b.balance/rate, 0), WaitMax.Seconds()) * float64(time.Second))
}

// Delay returns how long the user's next request has to wait, at most WaitMax.
func (m *Meter) Delay(who metadata.Actor, d metadata.Direction) time.Duration {
	return m.Charge(who, d, 0)
}

// Wait waits until the user may send another request. It returns false after WaitMax, or when ctx ends.
func (m *Meter) Wait(ctx context.Context, who metadata.Actor, d metadata.Direction) bool {
	delay := m.Delay(who, d)
	if delay == 0 {
		return true
	}
	defer m.limits.Wait(d.String())()
	for deadline := m.clock.Now().Add(WaitMax); delay > 0; delay = m.Delay(who, d) {
		left := deadline.Sub(m.clock.Now())
		if left <= 0 {
			m.limits.Refused(d.String(), slog.Uint64("user", uint64(who.User)))
			return false
		}
		if !clock.Sleep(ctx, m.clock, min(delay, recheck, left)) {
			return false
		}
	}
	return true
}

// ResponseMax lowers the size limit of a response to what the user may consume in a burst, so that the wait after it is short.
func (m *Meter) ResponseMax(who metadata.Actor, bytes int) int {
	if rate := m.view().Rate(who.User, metadata.Consume); rate > 0 && rate < uint64(bytes) {
		return int(rate)
	}
	return bytes
}
