// Package transport carries the frames of the client protocols over TCP and TLS, for servers and clients. It also loads and
// reloads TLS certificates. It knows nothing about a frame; package iggy/framed has the transports that must.
package transport

import (
	"context"
	"net"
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
