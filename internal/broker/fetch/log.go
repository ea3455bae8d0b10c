package fetch

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Log is a partition as seen by a client that tracks its own offsets, as Kafka's clients do. Such a client would not
// notice that a purge restarts the offsets at 0, so all offsets of a Log, including those in Stats, are shifted by Base.
type Log struct {
	partition *metadata.Partition
	actor     schema.Actor
	// Stats are this node's statistics at the time of OpenLog. They may be out of date, unlike the result of a read.
	Stats partition.Snapshot
	// PassThrough holds the codecs that the client decompresses itself; see partition.Decompression.
	PassThrough compression.Codecs
	// Uncommitted makes reads include the messages of open and aborted transactions.
	Uncommitted bool
	// EarlyCommits makes reads include committed transactions whose end is not replicated yet; see partition.PollRequest.
	EarlyCommits bool
	// SkipRemains is for consumers, unlike queues and mirrors; see partition.PollRequest.
	SkipRemains bool
}

// OpenedTopic is the result of the checks that all partitions of a topic share. A request makes them once.
type OpenedTopic struct {
	view    *metadata.View // nil if the topic cannot be used now
	topic   *metadata.Topic
	refusal galgo.Code
	// Outdated means that the node's metadata may be out of date.
	Outdated bool
}

// OpenTopic checks that the user passes the permission rule for what the caller is about to do.
func (f *Fetcher) OpenTopic(who schema.Actor, t *metadata.Topic, rule metadata.Rule) OpenedTopic {
	if !f.backend.Current() {
		return OpenedTopic{Outdated: true}
	}
	switch view := f.View(); {
	case view.IsRestoring(t):
		return OpenedTopic{}
	case !view.HasTopic(t):
		return OpenedTopic{view: view, topic: t, refusal: galgo.CodeTopicIDNotFound}
	case !view.Allows(who, rule, t.Stream, t.ID):
		return OpenedTopic{view: view, topic: t, refusal: galgo.CodeUnauthorized}
	default:
		return OpenedTopic{view: view, topic: t, refusal: galgo.CodeOK}
	}
}

// ReopenTopic is OpenTopic for a user and a rule with which the topic was Allowed at the PermissionsOp of view.
func (f *Fetcher) ReopenTopic(view *metadata.View, t *metadata.Topic) OpenedTopic {
	if !f.backend.Current() {
		return OpenedTopic{Outdated: true}
	}
	return OpenedTopic{view: view, topic: t, refusal: galgo.CodeOK}
}

// Allowed returns the metadata in which the topic has passed the checks, or nil.
func (o *OpenedTopic) Allowed() *metadata.View {
	if o.refusal != galgo.CodeOK {
		return nil
	}
	return o.view
}

// Partition finds a partition, or returns the refusal of OpenTopic.
func (o *OpenedTopic) Partition(id uint32) (*metadata.Partition, galgo.Code) {
	if o.view == nil {
		return nil, galgo.CodeTransientNotAccepted
	}
	p, ok := o.view.Partition(o.topic, id)
	switch {
	case !ok:
		return nil, galgo.CodePartitionNotFound
	case o.refusal != galgo.CodeOK:
		return nil, o.refusal
	}
	return p, galgo.CodeOK
}

// FirstOffset returns the first offset of a partition as a Log has it, and whether the partition is on other nodes.
func (f *Fetcher) FirstOffset(p *metadata.Partition) (first uint64, remote bool) {
	first, remote = f.backend.FirstOffset(p.Group)
	return p.EpochBase() + first, remote
}

// OpenLog finds a partition with the checks of OpenTopic.
func (f *Fetcher) OpenLog(who schema.Actor, t *metadata.Topic, id uint32, rule metadata.Rule) (Log, galgo.Code) {
	topic := f.OpenTopic(who, t, rule)
	p, code := topic.Partition(id)
	if code != galgo.CodeOK {
		return Log{}, code
	}
	stats, _ := f.backend.Stats(p.Group)
	stats.FirstOffset += p.EpochBase()
	stats.CurrentOffset += p.EpochBase()
	stats.EndOffset += p.EpochBase()
	stats.Behind = stats.Behind || stats.Generation != p.PurgeGeneration
	return Log{partition: p, actor: who, Stats: stats}, galgo.CodeOK
}

// ServerLog returns a partition for the reads of the server itself. It has no Stats.
func ServerLog(p *metadata.Partition) Log { return Log{partition: p} }

// Partition returns the metadata of the partition.
func (l *Log) Partition() *metadata.Partition { return l.partition }

// Group returns the consensus group of the partition. Its number is never reused.
func (l *Log) Group() uint64 { return l.partition.Group }

// Base returns the offset of the first message since the last purge.
func (l *Log) Base() uint64 { return l.partition.EpochBase() }

// KnownSpan returns the offsets as of Stats. It needs no read, but may count aborted offsets as messages.
func (l *Log) KnownSpan() Span {
	s, first := &l.Stats, l.Stats.FirstOffset
	if l.SkipRemains {
		first = max(first, min(l.Base()+s.Losses.Thinned, s.EndOffset))
	}
	if !l.EarlyCommits || s.EarlyOffsets == 0 {
		return Span{s.Generation, first, s.EndOffset, s.Beyond}
	}
	return Span{s.Generation, first, s.StableOffset() + s.EarlyOffsets, partition.Beyond{Unstable: s.Beyond.Unstable - s.EarlyOffsets}}
}

// Resume returns the offset from which a fetch of the given offset reads.
//
// An offset from before a purge, or from a partition that was deleted and created again, resumes at Base: an
// out-of-range error would make most clients jump to the end and skip everything that was sent since. Only a client that
// is known to have left purged messages unread stays out of range, as it would after DeleteRecords. Offset 0 always means
// the beginning.
func (l *Log) Resume(offset int64) int64 {
	if offset < 0 || uint64(offset) >= l.Base() {
		return offset
	}
	if purged := l.Stats.Purged; purged != nil && offset > 0 {
		if base, ok := l.partition.EpochBaseAt(purged.Generation); ok && uint64(offset) < base+purged.End {
			return offset
		}
	}
	return int64(l.Base())
}

// ReadLog reads at most count messages, and at most the given number of bytes unless the first message is larger. use
// is called if there are messages, and needs Messages.Keep to keep them. The caller reserves the memory.
func (f *Fetcher) ReadLog(ctx context.Context, l *Log, from galgo.PollingStrategy, count uint32, bytes int, use func(*Messages)) (Span, galgo.Code) {
	p, base := l.partition, l.Base()
	span, code := f.scan(ctx, p, l.request(from, count, bytes), l.PassThrough, func(m *Messages) {
		if m.plan.Generation == p.PurgeGeneration {
			m.First, m.Last, m.Earliest = m.First+base, m.Last+base, m.plan.First+base
			use(m)
		}
	})
	if code == galgo.CodeOK && span.Generation != p.PurgeGeneration { // A purge since OpenLog has changed the base.
		return Span{}, galgo.CodeTransientNotAccepted
	}
	return Span{span.Generation, base + span.First, base + span.End, span.Beyond}, code
}

func (l *Log) request(from galgo.PollingStrategy, count uint32, bytes int) backend.PollRequest {
	if from.Kind == galgo.PollFromOffset {
		from.Value -= min(from.Value, l.Base())
	}
	return backend.PollRequest{Strategy: from, Count: count, Bytes: max(bytes, 1), Uncommitted: l.Uncommitted, EarlyCommits: l.EarlyCommits, SkipRemains: l.SkipRemains}
}

// ReadBarrier makes the next read include every message that any node has returned from the partition; see partition.ReadBarrier.
// gapDue says that the partition may have lost its last messages, and has had no send since.
func (f *Fetcher) ReadBarrier(ctx context.Context, l *Log) (gapDue bool, _ galgo.Code) {
	reply := f.writeLog(ctx, l, partition.ReadBarrier{})
	return reply.Found, reply.Code
}

// DeleteRecords deletes the messages below an offset, or all of them with partition.DeleteAllRecords. It returns
// CodeInvalidOffset for an offset beyond the end.
func (f *Fetcher) DeleteRecords(ctx context.Context, l *Log, below uint64) galgo.Code {
	if below != partition.DeleteAllRecords {
		below -= min(below, l.Base())
	}
	return f.writeLog(ctx, l, partition.DeleteRecords{Below: below}).Code
}

func (f *Fetcher) writeLog(ctx context.Context, l *Log, body partition.WriteBody) partition.OffsetReply {
	request := partition.WriteHeader{Group: l.Group(), User: l.actor.User, Born: l.actor.Born}
	GuardAgainstPurge(&request, l.partition.PurgeGeneration)
	reply, ok := await.Call(ctx, f.waiter, func(done func(partition.OffsetReply)) { f.backend.Write(request, body, done) }, nil)
	if !ok {
		return partition.OffsetReply{Code: galgo.CodeTransientNotCommitted}
	}
	return reply
}

// GuardAgainstPurge makes the partition refuse a write if it has been purged since the generation in which the offset
// was read.
func GuardAgainstPurge(r *partition.WriteHeader, generation uint64) {
	r.Generation, r.HasGeneration = generation, true
}

// AwaitLogs waits until the logs together have received the given number of bytes since they were opened, or a
// transaction has stopped holding back messages, or one of the loads has ended. It returns false at the deadline, or when
// a log is deleted or reset. It restarts the timeout of the request.
func (f *Fetcher) AwaitLogs(ctx context.Context, logs []Log, bytes uint64, deadline time.Time, loads ...*partition.Pending) bool {
	defer f.waiter.Begin()
	// Each log has one watch at a time, so neither channel send blocks.
	woken, signal := make(chan int, len(logs)+len(loads)), make(chan struct{}, len(logs)+len(loads))
	const aLoad = -1
	if len(loads) > 0 {
		defer f.WatchLoads(loads, func() {
			woken <- aLoad
			signal <- struct{}{}
		})()
	}
	arrived, stops := make([]uint64, len(logs)), make([]func(), len(logs))
	watch := func(i int, from uint64) {
		arrived[i] = from
		stops[i] = f.backend.Watch(logs[i].Group(), from+1, func() {
			woken <- i
			signal <- struct{}{}
		})
	}
	for i := range logs {
		watch(i, logs[i].Stats.Arrived)
	}
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()
	var sum uint64
	for f.service.cfg.Clock.Wait(ctx, signal, deadline) {
		i := <-woken
		if i == aLoad {
			return true
		}
		now, _ := f.backend.Stats(logs[i].Group())
		if now.Arrived <= arrived[i] {
			return false
		}
		sum += now.Arrived - arrived[i]
		was := logs[i].KnownSpan()
		if stable := logs[i].Base() + now.StableOffset() + now.EarlyOffsets; sum >= bytes || was.Beyond.Unstable > 0 && stable > was.StableOffset() {
			return true
		}
		watch(i, now.Arrived)
	}
	return false
}
