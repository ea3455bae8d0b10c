package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"galgo/internal/sys/clock"
	"galgo/internal/sys/socket"
	"galgo/internal/vsr"
)

// UnreachableWarning is logged when a node cannot be dialled.
const UnreachableWarning = "no connection to a node; retrying"

const (
	handshakeTimeout = 10 * time.Second
	writeTimeout     = 15 * time.Second // For one batch, plus one second for each MiB.
	pingInterval     = time.Second
	// idleTimeout is how long a connection may go without incoming data, or with unacknowledged
	// outgoing data, before it counts as dead.
	idleTimeout = 6 * time.Second
	backoffMin  = 50 * time.Millisecond
	backoffMax  = 3 * time.Second
)

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 3}

// outgoing is one channel to a peer. A single goroutine dials it and writes to it.
type outgoing struct {
	link    *link
	channel Channel
	queue   *queue
	retry   chan struct{} // Signaled when the peer has just connected to this node, to skip the backoff.
	refused atomic.Bool   // The peer's machine has refused the last connection.
	logged  string        // The kind of the last logged failure, to suppress repeats.

	version uint16 // The protocol version of the current connection.
	batch   []entry
	scratch []byte
}

func newOutgoing(k *link, channel Channel) *outgoing {
	q := newQueue(&k.links.queued)
	if channel >= Bulk {
		q.prepareBytes = &k.prepares
	}
	return &outgoing{link: k, channel: channel, queue: q, retry: make(chan struct{}, 1)}
}

// run keeps the channel connected whenever the link has a peer, until ctx ends.
func (o *outgoing) run(ctx context.Context) {
	for ctx.Err() == nil {
		term := o.link.currentTerm()
		if term == nil {
			select {
			case <-ctx.Done():
			case <-o.retry:
			}
			continue
		}
		both, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(term, cancel)
		retired := context.AfterFunc(o.link.links.keys.Load().trusted, cancel)
		o.keepConnected(both)
		retired()
		stop()
		cancel()
	}
}

// shouldConnect reports whether the channel should be connected. Those after Bulk follow the control channel, so that a node which
// is down is dialed and logged less often.
func (o *outgoing) shouldConnect() bool {
	return o.channel <= Bulk || o.link.links.Status(o.link.id).Accepted
}

// awaitShouldConnect waits until shouldConnect holds. It returns false if ctx ends.
func (o *outgoing) awaitShouldConnect(ctx context.Context) bool {
	for ctx.Err() == nil && !o.shouldConnect() {
		select {
		case <-ctx.Done():
		case <-o.retry:
		}
	}
	return ctx.Err() == nil
}

func (o *outgoing) keepConnected(ctx context.Context) {
	var backoff clock.Backoff
	for o.awaitShouldConnect(ctx) {
		conn, process, err := o.connect(ctx)
		o.refused.Store(errors.Is(err, syscall.ECONNREFUSED))
		if err == nil {
			began := time.Now()
			err = o.serve(ctx, conn, process)
			if time.Since(began) > backoffMax {
				backoff.Reset()
				o.logged = ""
			}
		}
		if ctx.Err() == nil && o.shouldConnect() {
			o.logFailure(err)
		}
		if !o.wait(ctx, backoff.Next(backoffMin, backoffMax)) {
			return
		}
	}
}

// wait backs off before the next attempt, and returns false if ctx ends. The delay has jitter, so
// that nodes that started together do not dial in lockstep.
func (o *outgoing) wait(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause/2 + rand.N(pause))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
	case <-o.retry:
	}
	return true
}

// retryNow ends the current backoff.
func (o *outgoing) retryNow() {
	select {
	case o.retry <- struct{}{}:
	default:
	}
}

// logFailure logs a connection failure, unless the previous one had the same cause.
func (o *outgoing) logFailure(err error) {
	kind := failureKind(err)
	if kind == o.logged || errors.Is(err, context.Canceled) {
		return
	}
	o.logged = kind
	n := o.link.node()
	o.link.links.log.Warn(UnreachableWarning, "node", n.Name, "address", n.Address, "lane", o.channel.String(), "err", err)
}

// failureKind returns a key that is equal for failures with the same cause. The error text is no
// such key, as it may contain a local port or the current time.
func failureKind(err error) string {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Sprint("lookup ", e.IsNotFound, e.IsTimeout)
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return fmt.Sprint("certificate ", e.Reason)
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Sprint(e.Op, e.Addr, e.Err)
	}
	return err.Error()
}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	detectDeadPeer(conn.(*net.TCPConn))
	return socket.Quick(conn), nil
}

// open dials a node, and returns a connection that is ready for the handshake. The end of ctx closes it, until stop is called.
func (l *Links) open(ctx context.Context, n Node) (_ net.Conn, stop func() bool, err error) {
	bare, err := l.dial(ctx, n.Address)
	if err != nil {
		return nil, nil, err
	}
	bare.SetDeadline(time.Now().Add(handshakeTimeout))
	conn := bare
	if l.o.TLS != nil {
		t := l.o.TLS.dial(bare, n)
		if err := t.HandshakeContext(ctx); err != nil {
			bare.Close()
			return nil, nil, err
		}
		conn = t
	}
	return conn, context.AfterFunc(ctx, func() { bare.Close() }), nil
}

// connect dials the peer and performs the handshake. It returns the peer's boot number, which
// identifies its process.
func (o *outgoing) connect(ctx context.Context) (_ net.Conn, process uint64, err error) {
	l := o.link.links
	conn, stop, err := l.open(ctx, o.link.node())
	if err != nil {
		return nil, 0, err
	}
	defer stop()
	_, asked := l.state()
	v, err := l.dialerHandshake(conn, o.link.id, o.channel)
	if l.isOfAnotherProcess(v.boot, asked) || errors.Is(err, ErrOutdatedDisk) {
		l.handler.NewerBootSeen(v.boot, err)
	}
	if err != nil {
		conn.Close()
		return nil, 0, err
	}
	conn.SetDeadline(time.Time{})
	l.handshakes.learn(nodeAddress{o.link.id, true}, conn.RemoteAddr())
	o.version = v.version
	o.link.accepted(o.channel)
	return v.conn, v.own, nil
}

// isOfAnotherProcess judges the number in a peer's verdict on a hello from some phase. To a node that had not joined, the peer tells
// generations too. Those may be this process's own, if it has joined during the handshake.
func (l *Links) isOfAnotherProcess(seen uint64, asked Phase) bool {
	own, phase := l.state()
	switch {
	case phase != Joined:
		return seen > 0
	case asked != Joined:
		return seen > max(own, l.generation.Load())
	}
	return seen > own
}

// serve writes queued entries until the connection fails or ctx ends, and then closes the
// connection.
func (o *outgoing) serve(ctx context.Context, conn net.Conn, process uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	end := func() {
		if context.Cause(ctx) == errReset {
			socket.Reset(conn)
		}
		socket.Bare(conn).Close() // Closing TLS would write, and so could block.
	}
	closed := context.AfterFunc(ctx, end)
	defer closed()
	outdated := context.AfterFunc(o.link.links.whileAccepted(o.version), func() { cancel(errOutdated) })
	defer outdated()
	gone := make(chan struct{})
	go func() { // The peer never writes to this connection, so the read returns when it closes.
		defer close(gone)
		_, err := io.ReadFull(conn, make([]byte, 1))
		cancel(err)
	}()
	o.queue.reopen(true)
	o.link.opened(o.channel, process, cancel)
	if o.channel == Control {
		o.queue.put(o.link.links.stateEntry(), priorityConsensus)
		o.link.sendGeneration()
	}
	err := o.write(ctx, conn)
	o.queue.reopen(false)
	end()
	<-gone
	o.link.closed(o.channel)
	return err
}

// write writes the queued entries, and sends pings while the queue is empty.
func (o *outgoing) write(ctx context.Context, conn net.Conn) error {
	idle := time.NewTicker(pingInterval)
	defer idle.Stop()
	for {
		o.batch = o.queue.take(o.batch[:0])
		if len(o.batch) == 0 {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-o.queue.wake:
				continue
			case <-idle.C:
				o.batch = append(o.batch, dataEntry(recordPing, nil, nil))
			}
		}
		err := o.writeBatch(conn)
		for i := range o.batch {
			p := o.batch[i].message.Prepare
			if p != nil {
				p.Memory.Release()
			}
		}
		clear(o.batch)
		if err != nil {
			return err
		}
	}
}

// bodyCopied is the size in bytes of the largest body that is copied behind its header. A larger body is a separate buffer of the
// same vectored write. With TLS each buffer begins a record, which costs as much as the copy of two full ones.
const (
	bodyCopied    = 4 << 10
	bodyCopiedTLS = 32 << 10
)

// writeBatch writes the batch with one system call if possible. The heartbeats of many groups are
// due at the same time, and so need only one call.
func (o *outgoing) writeBatch(conn net.Conn) error {
	type piece struct {
		end  int // Offset in scratch at which the body is inserted.
		body []byte
	}
	var pieces []piece
	b, total, copied := o.scratch[:0], 0, bodyCopied
	if isTLS(conn) {
		copied = bodyCopiedTLS
	}
	for i := range o.batch {
		var body []byte
		b, body = appendRecord(b, &o.batch[i])
		if len(body) <= copied {
			b = append(b, body...)
			continue
		}
		pieces = append(pieces, piece{len(b), body})
		total += len(body)
	}
	o.scratch = b
	conn.SetWriteDeadline(time.Now().Add(writeTimeout + time.Duration(total+len(b))*time.Second>>20))
	if len(pieces) == 0 && len(b) <= tlsRecordMax {
		_, err := conn.Write(b)
		return err
	}
	var buffers net.Buffers
	at := 0
	for _, p := range pieces {
		buffers = append(buffers, b[at:p.end], p.body)
		at = p.end
	}
	if at < len(b) {
		buffers = append(buffers, b[at:])
	}
	return writeBuffers(conn, buffers)
}

// appendRecord appends the encoding of an entry except for its body, which the caller writes next.
func appendRecord(b []byte, e *entry) (head, body []byte) {
	start := len(b)
	b = append(b, make([]byte, recordHeadSize)...)
	h := recordHead{kind: e.kind}
	if e.kind == recordFrame {
		b, body = vsr.AppendFrame(b, &e.message)
	} else {
		b, body = append(b, e.head...), e.body
		h.checksum = sumOf(e.head, e.body)
	}
	h.size = len(b) - start - recordHeadSize + len(body)
	h.put(b[start:])
	return b, body
}

// RedialWithin is the time within which a node that runs dials each of its peers again.
const RedialWithin = backoffMax*3/2 + 500*time.Millisecond
