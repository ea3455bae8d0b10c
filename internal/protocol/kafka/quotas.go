package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/broker/await"
	"galgo/internal/broker/quota"
	"galgo/internal/metadata/policy"
)

// requestQuotas is the account of one request with the quotas of its client.
type requestQuotas struct {
	meter  *quota.Meter
	client quota.Client
	timed  bool // Somebody has a request_percentage.

	exceeded *quota.Exceeded // why a Produce request has waited before it was read, or nil
	waited   time.Duration   // and for how long
	delay    time.Duration   // the throttle time of the response

	waits            *await.Stopwatch // for the node, which are not the client's time; nil unless timed
	mutationDeadline time.Time        // see awaitMutationQuota
}

// awaitQuotas runs before a request of a size is read, and so before it takes memory.
func (c *connection) awaitQuotas(r *request, size int) error {
	q, produces := &r.quotas, r.api.key == kmsg.Produce.Int16()
	q.meter = c.server.broker.Quotas()
	if produces && c.login.session == nil { // A client without SASL may begin with a Produce request. If this fails, gate refuses it.
		r.conn = c.conn.Fork(c.conn.Protocol)
		c.signInWithoutSASL(r)
	}
	if c.login.session == nil || r.bare {
		return nil
	}
	if q.timed = q.meter.InUse(policy.RequestTime); !q.timed && !(produces && q.meter.InUse(policy.Produce)) {
		return nil
	}
	id, err := c.peekClientID(size)
	if err != nil {
		return err
	}
	q.client = quota.Client{Actor: c.login.session.Actor, ID: id}
	// One short pause, however busy the client's other connections are, so that its heartbeats stay in time.
	paused := q.meter.Pause(r.ctx, q.client, policy.RequestTime)
	c.login.noteThrottled(paused, time.Now())
	if produces {
		return c.awaitSendQuota(r)
	}
	return nil
}

// peekClientID returns as much of the client id in the next header as counts for quotas.
func (c *connection) peekClientID(size int) (string, error) {
	header, err := c.in.Peek(headerMin)
	if err != nil {
		return "", err
	}
	length := max(int(int16(binary.BigEndian.Uint16(header[headerMin-2:]))), 0)
	if header, err = c.in.Peek(min(headerMin+min(length, quota.ClientIDMax), size)); err != nil {
		return "", err
	}
	return string(header[headerMin:]), nil
}

// awaitSendQuota waits for as long as it takes, as Kafka does. Closing the connection would lose records with acks=0.
func (c *connection) awaitSendQuota(r *request) (err error) {
	q := &r.quotas
	if q.exceeded = q.meter.Check(q.client, policy.Produce); q.exceeded == nil {
		return nil
	}
	began := time.Now()
	for again := true; again; _, again = errors.AsType[*quota.Exceeded](err) {
		err = c.conn.AwaitSendQuota(r.ctx, c.login.session, q.client.ID)
	}
	q.waited = time.Since(began)
	c.login.noteThrottled(q.waited, time.Now())
	return err
}

// charge counts an amount, and has the response tell the client how long to wait.
func (q *requestQuotas) charge(kind policy.QuotaKind, amount float64) {
	q.delay = max(q.delay, q.meter.Charge(q.client, kind, amount))
}

// beginWork and endWork enclose what counts towards request_percentage.
func (q *requestQuotas) beginWork() (began time.Time) {
	if q.timed {
		began = q.workClock()
	}
	return began
}

func (q *requestQuotas) endWork(began time.Time) {
	if q.timed {
		q.charge(policy.RequestTime, 100*max(q.workClock().Sub(began), 0).Seconds())
	}
}

// workClock stands still while the request waits for the node.
func (q *requestQuotas) workClock() time.Time { return time.Now().Add(-q.waits.Total()) }

// serveTimed serves an exclusive request. Only reads count as work: the others mostly wait, for records, a quorum or
// the members of a group.
func serveTimed(r *request, serve func(*request) kmsg.Response) kmsg.Response {
	if r.api.kind == broker.KindRead {
		defer r.quotas.endWork(r.quotas.beginWork())
	}
	return serve(r)
}

func (q *requestQuotas) setThrottleTime(response kmsg.Response) {
	if q.delay == 0 {
		return
	}
	if throttled, ok := response.(kmsg.SetThrottleResponse); ok {
		throttled.SetThrottle(int32(max(q.delay.Milliseconds(), 1)))
	}
}

// refusesMutationsFrom has the first versions whose clients know THROTTLING_QUOTA_EXCEEDED. Earlier ones wait instead.
var refusesMutationsFrom = map[kmsg.Key]int16{kmsg.CreateTopics: 6, kmsg.DeleteTopics: 5, kmsg.CreatePartitions: 3}

// mutate runs a change that creates or deletes partitions, if the client's controller_mutation_rate allows it.
func mutate(r *request, partitions uint32, change func() apiError) apiError {
	q := &r.quotas
	if exceeded := q.meter.Check(q.client, policy.Mutations); exceeded != nil && partitions > 0 {
		if r.version >= refusesMutationsFrom[kmsg.Key(r.api.key)] {
			q.charge(policy.Mutations, 0)
			return newAPIError(kerr.ThrottlingQuotaExceeded, "%v", exceeded)
		}
		if !awaitMutationQuota(r) {
			return newAPIError(kerr.RequestTimedOut, "%v; nothing was changed", exceeded)
		}
		r.conn.Begin()
		return noQuorum // The metadata may have changed during the wait, so request.retry starts over.
	}
	d := change()
	if !d.failed() && partitions > 0 {
		q.charge(policy.Mutations, float64(partitions))
	}
	return d
}

// awaitMutationQuota reports whether the quota allows a change in time. All topics of a request share one deadline.
func awaitMutationQuota(r *request) bool {
	q := &r.quotas
	if q.mutationDeadline.IsZero() {
		wait := quota.WaitMax
		if body, ok := r.body.(kmsg.TimeoutRequest); ok && body.Timeout() > 0 {
			wait = min(wait, time.Duration(body.Timeout())*time.Millisecond)
		}
		q.mutationDeadline = time.Now().Add(wait)
	}
	ctx, cancel := context.WithDeadline(r.ctx, q.mutationDeadline)
	defer cancel()
	return q.meter.Wait(ctx, q.client, policy.Mutations) == nil
}
