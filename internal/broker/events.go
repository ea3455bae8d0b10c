package broker

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"galgo/internal/clock"
)

// eventsPerSecond bounds the records about what peers do wrong: a hostile one must not fill the disk. What was left
// out is counted in the next record.
const eventsPerSecond = 10

// events writes what happens to clients to the log. It never writes what a client sent in a body: names typed in the
// wrong field may be passwords.
type events struct {
	log   *slog.Logger
	clock clock.Clock
	audit *auditLog

	beforeUserDeletion atomic.Pointer[func()]

	mu         sync.Mutex
	second     int64
	written    int
	suppressed int
}

func newEvents(log *slog.Logger, c clock.Clock) *events {
	return &events{log: log, clock: c, audit: newAuditLog(log, c)}
}

// allowed reports whether another record about a peer's fault may be written, and how many were left out before it.
func (e *events) allowed() (ok bool, suppressed int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now := e.clock.Now().Unix(); now != e.second {
		e.second, e.written = now, 0
	}
	if e.written >= eventsPerSecond {
		e.suppressed++
		return false, 0
	}
	e.written++
	suppressed, e.suppressed = e.suppressed, 0
	return true, suppressed
}

// Fault writes a record about what a peer did wrong, unless there were too many in this second.
func (b *Broker) Fault(message string, attrs ...slog.Attr) { b.events.fault(message, attrs...) }

// Fault writes a record about what the peer did wrong, unless there were too many in this second.
func (c *Conn) Fault(message string, attrs ...slog.Attr) {
	c.broker.events.fault(message, append(c.attrs(), attrs...)...)
}

// Ended writes that the connection has ended, and why.
func (c *Conn) Ended(err error) {
	c.broker.events.log.LogAttrs(context.Background(), slog.LevelDebug, "connection ended", append(c.attrs(), slog.String("reason", err.Error()))...)
}

func (e *events) fault(message string, attrs ...slog.Attr) {
	ok, suppressed := e.allowed()
	if !ok {
		return
	}
	if suppressed > 0 {
		attrs = append(attrs, slog.Int("suppressed", suppressed))
	}
	e.log.LogAttrs(context.Background(), slog.LevelWarn, message, attrs...)
}

func (e *events) login(c *Conn, s *Session, software, version string) {
	c.seeks.commandLine.Store(software == commandLineSoftware)
	e.log.LogAttrs(context.Background(), slog.LevelDebug, "client signed in", append(c.attrs(),
		slog.Uint64("user", uint64(s.Actor.User)), slog.String("client", s.Client.String()),
		slog.Uint64("session", s.Epoch), slog.String("sdk", software), slog.String("sdk_version", version))...)
}

func (e *events) logout(c *Conn, s *Session) {
	e.log.LogAttrs(context.Background(), slog.LevelDebug, "client signed out", append(c.attrs(),
		slog.Uint64("user", uint64(s.Actor.User)), slog.String("client", s.Client.String()))...)
}

func (e *events) badHash(user uint32, err error) {
	e.fault("stored password hash cannot be checked, set a new password", slog.Uint64("user", uint64(user)), slog.String("error", err.Error()))
}

func (e *events) readFailed(group uint64, err error) {
	e.fault("poll could not be read", slog.Uint64("group", group), slog.String("error", err.Error()))
}
