package iggy

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// baseConn is the part of a connection that both dialects share: buffered input, queued output and
// their deadlines. It has two goroutines. The reader handles one request at a time and does all the
// blocking work. The writer sends the responses that the node completes in the meantime.
type baseConn struct {
	*broker.Conn
	server *Server
	socket transport.Conn
	in     *bufio.Reader
	out    *outbox
	body   *limits.Transfer // the body that is being read
	freed  chan struct{}    // holds a token after a queue has shrunk
	end    context.CancelFunc
	began  time.Time
	// responseMax is the largest response that clients accept by default, in bytes, header
	// included.
	responseMax int
	dialect     dialect        // nil until the first bytes arrive; set before there is a session
	running     sync.WaitGroup // the requests on other goroutines
}

// quicResponseMax is the largest response that clients accept over QUIC by default, in bytes.
const quicResponseMax = 10_000_000

// Errors that close a connection.
var (
	errPeerTooSlow = errors.New("iggy: frame took too long to arrive")
	errStopped     = errors.New("iggy: the server is stopping")
)

func newBaseConn(s *Server, id uint32, socket transport.Conn, fail context.CancelFunc) *baseConn {
	l := &baseConn{
		server: s, socket: socket, freed: make(chan struct{}, 1), end: fail, began: time.Now(), responseMax: int(s.options.FrameMax),
	}
	if framed.TransportOf(socket) == wire.TransportQUIC {
		l.responseMax = min(l.responseMax, quicResponseMax)
	}
	l.out = newOutbox(socket, s.options.WriteTimeout, fail, l.taken)
	l.Conn = s.broker.Connect(id, broker.Transport(framed.TransportOf(socket)), socket.RemoteAddr(), l)
	l.Certificate = transport.ClientName(socket, s.options.ClientUsername[framed.TransportOf(socket)])
	l.CertifiedUntil = transport.CertificateExpiry(transport.TLSState(socket))
	l.body = s.broker.Memory().NewTransfer(l.Address, fail)
	l.out.transfer = l.NewResponseTransfer(fail)
	l.out.hold = func(bytes int) *limits.Hold { return l.Hold(bytes, fail) }
	l.in = bufio.NewReaderSize(l.Reader(socket), readBufferSize)
	return l
}

// Flush implements broker.Link.
func (l *baseConn) Flush() { l.out.flush() }

// Writing implements broker.Link.
func (l *baseConn) Writing() bool { return l.out.busy() }

// Close implements broker.Link.
func (l *baseConn) Close() { l.end() }

// SessionEnded implements broker.Link.
func (l *baseConn) SessionEnded(why schema.SessionEnd) { l.dialect.sessionEnded(why) }

// run serves the connection until it ends, and closes the socket.
func (l *baseConn) run(ctx context.Context, cancel context.CancelFunc) {
	closed := context.AfterFunc(ctx, func() { l.socket.Close() })
	defer closed()
	var writer sync.WaitGroup
	writer.Go(func() { l.out.run(ctx) })
	err := l.read(ctx)
	if errors.Is(err, io.EOF) && l.dialect != nil {
		// The peer has half-closed the connection and may still be waiting for its responses.
		l.waitUntil(ctx, func() bool { return l.dialect.idle() && l.out.backlog() == 0 })
	}
	l.out.flush()
	if ctx.Err() == nil {
		l.Ended(err)
	}
	cancel()
	l.out.close()
	l.socket.Close()
	writer.Wait()
	l.running.Wait()
}

// read serves frame after frame. The error is io.EOF when the peer ended the
// stream between two frames.
func (l *baseConn) read(ctx context.Context) error {
	for {
		err := l.readFrame(ctx)
		switch {
		case err == nil:
		case ctx.Err() != nil, err == io.EOF, !l.socket.Drop():
			return err
		default:
			l.ignored(err.Error())
			l.in.Reset(l.Reader(l.socket))
		}
	}
}

func (l *baseConn) readFrame(ctx context.Context) error {
	if l.dialect == nil {
		if err := l.findDialect(); err != nil {
			return err
		}
	}
	return l.dialect.readFrame(ctx)
}

// taken is called when responses have been written to the peer.
func (l *baseConn) taken() {
	l.NoteProgress()
	l.notify()
}

// notify wakes the reader after a queue has shrunk.
func (l *baseConn) notify() {
	select {
	case l.freed <- struct{}{}:
	default:
	}
}

// waitUntil blocks the reader until a condition holds, checking it after each notify. It reports
// false if the connection ends first.
func (l *baseConn) waitUntil(ctx context.Context, holds func() bool) bool {
	for !holds() {
		l.out.flush()
		if holds() {
			return true
		}
		select {
		case <-l.freed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (l *baseConn) ignored(why string) {
	l.Warn("frame ignored: it is not a valid request and gets no response; check the client", slog.String("reason", why))
}

// waitForFrame waits for the next frame and reads its header. A connection may be idle
// indefinitely, but not within a header. Responses are flushed only when no further request is
// buffered, so that they share one write.
func (l *baseConn) waitForFrame(header []byte) error {
	if l.in.Buffered() < len(header) {
		l.out.flush()
	}
	if _, err := l.in.Peek(1); err != nil {
		return err
	}
	return l.fill(header, len(header))
}

// fill reads the first bytes of a body of size bytes.
func (l *baseConn) fill(b []byte, size int) error {
	if len(b) == 0 {
		return nil
	}
	return l.within(size, func() error {
		_, err := io.ReadFull(l.in, b)
		return err
	})
}

// fillCharged is fill for a body that has reserved charge bytes of the memory budget.
func (l *baseConn) fillCharged(b []byte, size int, charge int64) error {
	if charge == 0 || l.in.Buffered() >= len(b) {
		return l.fill(b, size)
	}
	// The body counts as stalled during the flush too, which waits for a client that does not read.
	l.body.Begin(charge, 0)
	l.out.flush()
	l.body.End(charge)
	return l.within(size, func() error { return l.body.ReadFull(l.in, b, charge) })
}

// discard skips a body.
func (l *baseConn) discard(size int64) error {
	if size == 0 {
		return nil
	}
	return l.within(int(size), func() error {
		_, err := io.CopyN(io.Discard, l.in, size)
		return err
	})
}

// within runs a read of n bytes under the frame timeout. Without the timeout, a peer that never completes a frame would
// hold memory forever.
func (l *baseConn) within(n int, read func() error) error {
	if l.in.Buffered() >= n {
		return read()
	}
	l.out.flush()
	deadline := time.Now().Add(allowance(l.server.options.FrameTimeout, int64(n)))
	if err := l.socket.SetReadDeadline(deadline); err != nil {
		return err
	}
	transport.QuickAck(l.socket)
	switch err := read(); {
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	case isTimeout(err):
		return errPeerTooSlow
	case err != nil:
		return err
	}
	return l.socket.SetReadDeadline(time.Time{})
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}
