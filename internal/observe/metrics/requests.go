package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/broker/quota"
)

// The upper bounds of all histogram buckets are powers of two in microseconds, like those of the
// broker's counters. They range from 32 µs to 34 s.
const (
	firstBucket = 5
	lastBucket  = 25
)

func bucketEnd(i int) float64 { return float64(uint64(1)<<i) / 1e6 }

// WatchBroker adds requests, topics and consumer groups. At most namesMax topics, and as many groups, get series of their own.
func (m *Metrics) WatchBroker(b *broker.Broker, namesMax int) {
	t := &topics{metrics: m, broker: b, lags: new(groups.LagMeter), namesMax: namesMax}
	m.watch(&source{name: "requests", read: func(s *samples) { s.addTotals(b.Counters().Totals()); s.addUsage(b) }})
	m.watch(&source{name: "limits", read: func(s *samples) { s.addLimits(b.Limits()); s.addQuotas(b.Quotas()) }})
	m.watch(&source{name: "topics", read: t.readSizes})
	m.watch(&source{name: "consumer_groups", read: t.readLags})
	m.watch(&source{name: "queues", read: t.readQueues})
	m.watch(&source{name: "transactions", read: t.readTransactions})
	m.watch(&source{name: "retention", read: t.readHolds})
	m.watch(&source{name: "tokens", read: func(s *samples) { s.addTokens(b) }})
}

// addTokens has no label with a name, because whoever may scrape need not be allowed to see users or tokens.
func (s *samples) addTokens(b *broker.Broker) {
	end, exists := b.NextTokenExpiry()
	if exists {
		s.add(tokenEnd, float64(end.Unix()))
	}
}

func (s *samples) addTotals(t broker.Totals) {
	s.add(messagesIn, float64(t.MessagesIn))
	s.add(schemaMismatches, float64(t.SchemaMismatches))
	s.add(bytesIn, float64(t.BytesIn))
	s.add(messagesOut, float64(t.MessagesOut))
	s.add(bytesOut, float64(t.BytesOut))
	for _, r := range t.Requests {
		s.addRequests(&r)
	}
	var refused uint64
	for code, n := range t.Requests[broker.KindLogin].Codes {
		if !code.Retriable() {
			refused += n
		}
	}
	s.add(loginsRefused, float64(refused))
}

func (s *samples) addRequests(r *broker.RequestTotals) {
	kind := r.Kind.String()
	s.add(requests, float64(r.Count), kind)
	// Export these codes from the start. Alerts watch them, and rate() misses the errors with which
	// a series first appears.
	for _, code := range []galgo.Code{galgo.CodeError, galgo.CodeTransientNotAccepted, galgo.CodeTransientNotCommitted} {
		if r.Codes[code] == 0 {
			s.add(requestErrors, 0, kind, code.String())
		}
	}
	for code, n := range r.Codes {
		s.add(requestErrors, float64(n), kind, code.String())
	}
	buckets, below := map[float64]uint64{}, uint64(0)
	for i, n := range r.Latency[:lastBucket+1] {
		below += n
		if i >= firstBucket {
			buckets[bucketEnd(i)] = below
		}
	}
	*s = append(*s, sample{Metric: prometheus.MustNewConstHistogram(requestTime.desc, r.Count, r.Total.Seconds(), buckets, kind)})
}

func (s *samples) addUsage(b *broker.Broker) {
	slots, budget := b.Usage()
	s.add(connections, float64(slots.Used))
	s.add(connectionsMax, float64(slots.Limit))
	s.add(budgetUsed, float64(budget.Used))
	s.add(budgetMax, float64(budget.Limit))
	s.add(budgetWaits, float64(budget.Waits))
}

func (s *samples) addQuotas(m *quota.Meter) {
	for who, seconds := range m.Totals() {
		*s = append(*s, sample{Metric: throttleTime.series(seconds, who.User, who.ClientID, who.Kind.String()), users: namedUsers})
	}
	for kind, seconds := range m.Sums() {
		*s = append(*s, sample{Metric: throttleTime.series(seconds, "", "", kind.String()), users: summedUsers})
	}
}

func (s *samples) addLimits(limits *limits.Registry) {
	for _, l := range limits.Read() {
		s.add(limitRefusals, float64(l.Refusals), l.Name)
		if l.Max > 0 {
			s.add(limitUsed, float64(l.Used), l.Name)
			s.add(limitMax, float64(l.Max), l.Name)
		}
	}
	for _, w := range limits.Waits() {
		s.add(waits, float64(w.Count), w.Resource)
		s.add(waitTime, w.Time.Seconds(), w.Resource)
	}
}
