// Package quota applies the quotas of users and client ids at a node, in all protocols together.
//
// A request is never cut or refused for its size. Its bytes are charged afterwards, and the user's next requests wait until
// the quota has paid for them. They wait before they take memory, so a throttled user holds up nobody else.
package quota

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// WaitMax is how long a request waits, and the longest delay that a client is told. Clients give up after 30 s.
	WaitMax = 10 * time.Second
	// recheck is how soon a waiting request notices that its quota was raised.
	recheck = time.Second
)

// rules has, for each kind, the seconds of unused quota that a client can save up, and the seconds of debt that it can incur.
var rules = [...]struct{ burst, debtMax float64 }{
	policy.Produce:     {1, year},
	policy.Consume:     {1, year},
	policy.RequestTime: {1, 1},     // The time of a request may include a stall of the node, which is not the client's fault.
	policy.Mutations:   {11, year}, // as in Kafka, so that an application can create its topics at once
}

const year = 365 * 24 * 3600

// Client is whom a request is charged to. Only Kafka's clients have an ID.
type Client struct {
	schema.Actor
	ID string
}

// Meter is safe for concurrent use.
type Meter struct {
	view   func() *metadata.View
	clock  clock.Clock
	limits *limits.Registry
	log    *slog.Logger

	mu      sync.Mutex
	buckets buckets
	totals  map[Throttled]*total
	sums    map[policy.QuotaKind]float64
	sweptAt time.Time
}

func NewMeter(view func() *metadata.View, c clock.Clock, l *limits.Registry, log *slog.Logger) *Meter {
	m := &Meter{view: view, clock: c, limits: l, log: log, buckets: buckets{map[key]*bucket{}, map[schema.Actor]int{}}, totals: map[Throttled]*total{}}
	m.sums = map[policy.QuotaKind]float64{}
	l.Watch(m.usage)
	return m
}

// InUse reports whether anybody has a quota of the kind.
func (m *Meter) InUse(kind policy.QuotaKind) bool { return m.view().HasQuotas(kind) }

// Charge counts an amount in the unit of the kind, and returns how long the client's next request has to wait, at most WaitMax.
func (m *Meter) Charge(who Client, kind policy.QuotaKind, amount float64) time.Duration {
	if !m.InUse(kind) {
		return 0
	}
	return min(m.charge(who, kind, amount).Delay, WaitMax)
}

// Delay returns how long the client's next request has to wait, at most WaitMax.
func (m *Meter) Delay(who Client, kind policy.QuotaKind) time.Duration {
	return m.Charge(who, kind, 0)
}

// Check returns why the client's next request has to wait, or nil.
func (m *Meter) Check(who Client, kind policy.QuotaKind) *Exceeded {
	if e := m.charge(who, kind, 0); e.Delay > 0 {
		return new(e)
	}
	return nil
}

func (m *Meter) charge(who Client, kind policy.QuotaKind, amount float64) (e Exceeded) {
	if e.AppliedQuota = m.view().Quota(who.User, who.ID, kind); e.Value == 0 {
		return e
	}
	m.mu.Lock()
	now := m.clock.Now()
	m.sweepLocked(now)
	b, k := m.buckets.find(who, &e.AppliedQuota)
	if b == nil && amount > 0 {
		b = m.buckets.add(k, who.Actor, e.Scope)
	}
	var before, debt float64
	if b != nil {
		before, debt = b.charge(&e.Quota, amount, now)
	}
	logs := debt > 0 && m.countLocked(&e.AppliedQuota, max(debt-before, 0), now)
	m.mu.Unlock()

	if e.Delay = time.Duration(debt * float64(time.Second)); logs {
		m.log.LogAttrs(context.Background(), slog.LevelInfo, "a client has exceeded its quota, and is throttled", e.attrs(who)...)
	}
	if k.overflow && amount > 0 {
		m.limits.Refused(limitClientIDs, e.attrs(who)...)
	}
	return e
}

// Wait waits until the client may send another request. It returns an *Exceeded after WaitMax, or the error of ctx.
func (m *Meter) Wait(ctx context.Context, who Client, kind policy.QuotaKind) error {
	e := m.Check(who, kind)
	if e == nil {
		return nil
	}
	defer m.limits.Wait(kind.String())()
	for deadline := m.clock.Now().Add(WaitMax); e != nil; e = m.Check(who, kind) {
		left := deadline.Sub(m.clock.Now())
		if left <= 0 {
			m.limits.Refused(kind.String(), e.attrs(who)...)
			return e
		}
		if !clock.Sleep(ctx, m.clock, min(e.Delay, recheck, left)) {
			return cmp.Or(ctx.Err(), context.Canceled)
		}
	}
	return nil
}

// Pause sleeps for the client's current delay, and returns it. Unlike Wait it ignores what is charged meanwhile.
func (m *Meter) Pause(ctx context.Context, who Client, kind policy.QuotaKind) time.Duration {
	delay := m.Delay(who, kind)
	if delay > 0 {
		clock.Sleep(ctx, m.clock, delay)
	}
	return delay
}

// ResponseMax lowers the size limit of a response to what the client may consume in a burst, so that the wait after it is short.
func (m *Meter) ResponseMax(who Client, bytes int) int {
	if rate := m.view().Quota(who.User, who.ID, policy.Consume).Value; rate > 0 && rate < float64(bytes) {
		return int(rate)
	}
	return bytes
}

func (m *Meter) sweepLocked(now time.Time) {
	if now.Sub(m.sweptAt) >= sweepInterval {
		m.sweptAt = now
		m.buckets.sweep(now)
		maps.DeleteFunc(m.totals, func(_ Throttled, t *total) bool { return now.Sub(t.at) > forgetAfter })
	}
}

func (m *Meter) usage() []limits.Limit {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sweepLocked(m.clock.Now())
	most := 0
	for _, n := range m.buckets.chosen {
		most = max(most, n)
	}
	return []limits.Limit{{Name: limitClientIDs, Used: uint64(most), Max: clientIDsMax}}
}
