package broker

import (
	"context"
	"log/slog"
	"strconv"
	"sync"

	"galgo"
	"galgo/internal/clock"
	"galgo/internal/metadata"
)

// auditRefusalsMax is how many refusals of one user are recorded in a minute. Without a bound, a user who has no right
// at all could push the records of others out of the log files.
const auditRefusalsMax = 1000

// auditLog records who changed what, or tried to.
type auditLog struct {
	log   *slog.Logger
	clock clock.Clock

	mu         sync.Mutex
	minute     int64
	refusals   map[metadata.Actor]int // in this minute
	suppressed map[metadata.Actor]int // since the user's last record
}

// newAuditLog marks the records with log=audit, by which the server's logger passes them at every level.
func newAuditLog(log *slog.Logger, c clock.Clock) *auditLog {
	return &auditLog{clock: c, log: log.With("log", "audit"), refusals: map[metadata.Actor]int{}, suppressed: map[metadata.Actor]int{}}
}

func (a *auditLog) enabled() bool { return a.log.Enabled(context.Background(), slog.LevelInfo) }

// admit reports whether a record is written, and how many of the user's were left out before it.
func (a *auditLog) admit(who metadata.Actor, refusal bool) (ok bool, suppressed int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.clock.Now().Unix() / 60; now != a.minute {
		a.minute = now
		clear(a.refusals)
	}
	if refusal {
		a.refusals[who]++
		if a.refusals[who] > auditRefusalsMax {
			a.suppressed[who]++
			return false, 0
		}
	}
	suppressed = a.suppressed[who]
	delete(a.suppressed, who)
	return true, suppressed
}

// auditRecord is a change whose outcome is still to come. It has the names of before the change.
type auditRecord struct {
	to    *auditLog
	who   metadata.Actor
	attrs []slog.Attr
}

func (c *Conn) newAuditRecord(view *metadata.View, who metadata.Actor, action string, about []slog.Attr) auditRecord {
	user := "#" + strconv.FormatUint(uint64(who.User), 10)
	if u, known := view.User(galgo.NumericID(who.User)); known && u.Actor() == who {
		user = u.Name
	}
	attrs := []slog.Attr{slog.String("action", action), slog.String("user", user), slog.String("address", c.Address)}
	return auditRecord{c.broker.events.audit, who, append(attrs, about...)}
}

// write writes the record. CodeTransientNotAccepted is not recorded: nothing was decided, and the client tries again.
func (r auditRecord) write(code galgo.Code, more ...slog.Attr) {
	outcome := []slog.Attr{slog.String("outcome", "refused"), slog.String("reason", code.String())}
	switch code {
	case galgo.CodeTransientNotAccepted:
		return
	case galgo.CodeOK:
		outcome = []slog.Attr{slog.String("outcome", "done")}
	case galgo.CodeTransientNotCommitted:
		outcome = []slog.Attr{slog.String("outcome", "unknown")}
	}
	ok, suppressed := r.to.admit(r.who, code != galgo.CodeOK && !code.Retriable())
	if !ok {
		return
	}
	attrs := append(append(r.attrs[:len(r.attrs):len(r.attrs)], outcome...), more...)
	if suppressed > 0 {
		attrs = append(attrs, slog.Int("refusals_suppressed", suppressed))
	}
	r.to.log.LogAttrs(context.Background(), slog.LevelInfo, "audit", attrs...)
}

// Audit records what a user has changed or tried to change, with the outcome. about names the thing, and must have no
// secret. Change, Seek and the writes of offsets call it themselves. Any goroutine may.
func (c *Conn) Audit(who metadata.Actor, action string, code galgo.Code, about ...slog.Attr) {
	c.newAuditRecord(c.broker.backend.View(), who, action, about).write(code)
}
