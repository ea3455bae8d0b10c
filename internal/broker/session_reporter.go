package broker

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// defaultHeartbeatInterval gives the timeout of shared sessions when heartbeats are disabled.
	defaultHeartbeatInterval = 30 * time.Second
	// reportsPerTimeout is how often the reporter runs in one session timeout.
	reportsPerTimeout = 24
	reportIntervalMin = 20 * time.Millisecond
)

// sessionReporter compares the shared sessions in the metadata with the connections of this node, and reports the
// differences. On the metadata primary it also ends the sessions that have been detached for the session timeout.
type sessionReporter struct {
	broker  *Broker
	timeout time.Duration
	waiter  await.Waiter
	// applied holds the op that was applied at each run in the last timeout, oldest first. It is emptied when this node is
	// not the primary, so that a new primary gives every node the whole timeout to report.
	applied []appliedAt
}

type appliedAt struct {
	op   uint64
	time time.Time
}

func newSessionReporter(b *Broker) *sessionReporter {
	return &sessionReporter{
		broker: b, timeout: backend.SessionTimeout(cmp.Or(b.options.HeartbeatInterval, defaultHeartbeatInterval)),
		waiter: await.NewWaiter(b.clock, b.options.ReplyTimeout, b.options.Isolated, nil),
	}
}

func (r *sessionReporter) run(ctx context.Context) {
	b := r.broker
	for clock.Sleep(ctx, b.clock, max(r.timeout/reportsPerTimeout, reportIntervalMin)) {
		r.waiter.Begin()
		if !b.backend.Current() {
			r.applied = nil
			continue
		}
		view := b.backend.View()
		if !view.HasSharedSessions() && len(b.backend.Cluster(netip.Addr{}).Nodes) == 1 { // Only a login here can change that.
			r.applied = nil
			b.clock.Wait(ctx, b.sharedLogin, time.Time{})
			continue
		}
		if report, any := r.compare(view, r.expiredOp(ctx, view)); any {
			request := metadata.Request{Operation: schema.OperationReportSessions, Body: report.Encode()}
			await.Call(ctx, &r.waiter, func(done func(metadata.Response)) { b.backend.Metadata(request, done) }, nil) // The next run repeats it.
		}
	}
}

// expiredOp returns an op that was applied a timeout ago, while this node was the primary already; 0 if there is none.
func (r *sessionReporter) expiredOp(ctx context.Context, view *metadata.View) (op uint64) {
	b, now := r.broker, r.broker.clock.Now()
	leads := await.True(ctx, &r.waiter, func(done func(bool)) {
		b.backend.Leader(0, func(replica membership.NodeID, known bool) { done(known && replica == b.options.Home.Replica) })
	})
	// After a pause of this process, the clients need time to be heard again.
	if n := len(r.applied); !leads || n > 0 && now.Sub(r.applied[n-1].time) > r.timeout/2 {
		r.applied = nil
		return 0
	}
	for len(r.applied) > 0 && now.Sub(r.applied[0].time) >= r.timeout {
		op, r.applied = r.applied[0].op, r.applied[1:]
	}
	r.applied = append(r.applied, appliedAt{view.Op(), now})
	return op
}

// compare returns the report of this node, and whether it would change anything.
func (r *sessionReporter) compare(view *metadata.View, expired uint64) (report metadata.SessionReport, any bool) {
	report.Home = r.broker.options.Home
	var used map[uint64]bool
	for c := range view.SharedSessions() {
		if used == nil {
			used = r.used(view)
		}
		switch {
		case c.Detached && used[c.Epoch] && len(report.Used) < metadata.SessionsPerDeparture:
			report.Used = append(report.Used, c.Epoch)
		case c.Detached && used[c.Epoch]:
			expired, report.Expired = 0, 0 // This session has to wait for the next report, and must not end with this one.
		case c.Detached && c.Sharing.DetachedAt <= expired:
			report.Expired = expired
		case !c.Detached && c.Home == report.Home && !used[c.Epoch] && len(report.Unused) < metadata.SessionsPerDeparture:
			report.Unused = append(report.Unused, c.Epoch)
		}
	}
	return report, len(report.Used) > 0 || len(report.Unused) > 0 || report.Expired > 0
}

// used returns the shared sessions that have a connection to this node, or had one since the last run. That of a group member counts only if it has not
// been silent for long, because the member holds partitions that others could read.
func (r *sessionReporter) used(view *metadata.View) map[uint64]bool {
	used, heartbeats := r.broker.registry.takeClosed(), r.broker.options.HeartbeatInterval > 0
	for _, c := range r.broker.registry.active() {
		if s := c.Session(); s != nil && s.isShared() && !(heartbeats && s.isSilent(r.timeout/3) && s.isMember(view)) {
			used[s.Epoch] = true
		}
	}
	return used
}
