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

// dialect is how a client speaks. It belongs to the reader, but for sessionEnded.
type dialect interface {
	// readFrame reads a request and serves it. The error is io.EOF when the peer ended the stream between two
	// frames.
	readFrame(ctx context.Context) error
	// idle reports whether no request waits for its answer.
	idle() bool
	// sessionEnded tells the client that its session has ended although it did not ask for that.
	sessionEnded(why schema.SessionEnd)
}

// dialectSize is how many bytes of a connection tell its dialect.
const dialectSize = 4

// findDialect waits for the first bytes, which tell what the client speaks. If nobody here speaks that, the
// connection ends.
func (l *line) findDialect() error {
	if _, err := l.in.Peek(1); err != nil { // a connection may be quiet for ever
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
		l.speaks = newConn(l)
	case !transport.Known(first) && classic.IsRequest([4]byte(first), l.server.options.FrameMax-4):
		l.speaks = newClassicConn(l)
	default:
		l.Fault("connection closed: the peer is no client", slog.String("sent", transport.Spoken(first)), slog.String("works", works(first)))
		l.end()
		return errStopped
	}
	return nil
}

// works says what somebody could do who sent something else than a client does.
func works(first []byte) string {
	switch transport.Spoken(first) {
	case transport.SpokenHTTP:
		return "HTTP and WebSocket have ports of their own"
	case transport.SpokenTLS:
		return "turn TLS off in the client, or on here: tcp.tls.enabled"
	}
	return clientsThatWork
}

// clientsThatWork are told to who comes with another.
const clientsThatWork = "clients of Apache Iggy: for Rust 0.7 to 0.11, for Python 0.5 to 0.9, for other languages 0.5 to 0.8"

// refusedRelease writes that a client cannot be served because of its release.
func (l *line) refusedRelease(software, version string, more ...slog.Attr) {
	l.Fault("client refused: its release is not served here", append(more,
		slog.String("client", printable(software)), slog.String("version", printable(version)), slog.String("works", clientsThatWork))...)
}

// printable is a name that a peer gave itself, if it looks like one. Somebody who is not signed in must not write what he
// likes into the log.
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
