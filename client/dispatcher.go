package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/clock"
)

// Bounds of the backoff before a retry that the server has requested.
const (
	retryDelayMin = 10 * time.Millisecond
	retryDelayMax = 250 * time.Millisecond
)

// dispatcher runs calls. It applies flow control, submits each call to pendingCalls, waits for the
// response, and retries after retriable errors. It never touches a connection: the connector writes
// what is pending.
type dispatcher struct {
	id          galgo.ClientID
	frameMax    uint32
	retryBudget time.Duration
	canLogin    bool            // the client has credentials, so it can replace a lost session
	done        <-chan struct{} // closed when the connector has stopped

	pending *pendingCalls
	submit  func(*call) error // starts the first attempt of a call
	routes  *routes
	frames  framePool
	slots   chan struct{} // one token per call in flight
	// metadataTurn holds a token while a metadata operation is in flight. The server runs one per
	// client at a time, and deduplicates only the latest.
	metadataTurn chan struct{}
	window       *window
	refusals     refusalTimer
}

func newDispatcher(id galgo.ClientID, o *options, done <-chan struct{}, submit func(*call) error) *dispatcher {
	d := &dispatcher{
		id: id, frameMax: o.frameMax, retryBudget: o.retryBudget, canLogin: o.hasCredentials(), done: done, submit: submit,
		slots: make(chan struct{}, o.inFlight), metadataTurn: make(chan struct{}, 1), window: newWindow(),
	}
	d.pending = newPendingCalls(d.releaseAbandoned)
	return d
}

// do runs a call until the server sends a response that is not retriable, ctx is done, or the retry
// budget is exhausted. The caller owns the frame of the response.
func (d *dispatcher) do(ctx context.Context, k *call) (response, error) {
	if err := d.begin(ctx, k); err != nil {
		return response{}, err
	}
	return d.finish(ctx, k)
}

// begin waits until a call may be sent, and submits it. If begin succeeds, the caller must call
// finish.
func (d *dispatcher) begin(ctx context.Context, k *call) error {
	if err := d.checkSize(k); err != nil {
		return &Error{Call: k.name, Err: err}
	}
	if k.route.partitions != nil && !k.staysAtMain {
		k.side = d.routes.sideFor(k.route.topic, k.route.partitions[0])
	}
	if k.side == nil {
		if err := d.awaitBarrier(ctx, k); err != nil {
			return &Error{Call: k.name, Err: err}
		}
	}
	if err := d.acquire(ctx, k); err != nil {
		return &Error{Call: k.name, Err: err}
	}
	if err := d.start(ctx, k); err != nil {
		d.releaseCall(k)
		return &Error{Call: k.name, Err: err}
	}
	return nil
}

// acquire waits for the call's turn: the right to send the one metadata request in flight, or a
// request number from the produce window. It then waits for a slot under WithMaxInFlight.
func (d *dispatcher) acquire(ctx context.Context, k *call) error {
	if !k.hasTurn && !d.acquireTurn(ctx, k) {
		return d.interrupted(ctx)
	}
	if k.waits {
		return nil
	}
	select {
	case d.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
	case <-d.done:
	}
	d.passTurn(k)
	return d.interrupted(ctx)
}

func (d *dispatcher) acquireTurn(ctx context.Context, k *call) bool {
	switch k.rule {
	case retryIdempotent:
		k.number = d.window.acquire(ctx, d.done)
		return k.number != 0
	case retryInSession:
		select {
		case d.metadataTurn <- struct{}{}:
		case <-ctx.Done():
			return false
		case <-d.done:
			return false
		}
	}
	return true
}

// interrupted returns why a wait ended: the client has failed or is closed, or ctx is done.
func (d *dispatcher) interrupted(ctx context.Context) error {
	if err := d.pending.terminalErr(); err != nil {
		return err
	}
	return d.pending.throttle.explain(context.Cause(ctx))
}

// passTurn releases the metadata turn or the produce request number of a call that will not be
// retried.
func (d *dispatcher) passTurn(k *call) {
	switch k.rule {
	case retryIdempotent:
		d.window.release(k.number)
	case retryInSession:
		<-d.metadataTurn
	}
}

// releaseCall frees the frame, the slot and the turn of a call that is not pending.
func (d *dispatcher) releaseCall(k *call) {
	if !d.pendingOf(k).writing(k) {
		d.frames.put(k.frame)
	}
	if !k.waits {
		<-d.slots
	}
	d.passTurn(k)
}

// finish waits for the response to a call that begin has submitted, and retries as needed.
func (d *dispatcher) finish(ctx context.Context, k *call) (response, error) {
	budget := time.NewTimer(d.retryBudget)
	defer budget.Stop()
	var backoff clock.Backoff
	for {
		a, err := d.await(ctx, k, budget)
		if err != nil { // the call stays pending, and keeps its slot, until its response arrives
			d.passTurn(k)
			return response{}, err
		}
		throttled := k.throttled.Swap(false)
		d.routes.observe(k, &a)
		if failedAtSide(k, &a) {
			if refused(a.err, galgo.CodeTransientNotCommitted) {
				k.side.pending.markMaybeApplied(k)
			}
			if err := d.fallBack(ctx, k); err != nil {
				return d.result(k, response{err: err})
			}
			continue
		}
		if isRefusedRead(k, a.err) && !throttled {
			if k.refusedSince.IsZero() {
				k.refusedSince = time.Now()
			}
			if !k.splittable && d.refusals.expired(cmp.Or(k.wholeRefused, k.refusedSince)) {
				d.pending.reportReadRefused()
			}
		} else if a.err == nil && !k.refusedSince.IsZero() {
			d.refusals.reset()
		}
		if a.err == nil || a.final || !d.shouldRetry(k, a) {
			return d.result(k, a)
		}
		if err := d.backOff(ctx, jitter(backoff.Next(retryDelayMin, retryDelayMax)), budget.C); err != nil {
			return d.result(k, response{err: d.pending.throttle.explain(fmt.Errorf("%w: %w", err, a.err))})
		}
		if err := d.pending.submit(k); err != nil {
			return d.result(k, response{err: fmt.Errorf("%w: %w", err, a.err)})
		}
	}
}

// await waits for the result of one attempt. After an error the call is abandoned.
//
// The budget stands still while a response arrives, which may be this one or one before it. Otherwise a large batch could never
// be read on a slow network, because each attempt would be given up.
func (d *dispatcher) await(ctx context.Context, k *call, budget *time.Timer) (response, error) {
	var err error
	receiving := &d.pendingOf(k).receiving
	for credited := receiving.Load(); err == nil; {
		select {
		case a := <-k.done:
			return a, nil
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-budget.C:
			more := receiving.Load() - credited
			if more <= 0 {
				err = ErrRetryBudget
			}
			credited += more
			budget.Reset(time.Duration(more))
		}
	}
	a, ended, outcome := d.pendingOf(k).abandon(k)
	if ended {
		return a, nil
	}
	return response{}, &Error{Call: k.name, Outcome: outcome, Err: d.pendingOf(k).throttle.explain(d.withConnErr(err))}
}

// withConnErr adds the connection error to err, if the client is disconnected, and the quota, if it is throttled.
func (d *dispatcher) withConnErr(err error) error {
	if connErr := d.pending.connErr(); connErr != nil {
		err = fmt.Errorf("%w: %w", err, connErr)
	}
	return d.pending.throttle.explain(err)
}

func (d *dispatcher) backOff(ctx context.Context, delay time.Duration, budget <-chan time.Time) error {
	t := time.NewTimer(delay)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-budget:
		return ErrRetryBudget
	case <-d.done:
		return d.pending.terminalErr()
	}
}

// shouldRetry reports whether the call should be retried after this response, and prepares the
// retry.
func (d *dispatcher) shouldRetry(k *call, a response) bool {
	code, _ := galgo.CodeOf(a.err)
	switch {
	case code == galgo.CodeTransientNotCommitted:
		if k.rule == retryNever {
			return false
		}
		d.pending.markMaybeApplied(k)
		return true
	case code == galgo.CodeTransientNotAccepted:
		return !k.splittable
	case code == galgo.CodeUnauthenticated || code == galgo.CodeStaleClient:
		// The server does not have the session, so it has applied nothing. Log in again.
		if !d.canLogin {
			return false
		}
		d.pending.reportUnknownSession(k.header.Session)
		return true
	}
	return false
}

// result releases a call and returns the result for its caller.
func (d *dispatcher) result(k *call, a response) (response, error) {
	responded := a.header.Operation != 0
	outcome := k.outcome(a.err, responded)
	if k.succeededWithoutResult(&a) {
		outcome = Applied
	}
	a.err = k.explainDenial(a.err)
	d.releaseCall(k)
	if a.err != nil {
		return response{}, &Error{Call: k.name, Outcome: outcome, Err: a.err}
	}
	return a, nil
}

// newCall returns the call for a command; body may be nil.
func (d *dispatcher) newCall(name string, command wire.Command, body schema.Body) *call {
	frame := d.frames.get(wire.HeaderSize)[:wire.HeaderSize]
	if body != nil {
		frame = body.Append(frame)
	}
	return d.newFramedCall(name, command, frame)
}

// newFramedCall returns the call for a frame that has space for the header, followed by the body.
// The kind of command (its plane) determines the retry rule.
func (d *dispatcher) newFramedCall(name string, command wire.Command, frame []byte) *call {
	k := &call{
		name:   name,
		header: wire.RequestHeader{Client: d.id, Operation: command.Operation()},
		frame:  frame,
		done:   make(chan response, 1),
	}
	switch command.Plane() {
	case wire.PlaneMetadata:
		k.rule = retryInSession
	case wire.PlanePartition:
		if command == wire.CommandSendMessages {
			k.rule = retryIdempotent
		}
	}
	if k.header.Operation == wire.OperationNonReplicated {
		k.header.Command = command
		return k
	}
	// The checksum lets the server reject a frame that was corrupted in transit, and deduplicate a
	// retried produce request.
	k.header.RequestChecksum = wire.RequestChecksum(frame[wire.HeaderSize:])
	return k
}

// checkSize refuses a call whose frame is larger than WithFrameMax.
func (d *dispatcher) checkSize(k *call) error {
	if uint64(len(k.frame)) > uint64(d.frameMax) {
		return galgo.Errorf(galgo.CodeTooBigMessagePayload, "the request is %d bytes, a frame may have at most %d: send smaller batches", len(k.frame), d.frameMax)
	}
	return nil
}

// releaseAbandoned frees the frame and the slot of a call for which no caller waits. pendingCalls
// calls it with its mutex held.
func (d *dispatcher) releaseAbandoned(k *call) {
	if !k.writing {
		d.frames.put(k.frame)
	}
	if !k.detached && !k.waits {
		<-d.slots
	}
}

// newSend returns the call that stores messages, unmodified, in a partition.
func (d *dispatcher) newSend(key topicKey, partition uint32, messages []galgo.Message) (*call, error) {
	frame := d.frames.get(2*wire.HeaderSize + batch.Size(messages))[:wire.HeaderSize]
	target := galgo.ToPartition(partition)
	frame = wire.AppendSendTarget(frame, key.stream, key.topic, target, uint32(len(messages)))
	frame, err := batch.Append(frame, messages)
	if err != nil {
		return nil, &Error{Err: err}
	}
	return d.newFramedSend(key, partition, frame), nil
}

func (d *dispatcher) newFramedSend(key topicKey, partition uint32, frame []byte) *call {
	k := d.newFramedCall("send messages", wire.CommandSendMessages, frame)
	k.routeTo(key, partition)
	return k
}

// newHeartbeat returns a ping for which no caller waits.
func (d *dispatcher) newHeartbeat() *call {
	ping := d.newCall("heartbeat", wire.CommandPing, nil)
	ping.detached = true
	return ping
}
