package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

// workerRetry is the pause of a waiting worker while its queue is unavailable.
const workerRetry = 50 * time.Millisecond

// Clients cut reasons to the public limit.
const _ = uint(queue.ReasonMax - galgo.QueueReasonMax)

// Ack is an acknowledgement of a worker, and its outcome.
type Ack struct {
	Partition uint32
	queue.Step

	Code galgo.Code
	Lost []queue.Run // the offsets whose lease has ended, if Code is CodeOK
}

// Failed reports whether any part of the acknowledgement has not taken effect, or may not have.
func (a Ack) Failed() bool { return a.Code != galgo.CodeOK || len(a.Lost) > 0 }

// Work is one request of a worker over /v1 or galgo's own protocol. It acknowledges messages, receives others, or both.
type Work struct {
	Conn         *Conn
	Session      *Session
	Topic, Queue string
	Acks         []Ack
	// Strict is for a client that neither retries nor gets a partial result. If an acknowledgement fails, it receives nothing.
	Strict bool

	Max         uint32 // 0 receives nothing
	Bytes       int
	Lease, Wait time.Duration
	// Creator, unless it is nil, is asked for the user who creates a queue that is missing.
	Creator func() *authn.Identity
	// Admit is called during a wait, and before messages are read. Its error ends the request.
	Admit func() error
	// Encode returns the function that copies the messages of a grant into a response, which may be Growth times their size.
	Encode func(*dispatch.Grant) func(*fetch.Messages)
	Growth int64

	found  Queue
	charge int64
}

// Open looks up the queue. After an error nothing was acknowledged.
func (w *Work) Open(ctx context.Context) error {
	if w.Lease != 0 && (w.Lease < queues.LeaseMin || w.Lease > queues.LeaseMax) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "the lease is %v, want 1s to 12h", w.Lease)
	}
	err := w.find(ctx)
	switch code, _ := galgo.CodeOf(err); {
	case code == galgo.CodeConsumerGroupNameNotFound && w.Creator != nil && len(w.Acks) == 0:
		who := w.Creator()
		if who == nil {
			return ErrorOf(galgo.CodeUnauthenticated)
		}
		if _, err := w.Conn.EnsureQueue(ctx, who, w.found.In.Topic, queues.Definition{Name: w.Queue}); err != nil {
			return err
		}
	case err != nil || !slices.ContainsFunc(w.Acks, w.lacksPartition):
		return err
	case !w.Conn.Refresh(ctx): // Another node may have delivered from a new partition.
		return ErrorOf(galgo.CodeTransientNotAccepted)
	}
	return w.find(ctx)
}

func (w *Work) find(ctx context.Context) (err error) {
	w.found, err = FindQueue(ctx, w.Conn, w.Session, w.Topic, w.Queue, policy.ACLRead)
	return err
}

// TopicID returns the id of the topic, or zeros if it was not found.
func (w *Work) TopicID() (id topicname.ID) {
	if w.found.Queue != nil {
		id = w.found.In.id()
	}
	return id
}

func (w *Work) lacksPartition(a Ack) bool { return a.Partition >= uint32(len(w.found.Sources)) }

// Run follows Open. It fills in the outcomes of Acks, and returns what it has encoded, or nil. The error concerns only the
// receiving. waiting ends a wait early, and must end with ctx.
func (w *Work) Run(ctx, waiting context.Context) (*dispatch.Grant, error) {
	if len(w.Acks) > 0 {
		if g := w.acknowledge(ctx); g != nil {
			return w.read(g)
		}
		if w.Wait == 0 || slices.ContainsFunc(w.Acks, Ack.Failed) {
			return nil, nil
		}
	}
	if w.Max == 0 {
		return nil, nil
	}
	if w.Wait == 0 {
		return w.receive(ctx, time.Time{})
	}
	end := groups.CountWaitingWorker(w.Conn.Consumer(), w.Session.Actor.User, len(w.found.Sources))
	if end != nil {
		defer end()
		return w.await(waiting)
	}
	if g, err := w.receive(ctx, time.Time{}); g != nil || err != nil {
		return g, err
	}
	return nil, galgo.Errorf(galgo.CodeDeferredPollCapacityExceeded, "the workers and polls that wait at this node have reached limits.%s, or the user's share of it", groups.LimitWaitingPolls)
}

// Release frees the memory of the response. Any goroutine may call it.
func (w *Work) Release() {
	w.Conn.Fetcher().ResponsePool().Release(w.charge)
	w.charge = 0
}

// acknowledge takes messages in the same op if it can. It does not wait for any, so that a worker learns at once of a lost lease.
func (w *Work) acknowledge(ctx context.Context) (g *dispatch.Grant) {
	changes, acks := w.changes()
	d := w.Conn.Dispatch(ctx, w.Session.Actor)
	if w.Max > 0 && !w.Conn.Fetcher().IsThrottled(w.Session.Actor) && w.awaitQuota(ctx) {
		g, _ = d.Receive(w.request(time.Time{}, changes))
	} else {
		d.Apply(changes)
	}
	if noteOutcomes(changes, acks); !w.Strict || !slices.ContainsFunc(w.Acks, Ack.Failed) {
		return g
	}
	if g != nil {
		g.GiveBack()
	}
	d.RetryRefused(changes)
	noteOutcomes(changes, acks)
	return nil
}

// changes returns a change for each partition, and the acknowledgements of its steps.
func (w *Work) changes() (changes []dispatch.Change, acks [][]*Ack) {
	places := map[uint32]int{}
	for i := range w.Acks {
		a := &w.Acks[i]
		if w.lacksPartition(*a) || a.Epoch == 0 { // The epoch 0 would match any.
			a.Lost = []queue.Run{{From: a.From, To: a.To}}
			continue
		}
		at, ok := places[a.Partition]
		if !ok {
			at, places[a.Partition] = len(changes), len(changes)
			changes, acks = append(changes, dispatch.Change{Source: w.found.Sources[a.Partition]}), append(acks, nil)
		}
		if a.Action == queue.Renew {
			a.Time = min(a.Time, dispatch.Millis(queues.LeaseMax))
		}
		changes[at].Steps, acks[at] = append(changes[at].Steps, a.Step), append(acks[at], a)
	}
	return changes, acks
}

func noteOutcomes(changes []dispatch.Change, acks [][]*Ack) {
	for i, change := range changes {
		for j, a := range acks[i] {
			if a.Code = change.Code; a.Code == galgo.CodeOK {
				a.Lost = change.Results[j].Runs
			}
		}
	}
}

// request has a new holder, so that an old acknowledgement never matches a later lease of the same message.
func (w *Work) request(until time.Time, changes []dispatch.Change) dispatch.Request {
	return dispatch.Request{
		Sources: w.found.Sources, Holder: w.Conn.broker.dispatch.NewHolder(), Max: w.Max, Bytes: w.Bytes, Lease: w.Lease,
		Until: until, KeepsWaiting: w.keepsWaiting, Changes: changes,
	}
}

// keepsWaiting reports whether the login, the rights, the quota and the topic of a waiting worker are as they were.
func (w *Work) keepsWaiting() bool {
	view := w.Conn.View()
	e, err := topicNamed(view, w.Session, w.Topic)
	return err == nil && e.Topic == w.found.In.Topic && view.AllowsQueue(w.Session.Actor, policy.ACLRead, e.Topic, w.Queue) &&
		!w.Conn.Fetcher().IsThrottled(w.Session.Actor) && !w.Conn.broker.CannotServe() && w.Admit() == nil
}

func (w *Work) awaitQuota(ctx context.Context) bool {
	bytes, ok := w.Conn.Fetcher().AwaitQuota(ctx, w.Session.Actor, w.Bytes)
	if ok {
		w.Bytes = bytes
	}
	return ok
}

// await rides out a failover that ends within the wait.
func (w *Work) await(ctx context.Context) (*dispatch.Grant, error) {
	timers := w.Conn.broker.clock
	for end := timers.Now().Add(w.Wait); ; {
		now := timers.Now()
		g, err := w.receive(ctx, end)
		switch code, _ := galgo.CodeOf(err); {
		case g != nil, ctx.Err() != nil:
			return g, nil
		case !timers.Now().Before(end), err != nil && (!code.Retriable() || w.Conn.broker.CannotServe()):
			return nil, err
		case timers.Now().Sub(now) < workerRetry:
			clock.Sleep(ctx, timers, workerRetry)
		}
		if err := cmp.Or(w.Admit(), w.find(ctx)); err != nil {
			return nil, err
		}
	}
}

func (w *Work) receive(ctx context.Context, until time.Time) (*dispatch.Grant, error) {
	for w.awaitQuota(ctx) {
		g, code := w.Conn.Dispatch(ctx, w.Session.Actor).Receive(w.request(until, nil))
		if g == nil {
			return nil, ErrorOf(code)
		}
		if g, err := w.read(g); g != nil || err != nil {
			return g, err
		}
	}
	return nil, ErrorOf(galgo.CodeTransientNotAccepted)
}

// read returns neither a grant nor an error if the messages no longer exist.
func (w *Work) read(g *dispatch.Grant) (*dispatch.Grant, error) {
	if err := w.Admit(); err != nil {
		g.GiveBack()
		return nil, err
	}
	f, encode, size := w.Conn.Fetcher(), w.Encode(g), 0
	if len(g.Runs) == 0 { // Encode has given them back.
		return nil, ErrorOf(galgo.CodeTransientNotAccepted)
	}
	charge, capacity, ok := g.Reserve(w.Growth*g.Log.Stats.MeanSize(), w.Growth*g.Size())
	if !ok {
		return nil, ErrorOf(galgo.CodeTransientNotAccepted)
	}
	code := g.Read(min(w.Bytes, int(capacity/w.Growth)), func(m *fetch.Messages) {
		size += m.Bytes
		encode(m)
	})
	w.charge = w.Growth * int64(size)
	f.ResponsePool().Adjust(w.charge - charge)
	if len(g.Runs) == 0 {
		return nil, ErrorOf(code)
	}
	f.Charge(w.Session.Actor, size)
	return g, nil
}
