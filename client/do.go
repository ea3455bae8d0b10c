package client

import (
	"context"
	"fmt"
	"time"

	"galgo"
)

// Delays before a call is repeated because the server asks for it.
const (
	retryDelayMin = 10 * time.Millisecond
	retryDelayMax = 250 * time.Millisecond
)

// do runs a call to its end: until the server has answered and does not ask to repeat
// it, ctx ends or the retry budget is spent. The caller owns the answer's frame.
func (c *Client) do(ctx context.Context, k *call) (response, error) {
	if c.mayBundle(k) {
		return c.doBundled(ctx, k)
	}
	return c.doAlone(ctx, k)
}

// doAlone is do for a call that is a request of its own.
func (c *Client) doAlone(ctx context.Context, k *call) (response, error) {
	if err := c.begin(ctx, k); err != nil {
		return response{}, err
	}
	return c.finish(ctx, k)
}

// begin submits a call as soon as it may go out. After an error the call is over;
// otherwise finish must follow.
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

// acquire waits until a call may go out: for its turn among its kind, and for a slot.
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

// interrupted is why a wait ended: the client's end or that of ctx.
func (c *Client) interrupted(ctx context.Context) error {
	if err := c.pending.terminalErr(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// passTurn lets the next call of the kind go out. This one is not repeated any more.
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

// finish waits for the answer to a call that begin submitted.
func (c *Client) finish(ctx context.Context, k *call) (response, error) {
	budget := time.NewTimer(c.opts.retryBudget)
	defer budget.Stop()
	delay := retryDelayMin
	for {
		a, err := c.await(ctx, k, budget.C)
		if err != nil { // the call stays pending, with its slot, until it is answered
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

// await waits for the end of a round. After an error the call is abandoned.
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

// withConnErr adds to the end of a wait why there is no connection, if there is none.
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

// shouldRetry reports whether the call should be sent again after this answer, and prepares
// for it.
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
		// The server does not have the session, so it has done nothing. Sign in again.
		if !c.opts.hasCredentials() {
			return false
		}
		select {
		case c.unknownSession <- k.header.Session:
		default: // another call has reported a session
		}
		return true
	}
	return false
}

// result ends a call and returns what its caller gets.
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
