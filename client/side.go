package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// The pauses before a side connection is opened again, after it was lost and after it could not be opened.
	sideLostPause        = time.Second
	sideUnreachablePause = 10 * time.Second
	// A side connection is closed when a call has waited for sideSilence without a byte, or after sideIdle without calls.
	sideSilence = probeAfter + probeTimeout
	sideIdle    = 5 * time.Minute
)

// errSideLost ends the attempts of the calls on a side connection, which then go to the main one.
var errSideLost = errors.New("client: the side connection is lost")

// side is a connection to another node of the cluster. It has the client id of the main connection, and takes no session
// of its own. It is never opened again: the routes make a new one.
type side struct {
	*connector
	open, used atomic.Bool
}

func newSide(r *routes, address string) *side {
	c := &connector{opts: r.main.opts, id: r.main.id, pending: newPendingCalls(r.calls.releaseAbandoned), newHeartbeat: r.calls.newHeartbeat}
	c.opts.addresses = []string{address}
	return &side{connector: c}
}

// run opens the connection and serves it until it ends. It returns the pause before the next attempt.
func (s *side) run(r *routes, address string) time.Duration {
	l, err := s.connectAs(r.ctx, address, r.main.session.Load())
	if err != nil {
		if refused(err, galgo.CodeUnauthenticated) { // The password has changed, and more attempts would be throttled.
			r.disable()
		}
		return sideUnreachablePause
	}
	ctx, cancel := context.WithCancel(r.ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		s.awaitSilence(ctx, l)
	})
	s.open.Store(true)
	err = s.serve(ctx, l)
	s.open.Store(false)
	cancel()
	watcher.Wait()
	s.pending.disconnected(err)
	s.pending.fail(errSideLost)
	return sideLostPause
}

// awaitSilence returns when the connection should be closed. Unlike for the main one, that costs little if the server is
// only slow.
func (s *side) awaitSilence(ctx context.Context, l *serverConn) {
	used := time.Now()
	for sleep(ctx, probeAfter/2) == nil && time.Since(s.silentSince(l)) < sideSilence && time.Since(used) < sideIdle {
		if s.used.Swap(false) {
			used = time.Now()
		}
	}
}

func (s *side) connectAs(ctx context.Context, address string, session uint64) (*serverConn, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.connectTimeout)
	defer cancel()
	l, err := s.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { l.conn.Close() })
	defer stop()
	h := wire.RequestHeader{Client: s.id, Operation: wire.OperationNonReplicated, Command: wire.CommandOpenSide}
	body := wire.OpenSideRequest{Client: s.id, Session: session, Login: s.registerFrame(s.id)[wire.HeaderSize:]}
	var reply []byte
	if _, err = l.conn.Write(h.AppendFrame(nil, body.Append(nil))); err == nil {
		reply, err = wire.ReadFrame(l.in, l.header[:], wire.FrameLimits{SizeMax: s.opts.frameMax})
	}
	if err == nil {
		_, _, err = wire.ParseReply(reply)
	}
	if err != nil {
		l.conn.Close()
		return nil, fmt.Errorf("open a side connection to %s: %w", address, err)
	}
	l.session = session
	return l, nil
}

// start begins the first attempt of a call, on its side connection if that is still open.
func (d *dispatcher) start(ctx context.Context, k *call) error {
	if k.side == nil {
		return d.submit(k)
	}
	if k.side.submit(k) == nil {
		return nil
	}
	return d.fallBack(ctx, k)
}

// failedAtSide reports whether a call should go to the main connection after this result. A read from a node that is no
// longer the primary may lack what the client has written.
func failedAtSide(k *call, a *response) bool {
	code, _ := galgo.CodeOf(a.err)
	return k.side != nil && (a.final || code.Retriable() || code == galgo.CodeUnauthenticated || code == galgo.CodeStaleClient ||
		a.err == nil && k.rule == retryAlways && a.header.Context == wire.ContextSpread)
}

// fallBack begins an attempt on the main connection. A send keeps its number, so the partition stores it once.
func (d *dispatcher) fallBack(ctx context.Context, k *call) error {
	if k.side.pending.writing(k) { // The writer of the side connection still reads the frame.
		k.side.writer.await()
	}
	k.side, k.seq = nil, 0
	if k.rule != retryIdempotent {
		k.number = 0
	}
	if err := d.awaitBarrier(ctx, k); err != nil {
		return err
	}
	return d.pending.submit(k)
}

// pendingOf returns the calls of the connection that a call uses.
func (d *dispatcher) pendingOf(k *call) *pendingCalls {
	if k.side != nil {
		return k.side.pending
	}
	return d.pending
}
