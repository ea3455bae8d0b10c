package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// bundleBytesMax limits the total size of the operations in a bundle. It is far below the
	// smallest frame limit that a server can have.
	bundleBytesMax = 16 << 10
	// bundleFrameMin is larger than any response to a bundle, in bytes.
	bundleFrameMin = 64 << 10
)

// bundler batches metadata operations. The server runs one metadata request per session at a time,
// so operations that queue up behind the one in flight are sent together as a bundle: one request
// number, one log entry, one sync. An operation that finds nothing in flight is sent alone.
//
// While operations are queued, one goroutine runs flush.
type bundler struct {
	calls *dispatcher

	mu       sync.Mutex
	waiting  []*queuedOp
	flushing bool

	// The result of the last probe for bundle support, and the number of its connection.
	abilities  wire.Abilities
	connection uint64
}

// queuedOp is a metadata operation that waits in the bundler.
type queuedOp struct {
	call      *call
	done      chan opResult // capacity 1; written with the mutex held
	inFlight  *inFlight     // nil while the operation is queued
	abandoned bool          // the caller has stopped waiting
	retries   bool          // a bundle has refused it for now, so it goes alone, and is retried like any request
}

// needs returns the ability with which a server takes the operation in a bundle. Only those with the same share one.
func (r *queuedOp) needs() wire.Abilities {
	switch {
	case r.retries:
		return 0
	case schema.Operation(r.call.header.Operation).ChangesMembers():
		return wire.AbilityBundledMembers
	}
	return wire.AbilityBundles
}

// opResult ends the wait of a queuedOp.
type opResult struct {
	alone   bool // the operation holds the metadata turn, and its caller must send it as a separate request
	payload []byte
	err     error
}

// inFlight is a bundle that was sent. It is cancelled when all its callers have stopped waiting.
type inFlight struct {
	callers int
	cancel  context.CancelFunc
}

func (b *bundler) accepts(k *call) bool {
	return schema.Operation(k.header.Operation).Bundles() && len(k.frame) <= bundleBytesMax && b.calls.frameMax >= bundleFrameMin
}

// do runs a metadata operation, in a bundle if it has to wait and otherwise alone.
func (b *bundler) do(ctx context.Context, k *call) (response, error) {
	end := opResult{alone: true}
	if r := b.enqueue(k); r != nil {
		select {
		case end = <-r.done:
		case <-ctx.Done():
			end = b.abandon(ctx, r)
		}
	}
	if end.alone {
		k.hasTurn = true
		return b.calls.do(ctx, k)
	}
	b.calls.frames.put(k.frame)
	return response{payload: end.payload}, end.err
}

// enqueue queues an operation. It returns nil if no metadata request was in flight: the caller then
// holds the metadata turn, the right to send the next one.
func (b *bundler) enqueue(k *call) *queuedOp {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.flushing {
		select {
		case b.calls.metadataTurn <- struct{}{}:
			return nil
		default:
		}
		b.flushing = true
		go b.flush()
	}
	b.probeSupport()
	r := &queuedOp{call: k, done: make(chan opResult, 1)}
	b.waiting = append(b.waiting, r)
	return r
}

// probeSupport asks the server in the background whether it supports bundles, unless that is known
// for this connection. No operation waits for the response. The caller holds the mutex.
func (b *bundler) probeSupport() {
	connection := b.calls.pending.connection()
	if b.connection == connection {
		return
	}
	b.abilities, b.connection = 0, connection
	go func() {
		abilities, _ := b.calls.abilities(context.Background()) // A server that refuses the call has none.
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.connection == connection {
			b.abilities = abilities
		}
	}()
}

// abilities requests the optional features of the server. Apache Iggy refuses the command.
func (d *dispatcher) abilities(ctx context.Context) (wire.Abilities, error) {
	a, err := d.do(ctx, d.newCall("get abilities", wire.CommandGetAbilities, nil))
	if err != nil {
		return 0, err
	}
	return wire.DecodeAbilities(a.payload)
}

// abandon ends the wait of a caller whose context is done.
func (b *bundler) abandon(ctx context.Context, r *queuedOp) opResult {
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case end := <-r.done:
		return end
	default:
	}
	r.abandoned = true
	err := &Error{Call: r.call.name, Err: b.calls.withConnErr(b.calls.interrupted(ctx))}
	if r.inFlight == nil {
		b.waiting = slices.DeleteFunc(b.waiting, func(w *queuedOp) bool { return w == r })
		return opResult{err: err}
	}
	r.inFlight.callers--
	if r.inFlight.callers == 0 {
		r.inFlight.cancel()
	}
	err.Outcome = Unknown
	return opResult{err: err}
}

// flush sends the queued operations, each time it gets the metadata turn, until the queue is empty.
func (b *bundler) flush() {
	for more := true; more; {
		b.calls.metadataTurn <- struct{}{}
		runtime.Gosched() // callers that just got their results can queue their next operations for this bundle
		ctx, cancel := context.WithCancel(context.Background())
		var ops []*queuedOp
		var k *call
		k, ops, more = b.nextRequest(cancel)
		if k != nil {
			a, err := b.calls.do(ctx, k)
			b.complete(ops, a.payload, err)
		}
		cancel()
	}
}

// nextRequest passes on the metadata turn, which the caller holds: to the bundle that it returns,
// or to the first queued operation, which is then sent alone. If the queue is empty it releases the
// turn.
func (b *bundler) nextRequest(cancel context.CancelFunc) (k *call, ops []*queuedOp, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		b.flushing = false
		<-b.calls.metadataTurn
		return nil, nil, false
	}
	b.probeSupport()
	parts := b.next()
	if len(parts) < 2 || b.calls.pending.connErr() != nil { // the next server may not support bundles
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
	k = b.calls.newCall("bundle", wire.CommandBundle, parts)
	k.hasTurn = true
	return k, ops, true
}

// next moves the operations that can share a bundle with the first to the front of the queue, and returns those that fit.
func (b *bundler) next() (parts schema.Bundle) {
	needed := b.waiting[0].needs()
	if b.abilities&needed == 0 {
		return nil
	}
	var alike, others []*queuedOp
	for _, r := range b.waiting {
		if r.needs() == needed {
			alike = append(alike, r)
		} else {
			others = append(others, r)
		}
	}
	bytes := 0
	for _, r := range alike[:min(len(alike), schema.BundleMax)] {
		body := r.call.frame[wire.HeaderSize:]
		bytes += len(body)
		if bytes > bundleBytesMax {
			break
		}
		parts = append(parts, schema.Part{Operation: schema.Operation(r.call.header.Operation), Body: body})
	}
	if len(others) > 0 { // They go before the rest, so that no kind keeps the other waiting.
		b.waiting = slices.Concat(alike[:len(parts)], others, alike[len(parts):])
	}
	return parts
}

// complete delivers the results of a bundle. Operations that the server did not run return to the
// front of the queue.
func (b *bundler) complete(ops []*queuedOp, payload []byte, err error) {
	var results schema.Bundle
	if err == nil {
		results, err = decodeResults(ops, payload)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var again []*queuedOp
	for i, r := range ops {
		r.inFlight = nil
		switch {
		case r.abandoned:
		case err != nil:
			r.done <- opResult{err: failedInBundle(r.call, err)}
		case i >= len(results):
			again = append(again, r)
		case results[i].Code == galgo.CodeTransientNotAccepted:
			r.retries, again = true, append(again, r)
		case results[i].Code != galgo.CodeOK:
			r.done <- opResult{err: &Error{Call: r.call.name, Err: r.call.explainDenial(wire.Rejection(results[i].Code))}}
		default:
			r.done <- opResult{payload: results[i].Body}
		}
	}
	if len(again) > 0 {
		b.waiting = append(again, b.waiting...)
	}
}

// decodeResults decodes the response to a bundle. It has results for a non-empty prefix of ops.
func decodeResults(ops []*queuedOp, payload []byte) (schema.Bundle, error) {
	results, err := schema.DecodeBundle(payload)
	for i := 0; err == nil && i < len(results); i++ {
		if i == len(ops) || requestOperation(wire.Operation(results[i].Operation)) != ops[i].call.header.Operation {
			err = fmt.Errorf("result %d of a bundle is for an operation that was not sent: %v", i, results[i].Operation)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return results, nil
}

// failedInBundle returns the error of an operation whose whole bundle failed. Even if the bundle
// was applied, the outcome of the single operation is unknown.
func failedInBundle(k *call, err error) error {
	outcome := unknownIf(OutcomeOf(err) != NotApplied)
	if e, ok := errors.AsType[*Error](err); ok {
		err = e.Err
	}
	return &Error{Call: k.name, Outcome: outcome, Err: err}
}
