// Package transport carries frames of the client protocols over TCP, TLS, WebSocket and QUIC,
// for servers and clients. It knows where a frame begins and ends, and nothing of what it says:
// over TCP frames follow each other, a WebSocket message holds exactly one frame, and a QUIC
// stream holds one request and its answer. At a server the first four bytes that a client sends
// tell in which dialect its frames are; clients here speak that of package wire.
//
//	transport.go      the interfaces that the edge and the client use; start here
//	tcp.go            TCP, plain or under TLS
//	hurry_*.go        what keeps clients from waiting that write frames in pieces
//	websocket.go      WebSocket, both ends
//	upgrade.go        the HTTP request that opens a WebSocket connection
//	quic.go           QUIC connections at the server
//	quic_listener.go  how the server accepts them
//	quic_client.go    QUIC connections at the client
//	frame.go          checks that a message holds exactly one frame; splits what is written
//	foreign.go        what else than frames somebody may send
//	certificate*.go   certificates and authorities, read again when their files change
//	dial.go           connects a client, over each transport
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
	// Drop gives up the frame that was read last, whole or in part: it gets no answer. Only the
	// reader calls it. It reports whether the next frame can still be found.
	Drop() bool
	// Transport is what clients are told when they ask how they are connected.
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
	// Open does what comes before the first frame, within ctx. After an error the connection is
	// closed.
	Open(ctx context.Context) (Conn, error)
	Close() error
}

// errLonger: a message or stream has bytes behind its frame.
var errLonger = errors.New("transport: more bytes than the frame has")
