package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"

	"galgo/internal/sys/socket"
)

// stream carries frames back to back over a stream of bytes, such as TCP.
type stream struct{ net.Conn }

// OverStream carries frames over a stream of bytes.
func OverStream(conn net.Conn) Conn {
	if c, ok := conn.(Conn); ok {
		return c
	}
	if c, ok := conn.(*tls.Conn); ok {
		return newTLSStream(c)
	}
	return stream{conn}
}

func (s stream) WriteFrames(pieces *net.Buffers) error {
	if len(*pieces) != 1 {
		_, err := pieces.WriteTo(s.Conn) // one system call on a TCP socket
		return err
	}
	_, err := s.Conn.Write((*pieces)[0])
	(*pieces)[0], *pieces = nil, (*pieces)[1:]
	return err
}

// QuickAck acknowledges the received TCP data immediately. It does nothing over QUIC.
//
// Some clients write a frame in several pieces. Nagle's algorithm then holds back a short piece
// until the previous one is acknowledged, and the server's kernel delays that acknowledgement by 40
// ms.
func QuickAck(conn Conn) {
	if s, ok := conn.(interface{ QuickAck() }); ok {
		s.QuickAck()
	}
}

func (s stream) QuickAck() { socket.QuickAck(s.Conn) }

func (s stream) Backlog() socket.Backlog { return socket.BacklogOf(s.Conn) }

func (s stream) drain() error { return socket.Drain(s.Conn, func(int) {}) }

// Reset closes a connection. Over TCP it does so with socket.Reset.
func Reset(conn Conn) {
	if s, ok := conn.(interface{ reset() }); ok {
		s.reset()
	}
	conn.Close()
}

func (s stream) reset() { socket.Reset(s.Conn) }

// Drop returns false: on a byte stream the next frame cannot be found without reading this one to
// its end.
func (stream) Drop() bool { return false }

// recordSize is the largest payload of a TLS record.
const recordSize = 16 << 10

// tlsStream is a stream under TLS. It buffers small pieces, since each write makes a TLS record and
// a system call.
type tlsStream struct {
	stream
	out *bufio.Writer
}

func newTLSStream(conn *tls.Conn) tlsStream {
	return tlsStream{stream{conn}, bufio.NewWriterSize(conn, recordSize)}
}

func (s tlsStream) WriteFrames(pieces *net.Buffers) error {
	for _, p := range *pieces {
		if _, err := s.out.Write(p); err != nil {
			return err
		}
	}
	*pieces = nil
	return s.out.Flush()
}

// AllowRawCalls makes the short reads and writes of TCP connections cheaper, in the whole process. Only galgo's own
// program may call it: package socket says why.
func AllowRawCalls() { socket.AllowRaw() }

// streamListener accepts TCP connections. open performs the TLS handshake or the WebSocket upgrade,
// if any.
type streamListener struct {
	net.Listener
	open func(context.Context, net.Conn) (Conn, error)
}

// ListenStreams is for a transport on top of TCP. open must close the connection if it fails.
func ListenStreams(listener net.Listener, open func(context.Context, net.Conn) (Conn, error)) Listener {
	return &streamListener{listener, open}
}

// ListenTCP carries frames over the connections of a listener, under TLS if config is not nil.
func ListenTCP(listener net.Listener, config *tls.Config) Listener {
	return &streamListener{listener, func(ctx context.Context, conn net.Conn) (Conn, error) {
		if config == nil {
			return stream{conn}, nil
		}
		secured, err := Handshake(ctx, conn, config)
		if err != nil {
			return nil, err
		}
		return newTLSStream(secured), nil
	}}
}

// ListenEither is ListenTCP for clients with and without TLS, which it tells apart by their first byte.
func ListenEither(listener net.Listener, config *tls.Config) Listener {
	return &streamListener{listener, func(ctx context.Context, conn net.Conn) (Conn, error) {
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		peeked, isTLS, err := socket.PeekTLS(conn)
		if !stop() {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		if !isTLS {
			return peekedStream{stream{conn}, peeked}, nil
		}
		secured, err := Handshake(ctx, peeked, config)
		if err != nil {
			return nil, err
		}
		return newTLSStream(secured), nil
	}}
}

// peekedStream writes to the socket itself, because only that takes several pieces in one system call.
type peekedStream struct {
	stream
	peeked net.Conn
}

func (s peekedStream) Read(b []byte) (int, error) { return s.peeked.Read(b) }

// Handshake is the server's side of TLS. After an error the connection is closed.
func Handshake(ctx context.Context, conn net.Conn, config *tls.Config) (*tls.Conn, error) {
	secured := tls.Server(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, explainTLSError(err)
	}
	return secured, nil
}

func (l *streamListener) Accept() (Incoming, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return incomingStream{conn, l.open}, nil
}

// Stop also releases the port, because open connections do not need the listening socket.
func (l *streamListener) Stop() error { return l.Listener.Close() }

type incomingStream struct {
	net.Conn
	open func(context.Context, net.Conn) (Conn, error)
}

func (i incomingStream) Open(ctx context.Context) (Conn, error) {
	if tcp, ok := i.Conn.(*net.TCPConn); ok {
		tcp.SetNoDelay(true) // the first read reports any error
	}
	return i.open(ctx, socket.Quick(i.Conn))
}
