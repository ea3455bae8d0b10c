package broker

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Log is a partition for a client that keeps its own offsets, and asks about many partitions at a time. Such a
// client would not notice that offsets begin at 0 again. So all offsets of a Log, also those in its figures, count
// from metadata.Partition.EpochBase.
type Log struct {
	partition *metadata.Partition
	// Figures are those of this node when the log was opened. They may be out of date; a read is not.
	Figures partition.Snapshot
}

// OpenLog finds a partition of a topic, and checks a right on it: that of what the caller is going to do.
func (c *Conn) OpenLog(s *Session, t *metadata.Topic, id uint32, rule metadata.Rule) (Log, galgo.Code) {
	if !c.broker.backend.Current() {
		return Log{}, galgo.CodeTransientNotAccepted
	}
	view := c.broker.backend.View()
	p, ok := view.Partition(t, id)
	if !ok {
		return Log{}, galgo.CodePartitionNotFound
	}
	switch now, ok := view.TopicOf(p); {
	case !ok || now.CreatedAt != t.CreatedAt: // its numbers have gone to another topic
		return Log{}, galgo.CodeTopicIDNotFound
	case !view.Allows(s.Actor, rule, t.Stream, t.ID):
		return Log{}, galgo.CodeUnauthorized
	}
	figures, _ := c.broker.backend.Stats(p.Group)
	figures.FirstOffset += p.EpochBase()
	figures.CurrentOffset += p.EpochBase()
	figures.Behind = figures.Behind || figures.Generation != p.PurgeGeneration
	return Log{p, figures}, galgo.CodeOK
}

// OffsetsRule is the rule by which a session may ask for the offsets of a topic.
func (c *Conn) OffsetsRule(s *Session, t *metadata.Topic) metadata.Rule {
	return c.broker.backend.View().OffsetsRule(s.Actor, t.Stream, t.ID)
}

// Base is the offset of the first message that the log has had since its last purge.
func (l *Log) Base() uint64 { return l.partition.EpochBase() }

// Resume returns the offset at which a client goes on that asks for one. From an offset of before a purge, or of a partition
// that was removed, it goes on at the base: an error would send most clients to the end, past all that was sent since. Only
// a client that is known to have left purged messages unread stays out of range, as after a deletion of records. Offset 0
// has always meant the beginning.
func (l *Log) Resume(offset int64) int64 {
	if offset < 0 || uint64(offset) >= l.Base() {
		return offset
	}
	if purged := l.Figures.Purged; purged != nil && offset > 0 {
		if base, ok := l.partition.EpochBaseAt(purged.Generation); ok && uint64(offset) < base+purged.End {
			return offset
		}
	}
	return int64(l.Base())
}

// Group tells the log from all others that ever were.
func (l *Log) Group() uint64 { return l.partition.Group }

// Place is where Send takes a batch for the log.
func (l *Log) Place() Place {
	return Place{l.partition.Stream, l.partition.Topic, l.partition.ID, l.partition.Group}
}

// Span is the offsets from First to before End, counted since the purge of this generation.
type Span struct{ Generation, First, End uint64 }

// ReadLog reads at most count messages, and bytes unless the first is longer. use gets their chunks if there are any,
// and must not keep them. The caller takes what it needs of the budget.
func (c *Conn) ReadLog(ctx context.Context, l *Log, from galgo.PollingStrategy, count uint32, bytes int, use func(*Messages)) (Span, galgo.Code) {
	p, base := l.partition, l.Base()
	if from.Kind == galgo.PollFromOffset {
		from.Value -= min(from.Value, base)
	}
	e, code := c.fetch(ctx, p, backend.PollRequest{Strategy: from, Count: count, Bytes: max(bytes, 1)}, func(m *Messages) {
		if m.plan.Generation == p.PurgeGeneration {
			m.First, m.Last = m.First+base, m.Last+base
			use(m)
		}
	})
	if code == galgo.CodeOK && e.generation != p.PurgeGeneration { // purged since it was opened, so the base is another one
		return Span{}, galgo.CodeTransientNotAccepted
	}
	return Span{e.generation, base + e.first, base + e.end}, code
}

// LeadsLog reports whether this node is the primary of the log, as far as it knows.
func (c *Conn) LeadsLog(ctx context.Context, l *Log) bool {
	roster := c.Cluster()
	leads, _ := Ask(ctx, c, func(done func(bool)) {
		c.broker.backend.Leader(l.Group(), func(replica uint8, known bool) { done(known && replica == roster.Nodes[roster.Self].Replica) })
	}, nil)
	return leads
}

// ConfirmLog has the next read include all that any node has shown of the log.
func (c *Conn) ConfirmLog(ctx context.Context, s *Session, l *Log) galgo.Code {
	return c.writeLog(ctx, s, l, 0, backend.ReadBarrier)
}

// TrimLog deletes the messages below an offset, or with partition.DeleteAllRecords all. CodeInvalidOffset: it is beyond the
// end. CodeFeatureUnavailable: a node of an earlier release would stop at the op.
func (c *Conn) TrimLog(ctx context.Context, s *Session, l *Log, below uint64) galgo.Code {
	if !c.Cluster().Levels.Supports(schema.Level2) {
		return galgo.CodeFeatureUnavailable
	}
	if below != partition.DeleteAllRecords {
		below -= min(below, l.Base())
	}
	return c.writeLog(ctx, s, l, below, backend.DeleteRecords)
}

func (c *Conn) writeLog(ctx context.Context, s *Session, l *Log, offset uint64, op backend.Op) galgo.Code {
	request := partition.OffsetRequest{Group: l.Group(), Offset: offset, User: s.Actor.User, Born: s.Actor.Born}
	nameGeneration(&request, c.broker.backend.View(), l.partition.PurgeGeneration)
	reply, ok := Ask(ctx, c, func(done func(partition.OffsetReply)) { c.broker.backend.Write(op, request, done) }, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	return reply.Code
}

// AwaitLogs waits until so many bytes have arrived in the logs together since they were opened. It reports false at
// the deadline, and when one of the logs is gone or begins anew.
func (c *Conn) AwaitLogs(ctx context.Context, logs []Log, bytes uint64, deadline time.Time) bool {
	defer c.Begin() // what follows has its own time
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	woken, arrived, stops := make(chan int, len(logs)), make([]uint64, len(logs)), make([]func(), len(logs))
	watch := func(i int, from uint64) {
		arrived[i], stops[i] = from, c.broker.backend.Watch(logs[i].Group(), from+1, func() { woken <- i })
	}
	for i := range logs {
		watch(i, logs[i].Figures.Arrived)
	}
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()
	for sum := uint64(0); ; {
		select {
		case <-ctx.Done():
			return false
		case i := <-woken:
			now, _ := c.broker.backend.Stats(logs[i].Group())
			if now.Arrived <= arrived[i] {
				return false
			}
			if sum += now.Arrived - arrived[i]; sum >= bytes {
				return true
			}
			watch(i, now.Arrived)
		}
	}
}
