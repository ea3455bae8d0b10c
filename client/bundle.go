package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// bundleBytesMax bounds the bodies of a bundle, far below the smallest limit that a server may set for a frame.
	bundleBytesMax = 16 << 10
	// bundleFrameMin is more than the longest reply to a bundle, in bytes.
	bundleFrameMin = 64 << 10
	// bundleProbeInterval is how long a server's "no bundles" holds. A cluster takes them when its last node is upgraded.
	bundleProbeInterval = time.Minute
)

// bundler has the changes that wait while another is in flight. The server runs one request of a session at a
// time, so they go out together, as a bundle: one number, one op, one sync. A change that need not wait goes alone.
//
// While any wait, one goroutine runs Client.carry.
type bundler struct {
	mu       sync.Mutex
	waiting  []*queuedOp
	flushing bool

	// What the server has said about bundles, and when and over which connection it was asked.
	supported  bool
	probedAt   time.Time
	connection uint64
}

// queuedOp is a change in the hands of the bundler.
type queuedOp struct {
	call      *call
	done      chan opResult // of capacity 1; sent to under the mutex
	inFlight  *inFlight     // nil while it waits
	abandoned bool          // its caller waits no longer
}

// opResult is the end of a rider's wait.
type opResult struct {
	alone   bool // it has the turn, and is to run as a call of its own
	payload []byte
	err     error
}

// inFlight is a bundle in flight. It is given up when all its callers have gone.
type inFlight struct {
	callers int
	cancel  context.CancelFunc
}

func (c *Client) mayBundle(k *call) bool {
	return schema.Operation(k.header.Operation).Bundles() && len(k.frame) <= bundleBytesMax && c.opts.frameMax >= bundleFrameMin
}

// doBundled runs a change in a bundle, or alone.
func (c *Client) doBundled(ctx context.Context, k *call) (response, error) {
	end := opResult{alone: true}
	if r := c.enqueueOp(k); r != nil {
		select {
		case end = <-r.done:
		case <-ctx.Done():
			end = c.abandonOp(ctx, r)
		}
	}
	if end.alone {
		k.hasTurn = true
		return c.doAlone(ctx, k)
	}
	c.frames.put(k.frame)
	return response{payload: end.payload}, end.err
}

// enqueueOp has a change wait. It returns nil if it got the turn instead.
func (c *Client) enqueueOp(k *call) *queuedOp {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.flushing {
		select {
		case c.metadataTurn <- struct{}{}:
			return nil
		default:
		}
		b.flushing = true
		go c.flush()
	}
	c.probeSupport()
	r := &queuedOp{call: k, done: make(chan opResult, 1)}
	b.waiting = append(b.waiting, r)
	return r
}

// probeSupport asks the server of the present connection, unless that was done. No change waits for the answer.
// The mutex is held.
func (c *Client) probeSupport() {
	b, connection := &c.bundler, c.pending.connection()
	if b.connection == connection && (b.supported || time.Since(b.probedAt) < bundleProbeInterval) {
		return
	}
	b.supported, b.probedAt, b.connection = false, time.Now(), connection
	go func() {
		// Apache Iggy and earlier releases refuse the command.
		abilities, err := query(context.Background(), c, "get abilities", wire.CommandGetAbilities, nil, wire.DecodeAbilities)
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.connection == connection {
			b.supported = err == nil && abilities&wire.AbilityBundles != 0
		}
	}()
}

// abandonOp ends the wait of a caller whose context has ended.
func (c *Client) abandonOp(ctx context.Context, r *queuedOp) opResult {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case end := <-r.done:
		return end
	default:
	}
	r.abandoned = true
	err := &Error{Call: r.call.name, Err: c.withConnErr(c.interrupted(ctx))}
	if r.inFlight == nil {
		b.waiting = slices.DeleteFunc(b.waiting, func(w *queuedOp) bool { return w == r })
		return opResult{err: err}
	}
	if r.inFlight.callers--; r.inFlight.callers == 0 {
		r.inFlight.cancel()
	}
	err.Outcome = Unknown
	return opResult{err: err}
}

// flush sends the changes that wait, whenever it is their turn, until there are none.
func (c *Client) flush() {
	for more := true; more; {
		c.metadataTurn <- struct{}{}
		runtime.Gosched() // callers that were just answered come with their next changes, and can share this bundle
		ctx, cancel := context.WithCancel(context.Background())
		var ops []*queuedOp
		var k *call
		if k, ops, more = c.nextRequest(cancel); k != nil {
			a, err := c.doAlone(ctx, k)
			c.complete(ops, a.payload, err)
		}
		cancel()
	}
}

// nextRequest passes the turn on: to the bundle that it returns, to a change that goes alone, or back if none waits.
func (c *Client) nextRequest(cancel context.CancelFunc) (k *call, ops []*queuedOp, more bool) {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		b.flushing = false
		<-c.metadataTurn
		return nil, nil, false
	}
	c.probeSupport()
	parts := b.next()
	if len(parts) < 2 || c.pending.connErr() != nil { // the next server may be of another kind
		b.waiting[0].done <- opResult{alone: true}
		b.waiting[0], b.waiting = nil, b.waiting[1:]
		return nil, nil, true
	}
	ops = slices.Clone(b.waiting[:len(parts)])
	clear(b.waiting[:len(parts)])
	b.waiting = b.waiting[len(parts):]
	t := &inFlight{callers: len(ops), cancel: cancel}
	for _, r := range ops {
		r.inFlight = t
	}
	k = c.newCall("bundle", wire.CommandBundle, parts)
	k.hasTurn = true
	return k, ops, true
}

// next returns as many of the first changes as fit into a bundle.
func (b *bundler) next() (parts schema.Bundle) {
	if !b.supported {
		return nil
	}
	bytes := 0
	for _, r := range b.waiting[:min(len(b.waiting), schema.BundleMax)] {
		body := r.call.frame[wire.HeaderSize:]
		if bytes += len(body); bytes > bundleBytesMax {
			break
		}
		parts = append(parts, schema.Part{Operation: schema.Operation(r.call.header.Operation), Body: body})
	}
	return parts
}

// complete tells the riders how their bundle has ended. Those that did not run wait again, before all others.
func (c *Client) complete(ops []*queuedOp, payload []byte, err error) {
	var answers schema.Bundle
	if err == nil {
		answers, err = decodeResults(ops, payload)
	}
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if bundlesUnsupported(err) {
		b.supported, b.probedAt, err = false, time.Now(), nil
	}
	var again []*queuedOp
	for i, r := range ops {
		switch r.inFlight = nil; {
		case r.abandoned:
		case err != nil:
			r.done <- opResult{err: failedInBundle(r.call, err)}
		case i >= len(answers):
			again = append(again, r)
		case answers[i].Code != galgo.CodeOK:
			r.done <- opResult{err: &Error{Call: r.call.name, Err: wire.Rejection(answers[i].Code)}}
		default:
			r.done <- opResult{payload: answers[i].Body}
		}
	}
	if len(again) > 0 {
		b.waiting = append(again, b.waiting...)
	}
}

// bundlesUnsupported reports whether a bundle has not run because a node went back to an earlier release. A primary of such a
// release does not know the operation.
func bundlesUnsupported(err error) bool {
	return OutcomeOf(err) == NotApplied && (refused(err, galgo.CodeFeatureUnavailable) || refused(err, galgo.CodeInvalidCommand))
}

// decodeResults reads the answers to the first riders, at least one.
func decodeResults(ops []*queuedOp, payload []byte) (schema.Bundle, error) {
	answers, err := schema.DecodeBundle(payload)
	for i := 0; err == nil && i < len(answers); i++ {
		if i == len(ops) || requestOperation(wire.Operation(answers[i].Operation)) != ops[i].call.header.Operation {
			err = fmt.Errorf("result %d of a bundle is for an operation that was not sent: %v", i, answers[i].Operation)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return answers, nil
}

// failedInBundle is the error of a change whose bundle has failed as a whole. That a bundle was applied says nothing of
// one change.
func failedInBundle(k *call, err error) error {
	outcome := unknownIf(OutcomeOf(err) != NotApplied)
	if e, ok := errors.AsType[*Error](err); ok {
		err = e.Err
	}
	return &Error{Call: k.name, Outcome: outcome, Err: err}
}
