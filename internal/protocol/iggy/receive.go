package iggy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/iggy/wire"
)

// receiveBytesMax limits the messages of a response, except for the first.
const receiveBytesMax = 4 << 20

var ackSteps = [...]queue.Step{
	wire.AckAccept: {Action: queue.Accept}, wire.AckRelease: {Action: queue.Release}, wire.AckDelay: {Action: queue.Delay},
	wire.AckReject: {Action: queue.Reject}, wire.AckRenew: {Action: queue.Renew}, wire.AckGiveBack: {Action: queue.GiveBack},
	wire.AckLater: {Action: queue.GiveBack, State: queue.Retrying},
}

// receiving is one request of a queue's worker.
type receiving struct {
	conn    *conn
	request wire.ReceiveRequest
	reply   wire.ReceiveReply
	batches []byte
	reading bool // see workers.beginRead
}

// serveReceive counts only a request that waits as a poll, so that the limit on polls never refuses acknowledgements.
func serveReceive(ctx context.Context, c *conn, r *request) {
	m, err := wire.DecodeReceiveRequest(r.body)
	switch v := (&receiving{conn: c, request: m}); {
	case err != nil || !r.whole:
		c.refuse(r, galgo.CodeInvalidCommand)
	case m.WaitMillis > 0:
		c.workers.runPoll(ctx, r, func(ctx context.Context, r *request, f *groups.Fetch) { v.serve(ctx, f.Cancel, r) })
	default:
		c.workers.run(ctx, r, func(ctx context.Context, r *request) { v.serve(ctx, ctx, r) })
	}
}

func (v *receiving) serve(ctx, waiting context.Context, r *request) {
	c, w := v.conn, v.newWork(ctx, r)
	defer v.endRead()
	var grant *dispatch.Grant
	err := w.Open(ctx)
	opened := err == nil
	if opened {
		if len(w.Acks) == 0 {
			announceThrottle(c, r, policy.Consume)
		}
		grant, err = w.Run(ctx, waiting)
	}
	refusal, status := explain(nil, err)
	r.code = cmp.Or(status, refusal.Code)
	if (!opened || len(w.Acks) == 0) && (status != galgo.CodeOK || r.code.Retriable()) { // A client retries these by itself.
		c.refuse(r, r.code)
		return
	}
	v.reply.Code, v.reply.Text, v.reply.TopicID = r.code, refusal.Reason, w.TopicID()
	for i, a := range w.Acks {
		if !opened {
			a.Code = r.code
		}
		v.addOutcome(uint32(i), &a)
		r.code = cmp.Or(r.code, a.Code)
	}
	if grant == nil {
		c.respond(r, v.reply.Append(nil))
		c.refusedWith(r.code)
		return
	}
	v.reply.Lease = wire.Lease{Partition: grant.Partition.ID, Epoch: grant.Epoch, Holder: grant.Holder}
	v.reply.LeaseMillis = uint32(grant.Lease.Milliseconds())
	for _, run := range grant.Runs {
		v.reply.Ranges = append(v.reply.Ranges, wire.LeasedRange{Range: rangeOf(run), Attempt: run.Attempts})
	}
	c.respondLong(r, v.reply.Append(nil), [][]byte{v.batches}, w.Release, lateCommit{})
	v.batches = nil // This goroutine may go on to write the response from a file.
}

func (v *receiving) newWork(ctx context.Context, r *request) *broker.Work {
	c, m := v.conn, &v.request
	w := &broker.Work{
		Conn: r.worker, Session: r.session, Topic: m.Topic, Queue: m.Queue, Max: m.Max, Growth: 1,
		Bytes: min(int(min(m.MaxBytes, receiveBytesMax)), c.responseMax/2),
		Lease: time.Duration(m.LeaseMillis) * time.Millisecond, Wait: time.Duration(min(m.WaitMillis, wire.ReceiveWaitMax)) * time.Millisecond,
	}
	for _, a := range m.Acks {
		s := ackSteps[a.Action]
		s.Epoch, s.Holder, s.From, s.To, s.Time, s.Reason = a.Epoch, a.Holder, a.First, a.End(), uint64(a.Millis), a.Reason
		w.Acks = append(w.Acks, broker.Ack{Partition: a.Partition, Step: s})
	}
	if m.Create {
		w.Creator = func() *authn.Identity { return r.worker.QueryNode(ctx, r.session).Login() }
	}
	w.Admit = func() error {
		if v.endRead(); c.Session() != r.session {
			return broker.ErrorOf(galgo.CodeUnauthenticated)
		}
		return nil
	}
	w.Encode = func(g *dispatch.Grant) func(*fetch.Messages) {
		v.reading = g.Await(c.workers.beginRead)
		return v.addMessages
	}
	return w
}

func (v *receiving) endRead() {
	if v.reading {
		v.conn.workers.endRead()
	}
	v.reading = false
}

// addMessages copies, because a few messages would otherwise hold the memory of their whole batch.
func (v *receiving) addMessages(m *fetch.Messages) {
	v.reply.Messages, v.batches = v.reply.Messages+m.Count, slices.Grow(v.batches, m.Bytes)
	for _, chunk := range m.Chunks {
		v.batches = append(v.batches, chunk...)
	}
}

func (v *receiving) addOutcome(index uint32, a *broker.Ack) {
	if a.Code != galgo.CodeOK {
		v.reply.Failures = append(v.reply.Failures, wire.AckFailure{Index: index, Range: v.request.Acks[index].Range, Code: a.Code})
	}
	for _, run := range a.Lost {
		v.reply.Failures = append(v.reply.Failures, wire.AckFailure{Index: index, Range: rangeOf(run)})
	}
}

func rangeOf(r queue.Run) wire.Range { return wire.Range{First: r.From, Count: uint32(r.Len())} }
