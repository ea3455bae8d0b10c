// Package limits bounds what the clients of a node share, memory and connections, so that no client can starve the
// others. It also collects the usage of all limits of the node, and their refusals and waits, for the log and the metrics.
package limits

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"galgo/internal/sys/clock"
)

const (
	// limitWarnPercent is the usage in percent at which a limit is reported as nearly reached. The alert
	// GalgoLimitNearlyReached has the same number.
	limitWarnPercent = 80
	// limitCheckInterval is how often the limits are sampled for the log, and limitWarnInterval how often the
	// warning about one limit is repeated.
	limitCheckInterval = 10 * time.Second
	limitWarnInterval  = 10 * time.Minute
	// limitRefusalInterval is the least time between two log records about refusals by one limit.
	limitRefusalInterval = 10 * time.Second
)

// Connections is the name of the limit that limits.connections sets.
const Connections = "connections"

// Limit is the usage of a shared resource that has a maximum.
type Limit struct {
	// Name is a constant in snake case. It is a label of metrics, and docs/reference/limits.md lists it.
	Name string
	// Used is the highest usage if the limit applies to each of many things, such as streams.
	Used, Max uint64
	// Refusals is how often the limit has refused something since the start. Registry.Read sets it.
	Refusals uint64
}

// NearlyReached reports whether the operator should be warned.
func (l Limit) NearlyReached() bool {
	return l.Max > 0 && float64(l.Used)*100 >= float64(l.Max)*limitWarnPercent
}

// WaitTotals are the waits for one resource since the start.
type WaitTotals struct {
	Resource string
	Count    uint64        // waits that have begun
	Time     time.Duration // of the waits that have ended
}

// Registry collects the usage of limits, the refusals by them, and the waits for shared resources. The log, the metrics
// and the overview read it. Any goroutine may call its methods.
type Registry struct {
	log   *slog.Logger
	clock clock.Clock

	mu       sync.Mutex
	samplers []func() []Limit
	history  map[string]*limitHistory
	waits    map[string]*WaitTotals
}

type limitHistory struct {
	refusals                  uint64
	warnedAt, refusalLoggedAt time.Time
}

// New returns a registry that logs to log.
func New(log *slog.Logger, c clock.Clock) *Registry {
	return &Registry{log: log, clock: c, history: map[string]*limitHistory{}, waits: map[string]*WaitTotals{}}
}

// Watch adds limits. sample is called every few seconds and for each scrape, so it must be cheap and must not block.
func (l *Registry) Watch(sample func() []Limit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.samplers = append(l.samplers, sample)
}

// Refused counts a refusal by the named limit and logs it, at most once in a few seconds for each limit.
func (l *Registry) Refused(name string, attrs ...slog.Attr) {
	l.mu.Lock()
	h := l.historyOf(name)
	h.refusals++
	refusals, due := h.refusals, l.takeTurn(&h.refusalLoggedAt, limitRefusalInterval)
	l.mu.Unlock()
	if due {
		attrs = append([]slog.Attr{slog.String("limit", name), slog.Uint64("refusals", refusals)}, attrs...)
		l.log.LogAttrs(context.Background(), slog.LevelWarn, "a limit was reached", attrs...)
	}
}

// Wait counts a wait for the named resource. The caller calls done when the wait ends.
func (l *Registry) Wait(resource string) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.waits[resource]
	if w == nil {
		w = &WaitTotals{Resource: resource}
		l.waits[resource] = w
	}
	w.Count++
	start := l.clock.Now()
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		w.Time += l.clock.Now().Sub(start)
	}
}

// Waits returns the totals of each resource for which there has been a wait.
func (l *Registry) Waits() []WaitTotals {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []WaitTotals
	for _, resource := range slices.Sorted(maps.Keys(l.waits)) {
		all = append(all, *l.waits[resource])
	}
	return all
}

// Read samples all limits and returns them sorted by name. A limit that has refused something but is not watched has
// a Max of 0.
func (l *Registry) Read() []Limit {
	l.mu.Lock()
	samplers := l.samplers
	l.mu.Unlock()
	byName := map[string]Limit{}
	for _, sample := range samplers {
		for _, limit := range sample() {
			if limit.Used >= byName[limit.Name].Used {
				byName[limit.Name] = limit
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, h := range l.history {
		limit := byName[name]
		limit.Name, limit.Refusals = name, h.refusals
		byName[name] = limit
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b Limit) int { return cmp.Compare(a.Name, b.Name) })
}

// Run logs the limits that are nearly reached, until the context ends.
func (l *Registry) Run(ctx context.Context) {
	for clock.Sleep(ctx, l.clock, limitCheckInterval) {
		for _, limit := range l.Read() {
			if limit.NearlyReached() && l.isWarningDue(limit.Name) {
				l.log.Warn("a limit is nearly reached", "limit", limit.Name, "used", limit.Used, "max", limit.Max)
			}
		}
	}
}

func (l *Registry) isWarningDue(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.takeTurn(&l.historyOf(name).warnedAt, limitWarnInterval)
}

// historyOf is called with the lock held.
func (l *Registry) historyOf(name string) *limitHistory {
	if l.history[name] == nil {
		l.history[name] = new(limitHistory)
	}
	return l.history[name]
}

// takeTurn reports whether the interval has passed since last, and if so sets last to now.
func (l *Registry) takeTurn(last *time.Time, interval time.Duration) bool {
	if !last.IsZero() && l.clock.Now().Sub(*last) < interval {
		return false
	}
	*last = l.clock.Now()
	return true
}

// Usage is how much of a resource is in use.
type Usage struct {
	Used, Limit int64
	Waits       uint64 // since the start
}
