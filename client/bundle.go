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
	// bundlesAskAgain is how long a server's "no bundles" holds. A cluster takes them when its last node is upgraded.
	bundlesAskAgain = time.Minute
)

// bundler has the changes that wait while another is in flight. The server runs one request of a session at a
// time, so they go out together, as a bundle: one number, one op, one sync. A change that need not wait goes alone.
//
// While any wait, one goroutine runs Client.carry.
type bundler struct {
	mu       sync.Mutex
	waiting  []*rider
	carrying bool

	// What the server has said about bundles, and when and over which connection it was asked.
	taken      bool
	asked      time.Time
	connection uint64
}

// rider is a change in the hands of the bundler.
type rider struct {
	call *call
	done chan arrival // of capacity 1; sent to under the mutex
	trip *trip        // nil while it waits
	gone bool         // its caller waits no longer
}

// arrival is the end of a rider's wait.
type arrival struct {
	alone   bool // it has the turn, and is to run as a call of its own
	payload []byte
	err     error
}

// trip is a bundle in flight. It is given up when all its callers have gone.
type trip struct {
	callers int
	giveUp  context.CancelFunc
}

func (c *Client) mayBundle(k *call) bool {
	return schema.Operation(k.header.Operation).Bundles() && len(k.frame) <= bundleBytesMax && c.opts.frameMax >= bundleFrameMin
}

// ride runs a change in a bundle, or alone.
func (c *Client) ride(ctx context.Context, k *call) (answer, error) {
	end := arrival{alone: true}
	if r := c.board(k); r != nil {
		select {
		case end = <-r.done:
		case <-ctx.Done():
			end = c.leave(ctx, r)
		}
	}
	if end.alone {
		k.hasTurn = true
		return c.doAlone(ctx, k)
	}
	c.frames.put(k.frame)
	return answer{payload: end.payload}, end.err
}

// board has a change wait. It returns nil if it got the turn instead.
func (c *Client) board(k *call) *rider {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.carrying {
		select {
		case c.metadataTurn <- struct{}{}:
			return nil
		default:
		}
		b.carrying = true
		go c.carry()
	}
	c.askForBundles()
	r := &rider{call: k, done: make(chan arrival, 1)}
	b.waiting = append(b.waiting, r)
	return r
}

// askForBundles asks the server of the present connection, unless that was done. No change waits for the answer.
// The mutex is held.
func (c *Client) askForBundles() {
	b, connection := &c.bundler, c.pending.connection()
	if b.connection == connection && (b.taken || time.Since(b.asked) < bundlesAskAgain) {
		return
	}
	b.taken, b.asked, b.connection = false, time.Now(), connection
	go func() {
		// Apache Iggy and earlier releases refuse the command.
		abilities, err := query(context.Background(), c, "get abilities", wire.CommandGetAbilities, nil, wire.DecodeAbilities)
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.connection == connection {
			b.taken = err == nil && abilities&wire.AbilityBundles != 0
		}
	}()
}

// leave ends the wait of a caller whose context has ended.
func (c *Client) leave(ctx context.Context, r *rider) arrival {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case end := <-r.done:
		return end
	default:
	}
	r.gone = true
	err := &Error{Call: r.call.name, Err: c.withConnErr(c.interrupted(ctx))}
	if r.trip == nil {
		b.waiting = slices.DeleteFunc(b.waiting, func(w *rider) bool { return w == r })
		return arrival{err: err}
	}
	if r.trip.callers--; r.trip.callers == 0 {
		r.trip.giveUp()
	}
	err.Outcome = Unknown
	return arrival{err: err}
}

// carry sends the changes that wait, whenever it is their turn, until there are none.
func (c *Client) carry() {
	for more := true; more; {
		c.metadataTurn <- struct{}{}
		runtime.Gosched() // callers that were just answered come with their next changes, and can share this bundle
		ctx, giveUp := context.WithCancel(context.Background())
		var riders []*rider
		var k *call
		if k, riders, more = c.load(giveUp); k != nil {
			a, err := c.doAlone(ctx, k)
			c.unload(riders, a.payload, err)
		}
		giveUp()
	}
}

// load passes the turn on: to the bundle that it returns, to a change that goes alone, or back if none waits.
func (c *Client) load(giveUp context.CancelFunc) (k *call, riders []*rider, more bool) {
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		b.carrying = false
		<-c.metadataTurn
		return nil, nil, false
	}
	c.askForBundles()
	parts := b.next()
	if len(parts) < 2 || c.pending.connErr() != nil { // the next server may be of another kind
		b.waiting[0].done <- arrival{alone: true}
		b.waiting[0], b.waiting = nil, b.waiting[1:]
		return nil, nil, true
	}
	riders = slices.Clone(b.waiting[:len(parts)])
	clear(b.waiting[:len(parts)])
	b.waiting = b.waiting[len(parts):]
	t := &trip{callers: len(riders), giveUp: giveUp}
	for _, r := range riders {
		r.trip = t
	}
	k = c.newCall("bundle", wire.CommandBundle, parts)
	k.hasTurn = true
	return k, riders, true
}

// next returns as many of the first changes as fit into a bundle.
func (b *bundler) next() (parts schema.Bundle) {
	if !b.taken {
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

// unload tells the riders how their bundle has ended. Those that did not run wait again, before all others.
func (c *Client) unload(riders []*rider, payload []byte, err error) {
	var answers schema.Bundle
	if err == nil {
		answers, err = answersTo(riders, payload)
	}
	b := &c.bundler
	b.mu.Lock()
	defer b.mu.Unlock()
	if lacksBundles(err) {
		b.taken, b.asked, err = false, time.Now(), nil
	}
	var again []*rider
	for i, r := range riders {
		switch r.trip = nil; {
		case r.gone:
		case err != nil:
			r.done <- arrival{err: failedInBundle(r.call, err)}
		case i >= len(answers):
			again = append(again, r)
		case answers[i].Code != galgo.CodeOK:
			r.done <- arrival{err: &Error{Call: r.call.name, Err: wire.Rejection(answers[i].Code)}}
		default:
			r.done <- arrival{payload: answers[i].Body}
		}
	}
	if len(again) > 0 {
		b.waiting = append(again, b.waiting...)
	}
}

// lacksBundles reports whether a bundle has not run because a node went back to an earlier release. A primary of such a
// release does not know the operation.
func lacksBundles(err error) bool {
	return OutcomeOf(err) == NotApplied && (refused(err, galgo.CodeFeatureUnavailable) || refused(err, galgo.CodeInvalidCommand))
}

// answersTo reads the answers to the first riders, at least one.
func answersTo(riders []*rider, payload []byte) (schema.Bundle, error) {
	answers, err := schema.DecodeBundle(payload)
	for i := 0; err == nil && i < len(answers); i++ {
		if i == len(riders) || requestOperation(wire.Operation(answers[i].Operation)) != riders[i].call.header.Operation {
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
