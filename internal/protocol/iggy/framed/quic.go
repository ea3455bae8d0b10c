package framed

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/socket"
)

// Error codes for closing connections and streams. Iggy's protocol defines them.
const (
	quicShutdown          = 0x1003
	quicProtocolViolation = 0x1004
	quicNoError           = 0
)

// noReplyMax is how long a request may wait for its response before the connection is closed. The
// server's own request timeouts are much shorter.
const noReplyMax = time.Minute

var errNoReply = errors.New("transport: a request on a QUIC stream got no response")

// quicServerConn is the server's end of a QUIC connection. Each stream carries one request and its
// response. The server reads the next stream only after it has written the previous response, unless the client has
// signed in for concurrent requests.
type quicServerConn struct {
	conn     *quic.Conn
	accepted chan *quic.Stream // the streams that are not read yet
	accept   sync.Once
	signedIn atomic.Bool

	// Used only by the reading goroutine.
	last       *quicRequest // the request that was read last, in whole or in part
	reading    *quic.Stream // carries the frame being read; nil between frames
	frame      frameReader
	concurrent bool

	responded chan struct{} // holds a token after a request has left waiting

	mu            sync.Mutex
	waiting       []*quicRequest // the requests with a complete header and no response, oldest first
	writeDeadline time.Time
}

type quicRequest struct {
	stream *quic.Stream
	header [wire.HeaderSize]byte
}

func newQUICServerConn(conn *quic.Conn) *quicServerConn {
	return &quicServerConn{conn: conn, accepted: make(chan *quic.Stream, streamsAhead), responded: make(chan struct{}, 1)}
}

// acceptStreams closes the connection of a peer that opens many streams before it has signed in. Each could make the
// server buffer its initial window.
func (r *quicServerConn) acceptStreams() {
	for {
		stream, err := r.conn.AcceptStream(context.Background())
		if err != nil {
			return
		}
		if len(r.accepted) == cap(r.accepted) && !r.signedIn.Load() {
			r.conn.CloseWithError(quicProtocolViolation, "too many requests before the login")
			return
		}
		select {
		case r.accepted <- stream:
		case <-r.conn.Context().Done():
			return
		}
	}
}

// SignedIn tells a connection that its client has a session. With concurrent, its requests no longer wait for each other's
// responses. Only the reader calls it, before it responds to the login. It does nothing unless the transport is QUIC.
func SignedIn(conn transport.Conn, concurrent bool) {
	if r, ok := conn.(*quicServerConn); ok {
		r.signedIn.Store(true)
		r.concurrent = concurrent
	}
}

// Finish ends the request that was read last, which gets no response. Only the reader calls it. It does nothing unless the
// transport is QUIC.
func Finish(conn transport.Conn) {
	if r, ok := conn.(*quicServerConn); ok {
		r.take(func(w *quicRequest) bool { return w == r.last })
		r.last.stream.Close()
	}
}

// OnAbandon calls f when the request that was read last can no longer get a response, because it has one or the client has
// stopped waiting. Only the reader calls it. It does nothing unless the transport is QUIC.
func OnAbandon(conn transport.Conn, f func()) {
	if r, ok := conn.(*quicServerConn); ok {
		context.AfterFunc(r.last.stream.Context(), f)
	}
}

// Read never returns io.EOF, which would mean a half-close: a peer that has closed a QUIC
// connection reads no more responses.
func (r *quicServerConn) Read(p []byte) (int, error) {
	if r.reading == nil {
		if err := r.nextStream(); err != nil {
			return 0, err
		}
	}
	known := r.frame.known()
	n, whole, err := r.frame.read(r.reading, p)
	if !known && r.frame.known() {
		r.last.header = r.frame.header
		r.mu.Lock()
		r.waiting = append(r.waiting, r.last)
		r.mu.Unlock()
	}
	if whole {
		r.reading = nil
	}
	return n, err
}

// nextStream waits for the response to the previous request if it has to, and then for the next stream.
func (r *quicServerConn) nextStream() error {
	r.accept.Do(func() { go r.acceptStreams() })
	if err := r.awaitResponse(); err != nil {
		return err
	}
	select {
	case r.reading = <-r.accepted:
		r.last = &quicRequest{stream: r.reading}
		r.frame.begin()
		return nil
	case <-r.conn.Context().Done():
		return context.Cause(r.conn.Context())
	}
}

func (r *quicServerConn) awaitResponse() error {
	if r.concurrent {
		return nil
	}
	late := time.NewTimer(noReplyMax)
	defer late.Stop()
	for {
		r.mu.Lock()
		waits := len(r.waiting) > 0
		r.mu.Unlock()
		if !waits {
			return nil
		}
		select {
		case <-r.responded:
		case <-r.conn.Context().Done():
			return context.Cause(r.conn.Context())
		case <-late.C:
			return errNoReply
		}
	}
}

// take removes the oldest waiting request that matches, and returns its stream; nil if there is none.
func (r *quicServerConn) take(matches func(*quicRequest) bool) *quic.Stream {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.waiting, matches)
	if i < 0 {
		return nil
	}
	stream := r.waiting[i].stream
	stream.SetWriteDeadline(r.writeDeadline)
	r.waiting = slices.Delete(r.waiting, i, i+1)
	select {
	case r.responded <- struct{}{}:
	default:
	}
	return stream
}

func (r *quicServerConn) Write(p []byte) (int, error) { return writeFrames(r, p) }

// WriteFrames writes responses to their waiting requests. It drops all other frames, because they
// have no stream.
func (r *quicServerConn) WriteFrames(pieces *net.Buffers) error {
	err := r.WriteGated(*pieces, nil)
	*pieces = nil
	return err
}

func (r *quicServerConn) WriteGated(pieces [][]byte, gate transport.Gate) error {
	return r.frame.dialect.responses.eachGated(pieces, gate, r.writeResponse)
}

func (r *quicServerConn) WriteLong(header []byte, gate transport.Gate, fill func(io.Writer, transport.Gate) error) error {
	stream := r.take(func(w *quicRequest) bool { return r.frame.dialect.matches(header, w.header[:]) })
	if stream == nil {
		return nil
	}
	err := fill(longResponse{r, stream}, gate)
	_, cancelled := errors.AsType[*quic.StreamError](err)
	if cancelled {
		return nil
	}
	if err == nil {
		stream.Close() // It fails only if the peer has cancelled the stream meanwhile.
	}
	return err
}

// longResponse gives each write to a stream the current deadline of the connection.
type longResponse struct {
	conn   *quicServerConn
	stream *quic.Stream
}

func (l longResponse) Write(p []byte) (int, error) {
	l.conn.mu.Lock()
	l.stream.SetWriteDeadline(l.conn.writeDeadline)
	l.conn.mu.Unlock()
	return l.stream.Write(p)
}

// Backlog also counts as closed while the peer has cancelled the stream of a request.
func (r *quicServerConn) Backlog() socket.Backlog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return socket.Backlog{Closed: slices.ContainsFunc(r.waiting, func(w *quicRequest) bool { return w.stream.Context().Err() != nil })}
}

func (r *quicServerConn) writeResponse(frame [][]byte, _ int, gate transport.Gate) error {
	streamOf, final := r.take, !r.isNotice(frame[0])
	if !final {
		streamOf = r.find
	}
	stream := streamOf(func(w *quicRequest) bool { return r.frame.dialect.matches(frame[0], w.header[:]) })
	if stream == nil {
		return nil
	}
	for i, p := range frame {
		if err := passGate(gate, frame, i); err != nil {
			return err
		}
		if _, err := stream.Write(p); err != nil {
			if _, gone := errors.AsType[*quic.StreamError](err); gone {
				return nil // the peer has cancelled the stream
			}
			return err
		}
	}
	if final {
		stream.Close() // It fails only if the peer has cancelled the stream meanwhile.
	}
	return nil
}

// isNotice reports whether a frame precedes the response on the stream of its request.
func (r *quicServerConn) isNotice(frame []byte) bool {
	if r.frame.dialect != longHeaders {
		return false
	}
	h, err := wire.DecodeReplyHeader(frame)
	_, is := h.ThrottleNotice()
	return err == nil && is
}

// find is take for a request that goes on waiting.
func (r *quicServerConn) find(matches func(*quicRequest) bool) *quic.Stream {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.waiting, matches)
	if i < 0 {
		return nil
	}
	r.waiting[i].stream.SetWriteDeadline(r.writeDeadline)
	return r.waiting[i].stream
}

// Drop resets the stream of the frame that was read last, unless that is complete and has its response. The connection
// stays open.
func (r *quicServerConn) Drop() bool {
	if r.take(func(w *quicRequest) bool { return w == r.last }) != nil || r.reading != nil {
		r.last.stream.CancelRead(quicProtocolViolation)
		r.last.stream.CancelWrite(quicProtocolViolation)
	}
	r.reading = nil
	return r.conn.Context().Err() == nil
}

func (r *quicServerConn) TLSState() *tls.ConnectionState { return new(r.conn.ConnectionState().TLS) }

func (*quicServerConn) Transport() wire.Transport { return wire.TransportQUIC }

func (r *quicServerConn) Close() error {
	return r.conn.CloseWithError(quicShutdown, "closed by the server")
}
func (r *quicServerConn) LocalAddr() net.Addr  { return r.conn.LocalAddr() }
func (r *quicServerConn) RemoteAddr() net.Addr { return r.conn.RemoteAddr() }

func (r *quicServerConn) SetDeadline(t time.Time) error {
	return errors.Join(r.SetReadDeadline(t), r.SetWriteDeadline(t))
}

// SetReadDeadline sets the deadline for reading from the current stream.
func (r *quicServerConn) SetReadDeadline(t time.Time) error {
	if r.reading != nil {
		return r.reading.SetReadDeadline(t)
	}
	return nil
}

// SetWriteDeadline sets the deadline for future responses.
func (r *quicServerConn) SetWriteDeadline(t time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writeDeadline = t
	return nil
}
