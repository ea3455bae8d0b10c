// Package audit writes the audit log: who changed or tried to change what, and the outcome. Records never contain a
// secret.
//
// The metadata keeps the records too. A change carries its own in its op. Those of other actions take a separate op,
// which the response to a successful action waits for.
package audit

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// refusalsMax is how many refusals of one user are recorded each minute. Without a bound, a user with no permissions at
// all could push the records of others out of the log files.
const refusalsMax = 1000

// Config is what a Log needs from its node.
type Config struct {
	Logger  *slog.Logger
	Clock   clock.Clock
	View    func() *metadata.View
	Propose func(metadata.Request, func(metadata.Response))
	Node    func() string // its name
	Warn    func(message string, attrs ...slog.Attr)
}

// Log is the audit log of a node. It is safe for concurrent use.
type Log struct {
	log        *slog.Logger
	cfg        Config
	started    uint64 // µs
	replicator *replicator
	backlog    backlog

	// Only the jobs of the backlog use these.
	count      uint32
	gaps       map[metadata.AuditOwner]bool // whose last record the replicator did not take
	minute     int64
	refusals   map[schema.Actor]int // in this minute
	suppressed map[schema.Actor]int // since the user's last record
}

// New returns a log whose records have the attribute log=audit. The server's logger writes such records at every log
// level.
func New(cfg Config) *Log {
	return &Log{
		log: cfg.Logger.With("log", "audit"), cfg: cfg, started: uint64(cfg.Clock.Now().UnixMicro()),
		replicator: newReplicator(cfg), backlog: backlog{clock: cfg.Clock}, gaps: map[metadata.AuditOwner]bool{},
		refusals: map[schema.Actor]int{}, suppressed: map[schema.Actor]int{},
	}
}

// Flush passes the records that are still waiting to the logger. Call it before the logger is closed.
func (l *Log) Flush() { l.backlog.flush() }

// Enabled reports whether the node writes audit records.
func (l *Log) Enabled() bool { return l.log.Enabled(context.Background(), slog.LevelInfo) }

// Pending returns the records that are not replicated yet, and the time in µs at which this node has begun to write records.
// It includes those of all requests that have had their response.
func (l *Log) Pending() (records []*metadata.AuditRecord, since uint64) {
	l.Flush()
	queue := l.replicator.waiting()
	for i := range queue {
		records = append(records, &queue[i])
	}
	return records, l.started
}

// Run replicates the records that no change carries, until ctx ends.
func (l *Log) Run(ctx context.Context) {
	l.replicator.run(ctx)
	l.Flush()
	l.replicator.store(context.WithoutCancel(ctx), l.cfg.Clock.Now().Add(stopTimeout))
}

// Sync waits until the records that were written are replicated. After syncTimeout it logs a warning and returns, and the
// replication goes on.
func (l *Log) Sync() {
	if l.Enabled() {
		l.Flush()
		l.replicator.sync()
	}
}

// admit reports whether a record is written, and how many of the user's records were suppressed before it.
func (l *Log) admit(who schema.Actor, at time.Time, refusal bool) (ok bool, suppressed int) {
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
	who                   schema.Actor
	action, user, address string
	about                 []slog.Attr
	carried               bool // the op of the change has stored the record
}

// Begin starts the record of an action. about names its object, and must not contain a secret.
func (l *Log) Begin(view *metadata.View, who schema.Actor, address, action string, about ...slog.Attr) Record {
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
		at := r.log.cfg.Clock.Now()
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
		if !r.carried {
			r.log.gaps[metadata.AuditOwner{Actor: r.who, Kind: metadata.AuditRefusal}] = true
		}
		return
	}
	var onStack [12]slog.Attr
	attrs := append(onStack[:0], slog.String("action", r.action), slog.String("user", r.user), slog.String("address", r.address))
	attrs = append(attrs, r.about...)
	outcome, reason := Outcome(code)
	attrs = append(attrs, slog.String("outcome", outcome))
	if reason != "" {
		attrs = append(attrs, slog.String("reason", reason))
	}
	if suppressed > 0 {
		more = append(slices.Clip(more), slog.Int("refusals_suppressed", suppressed))
	}
	attrs = append(attrs, more...)
	if !r.carried {
		r.log.keep(r.entry(code, more), at)
	}
	// The logger would look up the caller's source line, which no output shows.
	record := slog.NewRecord(at, slog.LevelInfo, "audit", 0)
	record.AddAttrs(attrs...)
	r.log.log.Handler().Handle(context.Background(), record) // There is nowhere left to report an error.
}

// Outcome returns the words for the code of a record. Only a refusal has a reason.
func Outcome(code galgo.Code) (outcome, reason string) {
	switch code {
	case galgo.CodeOK:
		return "done", ""
	case galgo.CodeTransientNotCommitted:
		return "unknown", ""
	}
	return "refused", code.String()
}

// entry returns the record as it is kept, without its time and number.
func (r *Record) entry(code galgo.Code, more []slog.Attr) metadata.AuditRecord {
	e := metadata.AuditRecord{Code: code, Node: r.log.cfg.Node(), User: r.user, Address: r.address, Action: r.action}
	e.Actor = r.who
	for _, a := range slices.Concat(r.about, more) {
		e.Details = append(e.Details, metadata.AuditDetail{Key: a.Key, Value: a.Value.String()})
	}
	has := func(key string) bool {
		return slices.ContainsFunc(r.about, func(a slog.Attr) bool { return a.Key == key })
	}
	switch {
	case code != galgo.CodeOK:
		e.Kind = metadata.AuditRefusal
	case has("offsets"), has("partition") && (has("group") || has("consumer") || has("offset")): // Kafka Streams deletes records all the time.
		e.Kind = metadata.AuditSeek
	}
	return e
}

// keep has a record replicated. It runs in a job of the backlog.
func (l *Log) keep(e metadata.AuditRecord, at time.Time) {
	l.count++
	e.Time, e.Number, e.AfterGap = uint64(at.UnixMicro()), l.count, l.gaps[e.AuditOwner]
	delete(l.gaps, e.AuditOwner)
	if !l.replicator.add(e) {
		l.gaps[e.AuditOwner] = true
		l.cfg.Warn("an audit record is only in the log of this node, because too many of its user wait for replication", slog.String("user", e.User), slog.Int("limit_bytes", queueBytesMax))
	}
}

// Offset returns the attributes that name a consumer's offset in a partition.
func Offset(view *metadata.View, consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32) []slog.Attr {
	n, owner := names{view}, slog.String("consumer", consumer.ID.String())
	if consumer.Kind == galgo.ConsumerGroup {
		owner = n.group(stream, topic, consumer.ID)
	}
	return append(n.topic(stream, topic), number("partition", partition), owner)
}
