package client

import (
	"context"
	"fmt"
	"time"

	"galgo"
)

// Bounds of the backoff before a retry that the server has requested.
const (
	retryDelayMin = 10 * time.Millisecond
	retryDelayMax = 250 * time.Millisecond
)

// do runs a call until the server sends a response that is not retriable, ctx is done, or the retry
// budget is exhausted. The caller owns the frame of the response.
func (c *Client) do(ctx context.Context, k *call) (response, error) {
	if c.mayBundle(k) {
		return c.doBundled(ctx, k)
	}
	return c.doAlone(ctx, k)
}

// doAlone runs a call as a separate request, without bundling.
func (c *Client) doAlone(ctx context.Context, k *call) (response, error) {
	if err := c.begin(ctx, k); err != nil {
		return response{}, err
	}
	return c.finish(ctx, k)
}

// begin waits until a call may be sent, and submits it. If begin succeeds, the caller must call
// finish.
func (c *Client) begin(ctx context.Context, k *call) error {
	if err := c.checkSize(k); err != nil {
		return &Error{Call: k.name, Err: err}
	}
	if err := c.acquire(ctx, k); err != nil {
		return &Error{Call: k.name, Err: err}
	}
	if err := c.pending.submit(k); err != nil {
		c.releaseCall(k)
		return &Error{Call: k.name, Err: err}
	}
	return nil
}

// acquire waits for a slot, and before that for the call's turn: the metadata turn, or a number
// from the send window.
func (c *Client) acquire(ctx context.Context, k *call) error {
	if !k.hasTurn && !c.acquireTurn(ctx, k) {
		return c.interrupted(ctx)
	}
	select {
	case c.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
	case <-c.done:
	}
	c.passTurn(k)
	return c.interrupted(ctx)
}

func (c *Client) acquireTurn(ctx context.Context, k *call) bool {
	switch k.rule {
	case retryIdempotent:
		k.number = c.window.acquire(ctx, c.done)
		return k.number != 0
	case retryInSession:
		select {
		case c.metadataTurn <- struct{}{}:
		case <-ctx.Done():
			return false
		case <-c.done:
			return false
		}
	}
	return true
}

// interrupted returns why a wait ended: the client has failed or is closed, or ctx is done.
func (c *Client) interrupted(ctx context.Context) error {
	if err := c.pending.terminalErr(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// passTurn releases the metadata turn or the send number of a call that will not be retried.
func (c *Client) passTurn(k *call) {
	switch k.rule {
	case retryIdempotent:
		c.window.release(k.number)
	case retryInSession:
		<-c.metadataTurn
	}
}

// releaseCall frees the frame, the slot and the turn of a call that is not pending.
func (c *Client) releaseCall(k *call) {
	if !c.pending.writing(k) {
		c.frames.put(k.frame)
	}
	<-c.slots
	c.passTurn(k)
}

// finish waits for the response to a call that begin has submitted, and retries as needed.
func (c *Client) finish(ctx context.Context, k *call) (response, error) {
	budget := time.NewTimer(c.opts.retryBudget)
	defer budget.Stop()
	delay := retryDelayMin
	for {
		a, err := c.await(ctx, k, budget.C)
		if err != nil { // the call stays pending, and keeps its slot, until its response arrives
			c.passTurn(k)
			return response{}, err
		}
		if a.err == nil || a.final || !c.shouldRetry(k, a) {
			return c.result(k, a)
		}
		if err := c.backOff(ctx, jitter(delay), budget.C); err != nil {
			return c.result(k, response{err: fmt.Errorf("%w: %w", err, a.err)})
		}
		delay = min(2*delay, retryDelayMax)
		if err := c.pending.submit(k); err != nil {
			return c.result(k, response{err: fmt.Errorf("%w: %w", err, a.err)})
		}
	}
}

// await waits for the result of one attempt. After an error the call is abandoned.
func (c *Client) await(ctx context.Context, k *call, budget <-chan time.Time) (response, error) {
	var err error
	select {
	case a := <-k.done:
		return a, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-budget:
		err = ErrRetryBudget
	}
	a, ended, outcome := c.pending.abandon(k)
	if ended {
		return a, nil
	}
	return response{}, &Error{Call: k.name, Outcome: outcome, Err: c.withConnErr(err)}
}

// withConnErr adds the connection error to err, if the client is disconnected.
func (c *Client) withConnErr(err error) error {
	if connErr := c.pending.connErr(); connErr != nil {
		return fmt.Errorf("%w: %w", err, connErr)
	}
	return err
}

func (c *Client) backOff(ctx context.Context, d time.Duration, budget <-chan time.Time) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-budget:
		return ErrRetryBudget
	case <-c.done:
		return c.pending.terminalErr()
	}
}

// shouldRetry reports whether the call should be retried after this response, and prepares the
// retry.
func (c *Client) shouldRetry(k *call, a response) bool {
	code, _ := galgo.CodeOf(a.err)
	switch {
	case code == galgo.CodeTransientNotCommitted:
		if k.rule == retryNever {
			return false
		}
		c.pending.markMaybeApplied(k)
		return true
	case code == galgo.CodeTransientNotAccepted:
		return true
	case code == galgo.CodeUnauthenticated || code == galgo.CodeStaleClient:
		// The server does not have the session, so it has applied nothing. Log in again.
		if !c.opts.hasCredentials() {
			return false
		}
		select {
		case c.unknownSession <- k.header.Session:
		default: // another call has already reported a session
		}
		return true
	}
	return false
}

// result releases a call and returns the result for its caller.
func (c *Client) result(k *call, a response) (response, error) {
	answered := a.header.Operation != 0
	outcome := k.outcome(a.err, answered)
	if k.succeededWithoutResult(&a) {
		outcome = Applied
	}
	c.releaseCall(k)
	if a.err != nil {
		return response{}, &Error{Call: k.name, Outcome: outcome, Err: a.err}
	}
	return a, nil
}
