package fetch

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/broker/await"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// ReaderPartitionsMax is the most partitions that a Reader merges.
const ReaderPartitionsMax = 1024

// Mark is a position between two messages of a partition. It is valid on every node.
type Mark struct {
	Partition  uint32
	Group      uint64 // distinguishes the partition from a later one with the same id
	Generation uint64 // of the last purge
	Offset     uint64 // of the message after the mark
}

// Gap reports messages that were deleted before the reader could read them.
type Gap struct {
	Partition uint32
	Reason    string // retention, purged, recreated or deleted
	Count     uint64 // known only for retention
}

// Reading configures a Reader.
type Reading struct {
	Stream, Topic string
	Partition     codec.OptionalPartition // absent: all
	// From is where to start; PollLast is the end. Marks, sorted by partition, override From unless they are nil.
	From  galgo.PollingStrategy
	Clock position.Clock // of a time in From or Until
	Marks []Mark
	// Until, unless it is zero, ends a forward read where a backward one from it would begin.
	Until galgo.PollingStrategy
	// Created is what Reader.Created returned with the marks. It detects marks from another
	// cluster, or from before a reset, whose other numbers may match.
	Created  uint64
	Backward bool
	// Search means that a filter drops most messages. The client's speed then does not limit the
	// work, so the reader is paced.
	Search bool
	// Costly means that the filter can take far longer than reading, so that new messages are paced too.
	Costly bool
	Bytes  int // the approximate size of a round
}

// Reader merges the partitions of a topic by time, without a consumer. It reads in rounds, and
// holds no messages between them; the node may keep some as excerpts. It is not safe for concurrent use.
type Reader struct {
	reading Reading
	all     *Readers
	fetcher *Fetcher
	actor   schema.Actor

	cursors []*cursor
	op      uint64 // of the metadata that the cursors reflect
	created uint64
	// newest is the highest group that the reader has had a position in. A partition with a higher one was added since.
	newest  uint64
	gaps    []Gap
	longest int // the size of a message that did not fit into the last round
	charge  int64
	waited  bool

	turn *searchTurn // of the latest round of a search
}

// cursor is the state of a Reader in one partition.
type cursor struct {
	Mark
	partition  *metadata.Partition
	first, end uint64 // as of the last poll
	arrived    uint64 // see partition.Snapshot; from before the last poll

	stop *uint64 // the offset for Reading.Until

	nextTime  uint64  // of the next message; 0 if it is not known
	window    *window // during a round
	continues bool    // it has been read before, so more is likely to be wanted
	cold      bool    // its last read has lacked messages from the object store

	watched atomic.Bool
	unwatch func()
}

// Open returns a Reader, which the caller must close. It returns CodeTooManyPartitions beyond
// ReaderPartitionsMax, and CodeInvalidOffset if the marks belong to another topic.
func (rs *Readers) Open(ctx context.Context, f *Fetcher, who schema.Actor, reading Reading) (*Reader, galgo.Code) {
	if !await.True(ctx, f.waiter, f.backend.Fresh) { // The marks may come from a node that is ahead of this one.
		return nil, galgo.CodeTransientNotAccepted
	}
	f.responses = rs.pool
	r, view := &Reader{reading: reading, all: rs, fetcher: f, actor: who}, f.View()
	t, code := r.topic(view)
	if code != galgo.CodeOK {
		return nil, code
	}
	for _, m := range reading.Marks {
		if p, ok := view.PartitionOf(m.Group); ok && (p.Stream != t.Stream || p.Topic != t.ID || p.ID != m.Partition || p.PurgeGeneration < m.Generation) {
			return nil, galgo.CodeInvalidOffset
		}
		if only := reading.Partition; !only.Present || only.ID == m.Partition {
			r.cursors = append(r.cursors, r.resumedCursor(t, m))
		}
	}
	if reading.Marks != nil {
		reading.From, r.reading.Marks = galgo.FromFirst(), nil
	}
	follow := func() { code = r.follow(ctx, view, reading.From) }
	if reading.Clock != position.ServerClock && (reading.From.Kind == galgo.PollFromTimestamp || reading.Until.Kind == galgo.PollFromTimestamp) {
		f.Paced(ctx, who.User, follow)
	} else {
		follow()
	}
	return r, code
}

// resumedCursor reads nothing. Until the first round, the statistics of the partition give the
// remaining messages.
func (r *Reader) resumedCursor(t *metadata.Topic, m Mark) *cursor {
	if r.reading.Created != t.CreatedAt {
		return &cursor{Mark: Mark{Partition: m.Partition}} // It has no group, so follow replaces it and reports the gap.
	}
	f, _ := r.fetcher.backend.Stats(m.Group)
	return &cursor{Mark: m, end: f.EndOffset, arrived: math.MaxUint64, continues: true}
}

func (r *Reader) topic(view *metadata.View) (*metadata.Topic, galgo.Code) {
	stream := galgo.NamedID(r.reading.Stream)
	if _, ok := view.Stream(stream); !ok {
		return nil, galgo.CodeStreamIDNotFound
	}
	t, code := FindServedTopic(view, stream, galgo.NamedID(r.reading.Topic))
	switch only := r.reading.Partition; {
	case code != galgo.CodeOK:
	case !view.Allows(r.actor, metadata.RulePoll, t.Stream, t.ID):
		code = galgo.CodeUnauthorized
	case only.Present && only.ID >= t.Partitions:
		code = galgo.CodePartitionNotFound
	case !only.Present && t.Partitions > ReaderPartitionsMax:
		code = galgo.CodeTooManyPartitions
	}
	return t, code
}

// follow checks the permission, and gives the reader a cursor for each partition that the topic has
// now. New cursors start at from.
func (r *Reader) follow(ctx context.Context, view *metadata.View, from galgo.PollingStrategy) galgo.Code {
	if view.Op() == r.op {
		return galgo.CodeOK
	}
	t, code := r.topic(view)
	if code != galgo.CodeOK {
		return code
	}
	for _, l := range r.cursors {
		r.newest = max(r.newest, l.Group)
	}
	r.cursors = slices.DeleteFunc(r.cursors, func(l *cursor) bool { return !r.survives(view, t, l) })
	if code = r.addCursors(ctx, view, t, from); code == galgo.CodeOK {
		code = r.locateStops(ctx)
	}
	if code == galgo.CodeOK {
		r.op, r.created = view.Op(), t.CreatedAt
	}
	return code
}

func (r *Reader) addCursors(ctx context.Context, view *metadata.View, t *metadata.Topic, from galgo.PollingStrategy) galgo.Code {
	id, end := uint32(0), t.Partitions
	if only := r.reading.Partition; only.Present {
		id, end = only.ID, only.ID+1
	}
	var lacking []uint32
	for i := 0; id < end; id++ {
		if i < len(r.cursors) && r.cursors[i].Partition == id {
			i++
		} else {
			lacking = append(lacking, id)
		}
	}
	return r.fetcher.Overlap(ctx, len(lacking), func(i int) galgo.Code {
		p, _ := view.Partition(t, lacking[i])
		start := from
		if r.newest > 0 && p.Group > r.newest && p.CreatedAt > t.CreatedAt && !r.reading.Backward {
			start = galgo.FromOffset(0) // All that it has had is new to the reader, so what is deleted is a gap.
		}
		l, code := r.newCursor(ctx, p, start)
		if code == galgo.CodeOK {
			at, _ := slices.BinarySearchFunc(r.cursors, p.ID, func(l *cursor, id uint32) int { return cmp.Compare(l.Partition, id) })
			r.cursors = slices.Insert(r.cursors, at, l)
		}
		return code
	})
}

func (r *Reader) locateStops(ctx context.Context) galgo.Code {
	if r.reading.Until == (galgo.PollingStrategy{}) {
		return galgo.CodeOK
	}
	return r.fetcher.Overlap(ctx, len(r.cursors), func(i int) galgo.Code {
		l := r.cursors[i]
		if l.stop != nil && l.partition.PurgeGeneration <= l.Generation {
			return galgo.CodeOK
		}
		spot, _, code := r.fetcher.Locate(ctx, l.partition, justAfter(r.reading.Until), r.reading.Clock)
		if code == galgo.CodeOK {
			l.stop = &spot.Offset
		}
		return code
	})
}

// justAfter returns the end of a range that includes the message at an offset or a time.
func justAfter(at galgo.PollingStrategy) galgo.PollingStrategy {
	at.Value = min(at.Value, math.MaxUint64-1) + 1
	return at
}

// limit returns the offset before which a forward read ends.
func (l *cursor) limit() uint64 {
	if l.stop != nil {
		return min(l.end, *l.stop)
	}
	return l.end
}

func (r *Reader) survives(view *metadata.View, t *metadata.Topic, l *cursor) bool {
	reason := "deleted"
	if p, ok := view.Partition(t, l.Partition); ok && p.Group == l.Group {
		l.partition = p
		return true
	} else if ok {
		reason = "recreated"
	}
	l.stopWatch()
	r.gaps = append(r.gaps, Gap{Partition: l.Partition, Reason: reason})
	return false
}

func (r *Reader) newCursor(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy) (*cursor, galgo.Code) {
	if r.reading.Backward {
		from = justAfter(from)
	}
	f, _ := r.fetcher.backend.Stats(p.Group)
	spot, e, code := r.fetcher.Locate(ctx, p, from, r.reading.Clock)
	if from.Kind == galgo.PollFromOffset && !r.reading.Backward {
		spot.Offset = from.Value // A deleted offset yields a gap, and a future offset is waited for.
	}
	return &cursor{Mark: Mark{p.ID, p.Group, e.Generation, spot.Offset}, partition: p, first: e.First, end: e.End, arrived: f.Arrived}, code
}

// Marks yields the position of the reader in each partition. During a visit, the position is past
// the visited message.
func (r *Reader) Marks(yield func(Mark) bool) {
	for _, l := range r.cursors {
		if !yield(l.Mark) {
			return
		}
	}
}

// Created returns the creation time of the topic.
func (r *Reader) Created() uint64 { return r.created }

// Partitions returns the number of partitions that are read.
func (r *Reader) Partitions() int { return len(r.cursors) }

// TakeGaps returns the gaps that the marks have passed since the last call.
func (r *Reader) TakeGaps() (gaps []Gap) {
	gaps, r.gaps = r.gaps, nil
	return gaps
}

// Remaining returns the number of unread offsets, as of the last round.
func (r *Reader) Remaining() (n uint64) {
	for _, l := range r.cursors {
		n += r.left(l)
	}
	return n
}

// CountRemaining counts the unread messages without a read. The result is 0 only if Remaining is.
func (r *Reader) CountRemaining(ctx context.Context) position.Count {
	return r.sumRemaining(func(l *cursor, stats *partition.Snapshot, from, to uint64) partition.Tally {
		return r.fetcher.tally(ctx, l.partition, stats, from, to)
	})
}

// EstimateRemaining is CountRemaining without requests to shards, for a caller that asks after every round.
func (r *Reader) EstimateRemaining() position.Count {
	return r.sumRemaining(func(_ *cursor, stats *partition.Snapshot, from, to uint64) partition.Tally {
		return r.fetcher.estimate(stats, from, to)
	})
}

func (r *Reader) sumRemaining(tally func(l *cursor, stats *partition.Snapshot, from, to uint64) partition.Tally) (sum position.Count) {
	var stats partition.Snapshot
	for _, l := range r.cursors {
		from, to := l.Offset, l.limit()
		if r.reading.Backward {
			from, to = l.first, l.Offset
		}
		if from >= to {
			continue
		}
		stats, _ = r.fetcher.backend.Stats(l.Group)
		t := tally(l, &stats, from, to)
		sum = sum.Plus(position.Count{Messages: t.Certain + t.Most, AtMost: t.Most > 0})
	}
	if sum.Messages == 0 && r.Remaining() > 0 {
		return position.Count{Messages: 1, AtMost: true}
	}
	return sum
}

func (r *Reader) left(l *cursor) uint64 {
	if r.reading.Backward {
		return l.Offset - min(l.Offset, l.first)
	}
	return l.limit() - min(l.limit(), l.Offset)
}

// Watch calls wake, once for each partition, when messages have arrived since the last round. wake
// runs on a goroutine of the node and must not block. Every call must pass the same function.
func (r *Reader) Watch(wake func()) {
	r.waited = true
	for _, l := range r.cursors {
		if l.watched.CompareAndSwap(false, true) {
			l.unwatch = r.fetcher.backend.Watch(l.Group, l.arrived+1, func() { l.watched.Store(false); wake() })
		}
	}
}

func (l *cursor) stopWatch() {
	if l.watched.Load() {
		l.unwatch()
	}
}

// Keep releases the memory of the last round, except for the n bytes that its response holds.
func (r *Reader) Keep(n int) {
	if excess := r.charge - int64(n); excess > 0 {
		r.all.release(excess)
		r.charge -= excess
	}
}

// Close frees what the reader holds.
func (r *Reader) Close() {
	r.Keep(0)
	for _, l := range r.cursors {
		l.stopWatch()
	}
}
