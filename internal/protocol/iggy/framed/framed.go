// Package framed carries Iggy's protocol over WebSocket and QUIC, for servers and clients. Unlike TCP, these must know where a
// frame ends: a WebSocket message holds exactly one frame, and a QUIC stream holds one request and its response.
//
// The protocol has two dialects with different headers, those of the packages wire and classic. A server detects the
// dialect from a client's first four bytes. The Dial functions always use the dialect of package wire.
package framed

import (
	"errors"
	"net"

	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// TransportOf identifies the transport of a connection in client listings.
func TransportOf(conn transport.Conn) wire.Transport {
	if c, ok := conn.(interface{ Transport() wire.Transport }); ok {
		return c.Transport()
	}
	return wire.TransportTCP
}

// errLonger means that a WebSocket message or QUIC stream continues after its frame.
var errLonger = errors.New("transport: the message continues after its frame")

// writeFrames implements Write for a Conn that has to split its output into frames.
func writeFrames(c transport.Conn, p []byte) (int, error) {
	if err := c.WriteFrames(&net.Buffers{p}); err != nil {
		return 0, err
	}
	return len(p), nil
}
