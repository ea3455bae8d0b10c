package iggy

import (
	"context"
	"encoding/binary"
	"log/slog"
	"strings"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/transport"
)

// dialect is one of the two framings of the protocol: conn or classicConn. Only the reading
// goroutine calls it, except for sessionEnded.
type dialect interface {
	// readFrame reads a request and serves it. The error is io.EOF when the peer ended the stream between two
	// frames.
	readFrame(ctx context.Context) error
	// idle reports whether no request waits for its response.
	idle() bool
	// sessionEnded notifies the client that the server has ended its session.
	sessionEnded(why schema.SessionEnd)
}

// dialectSize is the number of bytes that identify the dialect of a connection.
const dialectSize = 4

// findDialect detects the dialect from the client's first bytes. If they match neither dialect, it
// closes the connection.
func (l *baseConn) findDialect() error {
	if _, err := l.in.Peek(1); err != nil { // no deadline: a connection may be idle indefinitely
		return err
	}
	var first []byte
	err := l.within(dialectSize, func() (err error) {
		first, err = l.in.Peek(dialectSize)
		return err
	})
	switch {
	case err != nil:
		return err
	case binary.LittleEndian.Uint32(first) == 0:
		l.dialect = newConn(l)
	case !transport.IsHTTPOrTLS(first) && classic.IsRequest([4]byte(first), l.server.options.FrameMax-4):
		l.dialect = newClassicConn(l)
	default:
		l.Warn("connection closed: the peer does not use Iggy's protocol", slog.String("sent", transport.DescribeProtocol(first)), slog.String("works", hintFor(first)))
		l.end()
		return errStopped
	}
	return nil
}

// hintFor returns advice for a peer whose first bytes are not Iggy's protocol.
func hintFor(first []byte) string {
	switch transport.DescribeProtocol(first) {
	case transport.ProtocolHTTP:
		return "HTTP and WebSocket have ports of their own"
	case transport.ProtocolTLS:
		return "turn TLS off in the client, or set tcp.tls.enabled"
	}
	return supportedClients
}

// supportedClients appears in the log line about an unsupported client.
const supportedClients = "clients of Apache Iggy: for Rust 0.7 to 0.12, for Node.js 0.5 to 0.11, for other languages up to 0.10"

// refusedRelease logs that a client's release is not supported.
func (l *baseConn) refusedRelease(software, version string, more ...slog.Attr) {
	l.Warn("client refused: its version is not supported; use a supported client release", append(more,
		slog.String("client", printable(software)), slog.String("version", printable(version)), slog.String("works", supportedClients))...)
}

// printable returns a name that a peer sent, or a placeholder if it is long or has unusual
// characters. This keeps unauthenticated peers from injecting text into the log.
func printable(name string) string {
	const most = 64
	odd := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._+/-", r)
	}
	if len(name) > most || strings.ContainsFunc(name, odd) {
		return "not readable"
	}
	return name
}
