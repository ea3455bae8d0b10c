package groups

import (
	"log/slog"
	"sync/atomic"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// storedOffsetsMax bounds the offsets that a seekDetector remembers.
const storedOffsetsMax = 1024

// seekDetector separates seeks, which are audited, from routine commits. Apache Iggy's protocols use one request for both.
type seekDetector struct {
	commandLine atomic.Bool
	polled      atomic.Bool
	expected    bool
	stored      map[storedKey]uint64
}

type storedKey struct {
	group uint64
	kind  galgo.ConsumerKind
	key   uint32
}

// isSeek reports whether a write comes from the command line, moves an offset back, or is the first write of a
// connection that has not polled. The command line also consumes, and its writes then name a position.
func (d *seekDetector) isSeek(group uint64, r partition.StoreOffset, positioned bool) bool {
	key := storedKey{group, r.Kind, r.Key}
	last, known := d.stored[key]
	if d.stored == nil || !known && len(d.stored) == storedOffsetsMax {
		d.stored = map[storedKey]uint64{}
	}
	d.stored[key] = r.Offset
	return d.commandLine.Load() && !positioned || known && r.Offset < last || !known && !d.polled.Load()
}

// actionSeekToStart is a seek to offset 0, which deletes the stored offset; see position.Before.
const actionSeekToStart = "seek to start"

// actionOfDeletion names the deletion of an offset in the audit log.
func (d *seekDetector) actionOfDeletion(to *OffsetTarget) string {
	if to.seek || to.consumer.Kind == galgo.ConsumerGroup && d.commandLine.Load() {
		return actionSeekToStart
	}
	return "delete offset"
}

// ExpectSeek audits the next stored offsets as seeks. A sessionless request has no history from which to detect one.
func (c *Consumer) ExpectSeek() { c.seeks.expected = true }

// SetCommandLine sets whether the client is galgo's command line, all of whose stored offsets are seeks.
func (c *Consumer) SetCommandLine(is bool) { c.seeks.commandLine.Store(is) }

// NotePoll records that the connection has sent a poll. Any goroutine may call it.
func (c *Consumer) NotePoll() { c.seeks.polled.Store(true) }

func (c *Consumer) audit(who schema.Actor, action string, about ...slog.Attr) audit.Record {
	return c.cfg.Audit.Begin(c.cfg.Backend.View(), who, c.address, action, about...)
}

// audited returns a function that writes an audit record and then calls done: after a success, once the record is replicated.
func (c *Consumer) audited(action string, to *OffsetTarget, done func(partition.OffsetReply), more ...slog.Attr) func(partition.OffsetReply) {
	p := to.Partition
	about := audit.Offset(c.cfg.Backend.View(), to.consumer, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic), p.ID)
	record := c.audit(schema.Actor{User: to.request.User, Born: to.request.Born}, action, append(about, more...)...)
	return func(reply partition.OffsetReply) {
		outcome := reply.Code
		if action == actionSeekToStart && outcome == galgo.CodeConsumerOffsetNotFound { // The group is there already.
			outcome = galgo.CodeOK
		}
		record.Write(outcome)
		if outcome != galgo.CodeOK || !c.cfg.Audit.Enabled() {
			done(reply)
			return
		}
		c.cfg.Clock.Go(func() { // The caller is an event loop.
			c.cfg.Audit.Sync()
			done(reply)
		})
	}
}
