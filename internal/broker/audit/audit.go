// Package audit writes the audit log: who changed or tried to change what, and the outcome. Records never contain a
// secret.
package audit

import (
	"context"
	"log/slog"
	"strconv"
	"time"

	"galgo"
	"galgo/internal/clock"
	"galgo/internal/metadata"
)

// refusalsMax is how many refusals of one user are recorded each minute. Without a bound, a user with no permissions at
// all could push the records of others out of the log files.
const refusalsMax = 1000

// Log is the audit log of a node. It is safe for concurrent use.
type Log struct {
	log     *slog.Logger
	clock   clock.Clock
	backlog backlog
	recent  recent

	// Only the jobs of the backlog use these.
	minute     int64
	refusals   map[metadata.Actor]int // in this minute
	suppressed map[metadata.Actor]int // since the user's last record
}

// New returns a log whose records have the attribute log=audit. The server's logger writes such records at every log
// level.
func New(log *slog.Logger, c clock.Clock) *Log {
	return &Log{
		log: log.With("log", "audit"), clock: c, backlog: backlog{clock: c},
		refusals: map[metadata.Actor]int{}, suppressed: map[metadata.Actor]int{},
	}
}

// Flush passes the records that are still waiting to the logger. Call it before the logger is closed.
func (l *Log) Flush() { l.backlog.flush() }

// Enabled reports whether the node writes audit records.
func (l *Log) Enabled() bool { return l.log.Enabled(context.Background(), slog.LevelInfo) }

// admit reports whether a record is written, and how many of the user's records were suppressed before it.
func (l *Log) admit(who metadata.Actor, at time.Time, refusal bool) (ok bool, suppressed int) {
	if minute := at.Unix() / 60; minute != l.minute {
		l.minute = minute
		clear(l.refusals)
	}
	if refusal {
		l.refusals[who]++
		if l.refusals[who] > refusalsMax {
			l.suppressed[who]++
			return false, 0
		}
	}
	suppressed = l.suppressed[who]
	delete(l.suppressed, who)
	return true, suppressed
}

// Record is the audit record of an action whose outcome is not known yet. It holds the names that the resources had
// before the action.
type Record struct {
	log                   *Log
	who                   metadata.Actor
	action, user, address string
	about                 []slog.Attr
}

// Begin starts the record of an action. about names its object, and must not contain a secret.
func (l *Log) Begin(view *metadata.View, who metadata.Actor, address, action string, about ...slog.Attr) Record {
	r := Record{log: l, who: who, action: action, address: address, about: about}
	if u, known := view.User(galgo.NumericID(who.User)); known && u.Actor() == who {
		r.user = u.Name
	} else {
		r.user = "#" + strconv.FormatUint(uint64(who.User), 10)
	}
	return r
}

// Write writes the record. CodeTransientNotAccepted is not recorded, because nothing happened and the client retries.
func (r Record) Write(code galgo.Code, more ...slog.Attr) {
	if r.log.Enabled() {
		at := r.log.clock.Now()
		r.log.backlog.add(0, callbackMax, func() { r.format(at, code, more) })
	}
}

// format passes the record to the logger. It runs in a job of the backlog.
func (r *Record) format(at time.Time, code galgo.Code, more []slog.Attr) {
	if code == galgo.CodeTransientNotAccepted {
		return
	}
	refusal := code != galgo.CodeOK && !code.Retriable()
	ok, suppressed := r.log.admit(r.who, at, refusal)
	if !ok {
		return
	}
	var onStack [12]slog.Attr
	attrs := append(onStack[:0], slog.String("action", r.action), slog.String("user", r.user), slog.String("address", r.address))
	attrs = append(attrs, r.about...)
	switch code {
	case galgo.CodeOK:
		attrs = append(attrs, slog.String("outcome", "done"))
	case galgo.CodeTransientNotCommitted:
		attrs = append(attrs, slog.String("outcome", "unknown"))
	default:
		attrs = append(attrs, slog.String("outcome", "refused"), slog.String("reason", code.String()))
	}
	attrs = append(attrs, more...)
	if suppressed > 0 {
		attrs = append(attrs, slog.Int("refusals_suppressed", suppressed))
	}
	r.log.recent.add(r.who, at, attrs, refusal)
	// The logger would look up the caller's source line, which no output shows.
	record := slog.NewRecord(at, slog.LevelInfo, "audit", 0)
	record.AddAttrs(attrs...)
	r.log.log.Handler().Handle(context.Background(), record) // There is nowhere left to report an error.
}

// Offset returns the attributes that name a consumer's offset in a partition.
func Offset(view *metadata.View, consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32) []slog.Attr {
	n, owner := names{view}, slog.String("consumer", consumer.ID.String())
	if consumer.Kind == galgo.ConsumerGroup {
		owner = n.group(stream, topic, consumer.ID)
	}
	return append(n.topic(stream, topic), number("partition", partition), owner)
}
