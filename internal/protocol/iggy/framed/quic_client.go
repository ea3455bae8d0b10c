package framed

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

const (
	// unreadResponsesMax limits the requests whose responses have not been read. At the limit,
	// writes block.
	unreadResponsesMax = 1024
	// quicKeepAlive is the interval of packets that keep servers from closing an idle connection.
	quicKeepAlive = 10 * time.Second
	// quicWindow is the flow control window in bytes. The largest response fits into it.
	quicWindow = wire.FrameSizeMax
)

// quicClientConn is the client's end of a QUIC connection. Each request opens a stream, which also
// carries its response. Servers handle one stream at a time, so responses are read in request
// order.
type quicClientConn struct {
	conn   *quic.Conn
	unread chan *quic.Stream // in the order of the requests

	current       *quic.Stream // used only by the reading goroutine
	writeDeadline time.Time    // used only by the writing goroutine
}

func dialQUIC(ctx context.Context, addr string, config *tls.Config) (transport.Conn, error) {
	conn, err := quic.DialAddr(ctx, addr, config, &quic.Config{
		MaxIncomingStreams: -1, MaxIncomingUniStreams: -1,
		KeepAlivePeriod:            quicKeepAlive,
		MaxStreamReceiveWindow:     quicWindow,
		MaxConnectionReceiveWindow: quicWindow,
	})
	if err != nil {
		return nil, err
	}
	return &quicClientConn{conn: conn, unread: make(chan *quic.Stream, unreadResponsesMax)}, nil
}

func (a *quicClientConn) Write(p []byte) (int, error) { return writeFrames(a, p) }

func (a *quicClientConn) WriteFrames(pieces *net.Buffers) error {
	err := longHeaders.requests.each(*pieces, a.writeRequest)
	*pieces = nil
	return err
}

// writeRequest opens a stream, waiting until the server allows one, and writes a request to it.
func (a *quicClientConn) writeRequest(frame [][]byte, _ int) error {
	ctx := a.conn.Context()
	if !a.writeDeadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, a.writeDeadline, os.ErrDeadlineExceeded)
		defer cancel()
	}
	stream, err := a.conn.OpenStreamSync(ctx)
	if err != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	// The reader gets the stream first, because a throttle notice arrives while a large request is still being written.
	select {
	case a.unread <- stream:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	stream.SetWriteDeadline(a.writeDeadline)
	for _, p := range frame {
		if _, err := stream.Write(p); err != nil {
			return err
		}
	}
	return stream.Close()
}

func (a *quicClientConn) Read(p []byte) (int, error) {
	for {
		if a.current == nil {
			select {
			case a.current = <-a.unread:
			case <-a.conn.Context().Done():
				return 0, context.Cause(a.conn.Context())
			}
		}
		n, err := a.current.Read(p)
		if errors.Is(err, io.EOF) {
			a.current, err = nil, nil
		}
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// Drop is never called at the client.
func (*quicClientConn) Drop() bool { return false }

func (*quicClientConn) Transport() wire.Transport { return wire.TransportQUIC }

func (a *quicClientConn) LocalAddr() net.Addr  { return a.conn.LocalAddr() }
func (a *quicClientConn) RemoteAddr() net.Addr { return a.conn.RemoteAddr() }

func (a *quicClientConn) Close() error { return a.conn.CloseWithError(quicNoError, "") }

func (a *quicClientConn) SetDeadline(t time.Time) error {
	return errors.Join(a.SetReadDeadline(t), a.SetWriteDeadline(t))
}

// SetReadDeadline returns an error for any deadline. To end a read, close the connection.
func (a *quicClientConn) SetReadDeadline(t time.Time) error {
	if t.IsZero() {
		return nil
	}
	return os.ErrNoDeadline
}

func (a *quicClientConn) SetWriteDeadline(t time.Time) error {
	a.writeDeadline = t
	return nil
}
