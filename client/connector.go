package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/clock"
)

// Delays between attempts to connect. The first attempt has none.
const (
	reconnectDelayMin = 20 * time.Millisecond
	reconnectDelayMax = time.Second
)

// connector keeps a logged-in connection to one of the client's addresses. It writes the pending calls
// to that connection, delivers the responses, and reconnects when the connection fails.
type connector struct {
	opts         options
	id           galgo.ClientID
	pending      *pendingCalls
	newHeartbeat func() *call

	writer  writer
	session atomic.Uint64 // of the latest connection
}

// writer is the sending side of the current connection. Its lock is held from taking calls off the queue until they are
// written, which keeps them in order.
type writer struct {
	sync.Mutex
	conn      *serverConn // nil between connections
	batch     []*call
	bufs      net.Buffers
	lastWrite time.Time
}

// callerWriteMax is the largest request that its caller may write. It is a quarter of the send buffer with which Linux
// starts a TCP socket (tcp_wmem).
const callerWriteMax = 4 << 10

// submit starts an attempt of a call. If it is small and the only one, the caller writes it, which saves the switch to
// the writer's goroutine. That write cannot block and so outlast the caller's context: the server has read all earlier
// requests, so the send buffer of the TCP socket is empty.
func (c *connector) submit(k *call) error {
	if err := c.pending.add(k); err != nil {
		return err
	}
	if w := &c.writer; len(k.frame) <= callerWriteMax && c.opts.dial == nil && c.opts.transport == TCP && w.TryLock() {
		defer w.Unlock()
		if w.conn != nil {
			wrote, err := c.writeQueued(k)
			if err != nil {
				w.conn.conn.Close() // The reader then ends the connection.
			}
			if wrote {
				return nil
			}
		}
	}
	c.pending.wakeWriter()
	return nil
}

// writeQueued writes the calls that pendingCalls.take returns, and reports whether there were any. The caller holds the
// writer's lock.
func (c *connector) writeQueued(only *call) (wrote bool, err error) {
	w, now := &c.writer, time.Now()
	if w.batch = c.pending.take(w.conn.session, now, w.batch[:0], only); len(w.batch) == 0 {
		return false, nil
	}
	err = w.conn.write(w.batch, w.bufs, c.opts.responseTimeout)
	c.pending.written(w.batch, time.Now())
	w.lastWrite = now
	return true, err
}

// use makes l the connection to which calls are written. With nil, it waits for a write in progress.
func (w *writer) use(l *serverConn) {
	w.Lock()
	defer w.Unlock()
	w.conn, w.lastWrite = l, time.Now()
	w.bufs = slices.Grow(w.bufs, writeCallsMax)
}

// await waits for a write in progress.
func (w *writer) await() {
	w.Lock()
	defer w.Unlock()
}

// run serves one connection after another, until ctx is done or a server permanently refuses the
// client.
func (c *connector) run(ctx context.Context, l *serverConn) {
	var r redial
	incarnation := l.incarnation
	for {
		start := time.Now()
		err := c.serve(ctx, l)
		c.pending.disconnected(err)
		if e, ok := errors.AsType[*eviction](err); ok && e.terminal() {
			c.pending.fail(err)
			return
		}
		if e, ok := errors.AsType[*moveError](err); ok {
			r.at = e.other
		}
		if time.Since(start) > reconnectDelayMax {
			r.delay.Reset()
		}
		if l, err = c.reconnect(ctx, &r); err != nil {
			c.pending.fail(err)
			return
		}
		c.pending.connected(incarnation != 0 && incarnation == l.incarnation)
		incarnation = l.incarnation
	}
}

// serve runs the reader and the writer of a connection until it is lost, and returns the cause.
func (c *connector) serve(ctx context.Context, l *serverConn) error {
	ctx, endWatch := c.watch(ctx, l.addr, func() time.Time { return c.silentSince(l) }, c.pending.readRefused)
	defer endWatch()
	stop := context.AfterFunc(ctx, func() { l.conn.Close() })
	defer stop()
	read := make(chan error, 1)
	go func() {
		err := l.read(c.pending, c.opts.frameMax)
		l.conn.Close() // unblocks a writer whose server has stopped reading
		read <- err
	}()
	c.session.Store(l.session)
	c.writer.use(l)
	err, readErr := c.write(ctx, l, read)
	l.conn.Close()
	c.writer.use(nil)
	if readErr == nil {
		readErr = <-read
	}
	if e, ok := errors.AsType[*moveError](context.Cause(ctx)); ok {
		return e
	}
	// An eviction is more informative than the write error that follows it.
	if _, ok := errors.AsType[*eviction](readErr); ok || err == nil {
		return readErr
	}
	return err
}

// silentSince returns since when a call has been waiting without a byte from the server.
func (c *connector) silentSince(l *serverConn) time.Time {
	_, sent := c.pending.oldest(time.Now())
	if read := time.Unix(0, l.readProgress.last.Load()); read.After(sent) {
		return read
	}
	return sent
}

// write sends queued calls and pings until the connection is lost. If the reader ended
// first, readErr is its error.
func (c *connector) write(ctx context.Context, l *serverConn, read <-chan error) (err, readErr error) {
	tick := time.NewTicker(c.tickInterval())
	defer tick.Stop()
	for {
		c.writer.Lock()
		wrote, err := c.writeQueued(nil)
		c.writer.Unlock()
		if err != nil {
			return err, nil
		}
		if wrote {
			continue
		}
		select {
		case <-c.pending.wake:
		case err := <-read:
			return nil, err
		case session := <-c.pending.unknownSession:
			if session == l.session {
				return fmt.Errorf("%w: the server does not know session %d", ErrDisconnected, session), nil
			}
		case <-tick.C:
			if err := c.checkLiveness(l); err != nil {
				return err, nil
			}
		case <-ctx.Done():
			return ErrClosed, nil
		}
	}
}

func (c *connector) tickInterval() time.Duration {
	d := c.opts.responseTimeout / 4
	if h := c.opts.heartbeat; h > 0 {
		d = min(d, h)
	}
	return max(d, time.Millisecond)
}

// checkLiveness returns an error if a request has exceeded the response timeout. It sends a ping if
// the connection is idle.
func (c *connector) checkLiveness(l *serverConn) error {
	c.writer.Lock()
	lastWrite := c.writer.lastWrite
	c.writer.Unlock()
	now := time.Now()
	then := now.Add(-c.opts.responseTimeout)
	if name, sent := c.pending.oldest(now); sent.Before(then) && !l.readProgress.since(then) {
		return fmt.Errorf("%w: %w: %s waited %v", ErrDisconnected, ErrAnswerTimeout, name, c.opts.responseTimeout)
	}
	if h := c.opts.heartbeat; h > 0 && now.Sub(lastWrite) >= h && c.pending.idle() {
		return c.pending.submit(c.newHeartbeat())
	}
	return nil
}

// redial is the backoff state of reconnects. A connection that is lost immediately does not reset
// the delay, so the client does not flood a server that accepts and then closes connections.
type redial struct {
	at    int           // index of the next address, modulo their number
	delay clock.Backoff // before the next attempt
}

// reconnect tries the addresses in turn until it has a connection. It gives up with ErrClosed when
// ctx is done, or with the error of a server that permanently refuses the client.
func (c *connector) reconnect(ctx context.Context, r *redial) (*serverConn, error) {
	for {
		if sleep(ctx, jitter(r.delay.Last())) != nil {
			return nil, ErrClosed
		}
		r.delay.Next(reconnectDelayMin, reconnectDelayMax)
		l, err := c.connect(ctx, c.opts.addresses[r.at%len(c.opts.addresses)])
		if err == nil {
			return l, nil
		}
		r.at++
		if ctx.Err() != nil {
			return nil, ErrClosed
		}
		if _, final := errors.AsType[*fatalLoginError](err); final {
			return nil, err
		}
		c.pending.setConnErr(err)
	}
}

// jitter returns a random time between d/2 and d, so that the clients of a restarted server do not
// all reconnect at the same moment.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }

// connectAny tries the addresses in turn. It returns the first connection, or the errors of all
// addresses. A node without a quorum refuses the login and closes the connection. Such a node is
// tried again after the others, until the connect timeout.
func (c *connector) connectAny(ctx context.Context) (*serverConn, error) {
	deadline := time.Now().Add(c.opts.connectTimeout)
	errs := make([]error, len(c.opts.addresses))
	for again := true; again; {
		again = false
		for i, addr := range c.opts.addresses {
			if errs[i] != nil && !isRetriable(errs[i]) {
				continue
			}
			l, err := c.connect(ctx, addr)
			if err == nil {
				return l, nil
			}
			if errs[i] == nil || ctx.Err() == nil {
				errs[i] = err
			}
			again = again || isRetriable(err)
		}
		again = again && time.Now().Before(deadline) && sleep(ctx, loginRetryDelay) == nil
	}
	if err := context.Cause(ctx); err != nil && !errors.Is(errors.Join(errs...), err) {
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

func isRetriable(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code.Retriable()
}

// connect dials addr and logs in, within the connect timeout.
func (c *connector) connect(ctx context.Context, addr string) (*serverConn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.connectTimeout)
	defer cancel()
	begun := time.Now()
	ctx, endWatch := c.watch(ctx, addr, func() time.Time { return begun }, nil)
	defer endWatch()
	l, err := c.dial(ctx, addr)
	if err != nil || !c.opts.hasCredentials() {
		return l, err
	}
	if err := c.login(ctx, l, c.id); err != nil {
		l.conn.Close()
		if ctx.Err() != nil && !errors.Is(err, context.Cause(ctx)) {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		return nil, fmt.Errorf("log in at %s: %w", addr, err)
	}
	return l, nil
}

func (c *connector) dial(ctx context.Context, addr string) (*serverConn, error) {
	conn, err := c.opts.connect(ctx, addr)
	if e, ok := errors.AsType[*moveError](context.Cause(ctx)); ok && err != nil {
		return nil, e // err would say that the caller has cancelled.
	}
	if err != nil {
		return nil, fmt.Errorf("%w: dial %s: %w", ErrDisconnected, addr, err)
	}
	l := &serverConn{conn: conn, addr: addr}
	l.in = bufio.NewReaderSize(progressConn{conn, &l.readProgress, &c.pending.receiving}, readBufferSize)
	return l, nil
}

// login logs in on a new connection, and retries as long as the error is retriable.
func (c *connector) login(ctx context.Context, l *serverConn, id galgo.ClientID) (err error) {
	var refused error // the last retriable error
	defer func() {
		if _, final := errors.AsType[*fatalLoginError](err); err != nil && refused != nil && !final && !errors.Is(err, refused) {
			err = fmt.Errorf("%w: %w", err, refused)
		}
	}()
	stop := context.AfterFunc(ctx, func() { l.conn.Close() })
	defer stop()
	frame := c.registerFrame(id)
	for {
		if _, err := l.conn.Write(frame); err != nil {
			return fmt.Errorf("%w: %w", ErrDisconnected, err)
		}
		reply, err := wire.ReadFrame(l.in, l.header[:], wire.FrameLimits{SizeMax: c.opts.frameMax})
		if err != nil {
			return readError(err)
		}
		payload, err := parseRegister(reply)
		if isRetriable(err) {
			refused = err
			if err := sleep(ctx, loginRetryDelay); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		return l.acceptSession(reply, payload)
	}
}

func (c *connector) registerFrame(id galgo.ClientID) []byte {
	r := wire.RegisterRequest{Client: wire.ClientVersion{
		Protocol: wire.VersionCurrent, SDKName: c.opts.name, SDKVersion: c.opts.version,
	}}
	if c.opts.token != "" {
		r.Token = &wire.TokenLogin{Token: c.opts.token, Context: wire.WantsThrottleNotices}
	} else {
		r.Password = &wire.PasswordLogin{Username: c.opts.username, Password: c.opts.password, Context: wire.WantsThrottleNotices}
	}
	body := r.Append(nil)
	h := wire.RequestHeader{Client: id, Operation: wire.OperationRegister, RequestChecksum: wire.RequestChecksum(body)}
	return h.AppendFrame(nil, body)
}
