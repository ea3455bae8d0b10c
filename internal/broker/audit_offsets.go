package broker

import (
	"log/slog"
	"sync/atomic"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

const (
	// commandLineSoftware is what galgo's commands call themselves at a login.
	commandLineSoftware = "galgo-cli"
	// storedOffsetsMax bounds what a seekDetector remembers.
	storedOffsetsMax = 1024
)

// seekDetector tells the seeks of a connection from its commits, which are the same request in Apache Iggy's protocols.
type seekDetector struct {
	commandLine atomic.Bool
	polled      atomic.Bool
	stored      map[storedKey]uint64 // only for the goroutine that serves requests
}

type storedKey struct {
	group uint64
	kind  galgo.ConsumerKind
	key   uint32
}

// isSeek reports whether a store comes from the command line, goes back, or is the first one without a poll before it.
func (d *seekDetector) isSeek(r *partition.OffsetRequest) bool {
	key := storedKey{r.Group, r.Kind, r.Key}
	last, known := d.stored[key]
	if d.stored == nil || !known && len(d.stored) == storedOffsetsMax {
		d.stored = map[storedKey]uint64{}
	}
	d.stored[key] = r.Offset
	return d.commandLine.Load() || known && r.Offset < last || !known && !d.polled.Load()
}

// ExpectSeek has the offsets that a visit stores recorded as seeks. The broker cannot tell, as it sees only one request.
func (c *Conn) ExpectSeek() { c.seekExpected = true }

// auditStore returns done, which first writes an audit record if the store is a seek.
func (c *Conn) auditStore(to *OffsetTarget, consumer galgo.Consumer, done func(partition.OffsetReply)) func(partition.OffsetReply) {
	if c.seekExpected || c.Session() != nil && c.seeks.isSeek(&to.request) {
		return c.auditOffset("store offset", to, consumer, done, slog.Uint64("offset", to.request.Offset))
	}
	return done
}

// auditOffset returns done, which first writes an audit record.
func (c *Conn) auditOffset(action string, to *OffsetTarget, consumer galgo.Consumer, done func(partition.OffsetReply), more ...slog.Attr) func(partition.OffsetReply) {
	view := c.broker.backend.View()
	about := names{view}.offset(consumer, galgo.NumericID(to.Stream), galgo.NumericID(to.Topic), to.Partition)
	record := c.newAuditRecord(view, metadata.Actor{User: to.request.User, Born: to.request.Born}, action, append(about, more...))
	return func(reply partition.OffsetReply) {
		record.write(reply.Code)
		done(reply)
	}
}

// auditRefusedOffset records that a user had no right to store or delete an offset.
func (c *Conn) auditRefusedOffset(who Caller, consumer galgo.Consumer, stream, topic galgo.Identifier, p Chosen) {
	c.Audit(who.Own.Actor, "change offset", galgo.CodeUnauthorized, names{c.broker.backend.View()}.offset(consumer, stream, topic, p.ID)...)
}

func (n names) offset(consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32) []slog.Attr {
	owner := slog.String("consumer", consumer.ID.String())
	if consumer.Kind == galgo.ConsumerGroup {
		owner = n.group(stream, topic, consumer.ID)
	}
	return append(n.topic(stream, topic), number("partition", partition), owner)
}

// auditSeek records the moves that a seek has made, and the one at which it failed.
func (c *Conn) auditSeek(who metadata.Actor, e Entry, moves []Move, made int, code galgo.Code) {
	for i, m := range moves[:min(made+1, len(moves))] {
		outcome := galgo.CodeOK
		if i == made {
			outcome = code
		}
		c.Audit(who, "seek", outcome, append(aboutGroup(e), number("partition", m.Partition), slog.Uint64("from", m.From), slog.Uint64("to", m.To))...)
	}
}

func aboutGroup(e Entry) []slog.Attr {
	return []slog.Attr{slog.String("stream", e.Stream.Name), slog.String("topic", e.Topic.Name), slog.String("group", e.Group.Name)}
}
