package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/iggy/wire"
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
// response. The server accepts the next stream only after it has written the previous response.
type quicServerConn struct {
	conn *quic.Conn

	// Used only by the reading goroutine.
	reading *quic.Stream // carries the frame being read; nil between frames
	frame   frameReader

	free chan struct{} // holds a token while no request waits for its response

	mu            sync.Mutex
	stream        *quic.Stream // carries the request that waits for its response; nil if there is none
	headerRead    bool         // the header of that request is complete
	writeDeadline time.Time
}

func newQUICServerConn(conn *quic.Conn) *quicServerConn {
	r := &quicServerConn{conn: conn, free: make(chan struct{}, 1)}
	r.free <- struct{}{}
	return r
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
		r.mu.Lock()
		r.headerRead = true
		r.mu.Unlock()
	}
	if whole {
		r.reading = nil
	}
	return n, err
}

// nextStream waits for the response to the previous request, and then for the next stream.
func (r *quicServerConn) nextStream() error {
	late := time.NewTimer(noReplyMax)
	defer late.Stop()
	select {
	case <-r.free:
	case <-r.conn.Context().Done():
		return context.Cause(r.conn.Context())
	case <-late.C:
		return errNoReply
	}
	stream, err := r.conn.AcceptStream(context.Background())
	if err != nil {
		return err
	}
	r.reading = stream
	r.frame.begin()
	r.mu.Lock()
	r.stream, r.headerRead = stream, false
	r.mu.Unlock()
	return nil
}

// release lets the reader accept the next stream. Further calls for the same stream do nothing.
func (r *quicServerConn) release(stream *quic.Stream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if stream != nil && r.stream == stream {
		r.stream = nil
		r.free <- struct{}{} // cannot block: nextStream took the token for this stream
	}
}

func (r *quicServerConn) Write(p []byte) (int, error) { return writeFrames(r, p) }

// WriteFrames writes the response to the waiting request. It drops all other frames, because they
// have no stream.
func (r *quicServerConn) WriteFrames(pieces *net.Buffers) error {
	err := r.frame.dialect.responses.each(*pieces, r.writeResponse)
	*pieces = nil
	return err
}

func (r *quicServerConn) writeResponse(frame [][]byte, _ int) error {
	r.mu.Lock()
	stream, deadline := r.stream, r.writeDeadline
	matches := r.headerRead && r.frame.dialect.matches(frame[0], r.frame.header[:])
	r.mu.Unlock()
	if stream == nil || !matches {
		return nil
	}
	defer r.release(stream)
	stream.SetWriteDeadline(deadline)
	for _, p := range frame {
		if _, err := stream.Write(p); err != nil {
			if _, gone := errors.AsType[*quic.StreamError](err); gone {
				return nil // the peer has cancelled the stream
			}
			return err
		}
	}
	return stream.Close()
}

// Drop resets the stream of the frame that was read last. The connection stays open.
func (r *quicServerConn) Drop() bool {
	r.mu.Lock()
	stream := r.stream
	r.mu.Unlock()
	for _, s := range []*quic.Stream{stream, r.reading} {
		if s != nil {
			s.CancelRead(quicProtocolViolation)
			s.CancelWrite(quicProtocolViolation)
		}
	}
	r.reading = nil
	r.release(stream)
	return r.conn.Context().Err() == nil
}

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
