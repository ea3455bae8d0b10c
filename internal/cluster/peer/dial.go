package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"galgo/internal/socket"
	"galgo/internal/vsr"
)

const (
	handshakeTimeout = 10 * time.Second
	writeTimeout     = 15 * time.Second // for a batch, and a second more for each MiB
	pingInterval     = time.Second
	// A connection counts as dead when nothing was read from it, or what was written was not
	// acknowledged, for idleTimeout.
	idleTimeout = 6 * time.Second
	backoffMin  = 50 * time.Millisecond
	backoffMax  = 3 * time.Second
)

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 3}

// outgoing is one lane to a peer. One goroutine dials and writes.
type outgoing struct {
	link    *link
	channel Channel
	queue   *queue
	retry   chan struct{} // holds a token when the peer has just connected: dial at once
	logged  string        // the last failure that was logged; it is not logged again

	version uint16 // of the present connection
	batch   []entry
	scratch []byte
}

func newOutgoing(k *link, channel Channel) *outgoing {
	return &outgoing{link: k, channel: channel, queue: newQueue(), retry: make(chan struct{}, 1)}
}

// run keeps the lane connected until ctx ends.
func (o *outgoing) run(ctx context.Context) {
	pause := backoffMin
	for ctx.Err() == nil {
		conn, process, err := o.connect(ctx)
		if err == nil {
			began := time.Now()
			err = o.serve(ctx, conn, process)
			if time.Since(began) > backoffMax {
				pause, o.logged = backoffMin, ""
			}
		}
		o.logFailure(err)
		if !o.wait(ctx, pause) {
			return
		}
		pause = min(2*pause, backoffMax)
	}
}

// wait waits before the next attempt; false if ctx has ended. The pause is jittered, so that
// nodes that were started together do not dial in step.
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

// retryNow ends the pause before the next attempt.
func (o *outgoing) retryNow() {
	select {
	case o.retry <- struct{}{}:
	default:
	}
}

// logFailure logs why there is no connection, once for each reason.
func (o *outgoing) logFailure(err error) {
	kind := failureKind(err)
	if kind == o.logged || errors.Is(err, context.Canceled) {
		return
	}
	o.logged = kind
	n := o.link.node()
	o.link.links.log.Warn("no connection to a node; it is dialed again and again", "node", n.Name, "address", n.Address, "lane", o.channel.String(), "err", err)
}

// failureKind is the same for failures with the same reason. Their texts may have a local port or
// the present time in them.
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

// connect dials the peer and does the handshake. It returns the life of the process at the
// other end.
func (o *outgoing) connect(ctx context.Context) (_ net.Conn, process uint64, err error) {
	l := o.link.links
	bare, err := l.dial(ctx, o.link.node().Address)
	if err != nil {
		return nil, 0, err
	}
	conn := bare
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	closed := context.AfterFunc(ctx, func() { bare.Close() })
	defer closed()
	if l.o.TLS != nil {
		t := tls.Client(conn, l.o.TLS.client(o.link.node()))
		if err := t.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, 0, err
		}
		conn = t
	}
	v, err := l.dialerHandshake(conn, o.link.id, o.channel)
	if own, phase := l.state(); v.boot > own || phase != Joined && v.boot > 0 || errors.Is(err, ErrOutdatedDisk) {
		l.handler.NewerBootSeen(v.boot, err)
	}
	if err != nil {
		conn.Close()
		return nil, 0, err
	}
	conn.SetDeadline(time.Time{})
	l.pendingHandshakes.learn(nodeAddress{o.link.id, true}, conn.RemoteAddr())
	o.version = v.version
	o.link.setVersion(v.version)
	o.link.accepted(o.channel)
	return conn, v.own, nil
}

// serve writes what is queued until the connection ends, and closes it.
func (o *outgoing) serve(ctx context.Context, conn net.Conn, process uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	closed := context.AfterFunc(ctx, func() { conn.Close() })
	defer closed()
	gone := make(chan struct{})
	go func() { // the peer never writes to this connection: the read returns when it ends
		defer close(gone)
		_, err := io.ReadFull(conn, make([]byte, 1))
		cancel(err)
	}()
	o.queue.reopen(true)
	o.link.opened(o.channel, process, cancel)
	if o.channel == Control {
		o.queue.put(o.link.links.stateEntry(), priorityConsensus)
	}
	err := o.write(ctx, conn)
	o.queue.reopen(false)
	conn.Close()
	<-gone
	o.link.closed(o.channel)
	return err
}

// write writes what is queued, and a ping when nothing is.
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
		clear(o.batch)
		if err != nil {
			return err
		}
	}
}

// bodyCopied is the largest body, in bytes, that is copied behind its head. A longer one is a
// buffer of its own in the same write.
const bodyCopied = 4 << 10

// writeBatch writes the batch with one system call if possible. Heartbeats of many groups come
// due together, and share it.
func (o *outgoing) writeBatch(conn net.Conn) error {
	type piece struct {
		end  int // in scratch
		body []byte
	}
	var pieces []piece
	b, total := o.scratch[:0], 0
	for i := range o.batch {
		if !o.batch[i].knownIn(o.version) {
			continue
		}
		var body []byte
		b, body = appendRecord(b, &o.batch[i])
		if len(body) <= bodyCopied {
			b = append(b, body...)
			continue
		}
		pieces = append(pieces, piece{len(b), body})
		total += len(body)
	}
	o.scratch = b
	conn.SetWriteDeadline(time.Now().Add(writeTimeout + time.Duration(total+len(b))*time.Second>>20))
	if len(pieces) == 0 {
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
	_, err := buffers.WriteTo(conn)
	return err
}

// appendRecord encodes an entry without its body, which the caller writes behind it.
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
