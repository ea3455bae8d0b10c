// Package transport carries the frames of the client protocols over TCP, TLS, WebSocket and QUIC,
// for servers and clients. It also loads and reloads TLS certificates.
//
// It knows where a frame begins and ends, and nothing about its content. Over TCP, frames follow
// each other. A WebSocket message holds exactly one frame, and a QUIC stream holds one request and
// its response.
//
// Iggy's protocol has two dialects with different headers, those of the packages wire and classic. A server detects the
// dialect from a client's first four bytes. The Dial functions always use the dialect of package wire.
package transport

import (
	"context"
	"errors"
	"net"

	"galgo/internal/protocol/iggy/wire"
)

// Conn is a connection that carries frames. One goroutine reads and one writes; each sets its own
// deadline. Any goroutine may close it.
type Conn interface {
	// Read reads the bytes of frames, back to back. Write writes whole frames.
	net.Conn
	// WriteFrames writes whole frames that are given in pieces. No header may be split over two
	// pieces. It consumes the slice, as [net.Buffers] does.
	WriteFrames(pieces *net.Buffers) error
	// Drop abandons the frame that was read last, in whole or in part, without a response. Only the
	// reader calls it. It reports whether the connection can continue with the next frame.
	Drop() bool
	// Transport identifies the transport in client listings.
	Transport() wire.Transport
}

// Listener accepts peers that connect.
type Listener interface {
	Accept() (Incoming, error)
	// Stop ends Accept. Open connections stay open.
	Stop() error
	// Close releases the port. Call it when no connection is left.
	Close() error
	Addr() net.Addr
}

// Incoming is a peer whose connection is not open yet: a TLS handshake or an upgrade to WebSocket
// may be due. Call Open or Close.
type Incoming interface {
	RemoteAddr() net.Addr
	// Open performs the handshake within ctx. After an error the connection is closed.
	Open(ctx context.Context) (Conn, error)
	Close() error
}

// errLonger means that a WebSocket message or QUIC stream continues after its frame.
var errLonger = errors.New("transport: the message continues after its frame")

// writeFrames implements Write for a Conn that has to split its output into frames.
func writeFrames(c Conn, p []byte) (int, error) {
	if err := c.WriteFrames(&net.Buffers{p}); err != nil {
		return 0, err
	}
	return len(p), nil
}
