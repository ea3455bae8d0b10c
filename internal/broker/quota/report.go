package quota

import (
	"fmt"
	"log/slog"
	"maps"
	"time"

	"galgo/internal/metadata/policy"
)

const (
	// totalsMax limits the series of the metric. Further users are added up without a name.
	totalsMax = 1000
	// logInterval is the least time between two log records about one Throttled.
	logInterval = time.Minute
)

// Exceeded is the error of a client that has to wait for its quota.
type Exceeded struct {
	policy.AppliedQuota
	Delay time.Duration // until the debt is paid; it may be above WaitMax
}

func (e *Exceeded) Error() string {
	whose := "its"
	switch e.Principal {
	case policy.Wildcard:
		whose = "the default"
	case policy.AnyUser:
		whose = "the shared"
	}
	return fmt.Sprintf("user %q has exceeded %s quota %v, and has to wait %v at this node", e.User, whose, e.Quota, (e.Delay + time.Second - 1).Truncate(time.Second))
}

// Throttled identifies clients that have exceeded a quota. It has a client id only if the quota names it, so that
// clients cannot flood the metrics or the log.
type Throttled struct {
	User, ClientID string
	Kind           policy.QuotaKind
}

type total struct {
	seconds      float64
	at, loggedAt time.Time
}

// Totals returns the seconds of delay that clients have incurred. They count when the quota is exceeded and not when
// a request waits, because Kafka's clients do the waiting themselves.
func (m *Meter) Totals() map[Throttled]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[Throttled]float64, len(m.totals))
	for who, t := range m.totals {
		all[who] = t.seconds
	}
	return all
}

// Sums returns the delay of all clients together. It includes those that Totals has forgotten, so it never falls.
func (m *Meter) Sums() map[policy.QuotaKind]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.sums)
}

// countLocked adds to the delay of a client, and reports whether a log record is due.
func (m *Meter) countLocked(q *policy.AppliedQuota, seconds float64, now time.Time) (due bool) {
	m.sums[q.Kind] += seconds
	who := Throttled{q.User, q.ClientID, q.Kind}
	if m.totals[who] == nil && len(m.totals) >= totalsMax {
		who = Throttled{Kind: q.Kind}
	}
	t := m.totals[who]
	if t == nil {
		t = new(total)
		m.totals[who] = t
	}
	t.seconds, t.at = t.seconds+seconds, now
	if due = now.Sub(t.loggedAt) >= logInterval; due {
		t.loggedAt = now
	}
	return due
}

func (e *Exceeded) attrs(who Client) []slog.Attr {
	attrs := []slog.Attr{slog.String("user", e.User), slog.String("quota", e.Quota.String()), slog.Duration("delay", e.Delay.Round(time.Millisecond))}
	if who.ID != "" {
		attrs = append(attrs, slog.String("client_id", fmt.Sprintf("%.100s", who.ID)))
	}
	return attrs
}
