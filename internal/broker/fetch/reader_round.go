package fetch

import (
	"context"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

const (
	// roundCopies is the memory that is charged for each byte of a round. It covers the windows and
	// the response, which may be text.
	roundCopies     = 8
	windowMin       = 2 << 10
	pooledWindowMax = 4 << 20
)

// window holds the next messages of a cursor, in reading order. They are copied, because a poll
// would pin whole batches of every partition.
type window struct {
	records  []byte
	messages []galgo.Message
	next     int
	log      excerptLog
	// tooLong is the size of a message that does not fit into the round. The window then holds only
	// its offset and time.
	tooLong int
}

var windows = sync.Pool{New: func() any { return new(window) }}

func (w *window) fill(m *Messages, capacity int) {
	if size := m.Bytes - batch.HeaderSize; size > capacity { // Only the first message of a poll can exceed its byte limit.
		w.tooLong, w.messages = size, append(w.messages, galgo.Message{Offset: m.First, ServerTimestamp: batch.Batch(m.Chunks[0]).BaseTimestamp()})
		return
	}
	if len(m.Chunks) == 1 && buffer.IsOversize(m.Bytes) { // It is a whole batch, in memory that is never reused.
		w.records = m.Chunks[0]
	} else {
		w.records = buffer.Grow(w.records, m.Bytes)
		for _, chunk := range m.Chunks {
			w.records = append(w.records, chunk...)
		}
	}
	for b := range batch.All(w.records) {
		w.messages = batch.AppendMessages(w.messages, b)
	}
}

// Visit is called with a message, which it must neither keep nor change. It returns false to end the round.
type Visit func(partition uint32, m *galgo.Message) bool

// round is one call of Read.
type round struct {
	*Reader
	ctx      context.Context
	count    uint32 // messages that are still wanted
	capacity int    // bytes that may be visited
	used     int
	held     int // bytes in windows
}

// Read runs a round: it visits up to count messages, and about Reading.Bytes. The round holds
// memory until Keep or the next Read. After an error the marks are past the visited messages, and
// Read may be called again.
func (r *Reader) Read(ctx context.Context, count uint32, visit Visit) galgo.Code {
	r.Keep(0)
	bytes, ok := r.fetcher.AwaitQuota(ctx, r.actor, r.reading.Bytes)
	if !ok || !r.fetcher.backend.Current() { // A node that is cut off must not look like an idle topic.
		return galgo.CodeTransientNotAccepted
	}
	if code := r.follow(ctx, r.fetcher.View(), galgo.FromFirst()); code != galgo.CodeOK || !slices.ContainsFunc(r.cursors, r.mayHaveMessages) {
		return code
	}
	ctx, cancel := context.WithTimeout(ctx, await.RetryTimeout)
	defer cancel()
	code, visited := galgo.CodeTransientNotAccepted, 0
	run := func(visit Visit) {
		o, ok := round{Reader: r, ctx: ctx, count: count}, false
		o.capacity, r.charge, ok = r.all.acquire(ctx, r.longest, max(bytes, r.longest, windowMin))
		if ok {
			r.longest = 0
			code = o.run(func(partition uint32, m *galgo.Message) bool {
				visited += batch.FrameHeaderSize + len(m.UserHeaders) + len(m.Payload)
				return visit(partition, m)
			})
			r.fetcher.Charge(r.actor, visited)
		}
	}
	r.fetcher.RetryCold(ctx, ColdWait, func() galgo.Code {
		longest := r.longest
		switch r.inTurn(ctx, run, visit); {
		case code != galgo.CodeTransientNotAccepted || len(r.fetcher.cold.missed) == 0:
		case visited > 0: // The next round waits, when these messages are on their way.
			code = galgo.CodeOK
		default:
			r.longest = longest
			r.Keep(0)
		}
		return code
	})
	return code
}

// inTurn runs a round, and paces it if it is that of a search.
func (r *Reader) inTurn(ctx context.Context, run func(Visit), visit Visit) {
	if r.reading.Search && (r.Remaining() > 0 || !r.waited || r.reading.Costly) { // A reader that has caught up reads only new messages, and is not paced.
		r.all.paced(ctx, r.actor.User, func(turn *searchTurn) {
			r.turn = turn
			run(func(partition uint32, m *galgo.Message) bool { return visit(partition, m) && !turn.ended })
		})
	} else {
		run(visit)
	}
}

// mayHaveMessages reports whether a poll of the cursor could find anything.
func (r *Reader) mayHaveMessages(l *cursor) bool {
	if r.left(l) > 0 || r.reading.Backward {
		return r.left(l) > 0
	}
	f, here := r.fetcher.backend.Stats(l.Group)
	return !here || f.Behind || f.Arrived != l.arrived || l.partition.PurgeGeneration > l.Generation
}

func (o *round) run(visit Visit) (code galgo.Code) {
	defer func() {
		for _, l := range o.cursors {
			o.drop(l)
		}
	}()
	quota := max(o.capacity/len(o.cursors), windowMin)
	for _, l := range o.cursors {
		if l.nextTime > 0 || !o.mayHaveMessages(l) || o.takeTimeFromExcerpt(l) {
			continue
		}
		failure := o.load(l, quota)
		if l.cold {
			code = failure // The loads of the other partitions begin too.
		} else if failure != galgo.CodeOK {
			return failure
		}
		if o.held > o.capacity {
			o.drop(l) // The time of its next message is enough for the merge.
		}
	}
	for l := o.earliest(); l != nil && code == galgo.CodeOK; l = o.earliest() {
		switch w := l.window; {
		case w == nil:
			code = o.load(l, quota)
			continue
		case !o.visitBatch(l, visit):
			return galgo.CodeOK
		case w.next == len(w.messages) && o.left(l) > 0:
			// Windows grow; otherwise each long batch would be read from disk many times.
			code = o.load(l, min(max(quota, 2*len(w.records)), o.capacity))
		}
		if o.held > 2*o.capacity {
			o.drop(l)
		}
	}
	return code
}

// takeTimeFromExcerpt spares a partition any read until its turn. If that message has been deleted since, the turn only comes
// too early, and the load finds that out.
func (o *round) takeTimeFromExcerpt(l *cursor) bool {
	f, _ := o.fetcher.backend.Stats(l.Group)
	e := o.all.excerpts.find(excerptLog{l.Group, l.Generation, f.CleanedAt}, l.Offset, o.reading.Backward)
	if e == nil {
		return false
	}
	next := e.next(Span{First: f.FirstOffset, End: l.limit()}, l.Offset, 1, o.reading.Backward)
	if len(next) == 0 || l.Offset < f.FirstOffset {
		return false
	}
	l.nextTime, l.first = next[0].ServerTimestamp, max(l.first, f.FirstOffset)
	return true
}

// visitBatch visits the next messages of a cursor that have one time, and reports whether the round continues.
func (o *round) visitBatch(l *cursor, visit Visit) bool {
	for time := l.nextTime; l.nextTime == time; {
		if !o.visitNext(l, visit) {
			return false
		}
	}
	return true
}

// earliest returns the cursor whose message is next in reading order, or nil.
func (o *round) earliest() (next *cursor) {
	for _, l := range o.cursors {
		if l.nextTime > 0 && (next == nil || l.nextTime < next.nextTime != o.reading.Backward) {
			next = l
		}
	}
	return next
}

// visitNext visits the next message of a cursor, and reports whether the round continues.
func (o *round) visitNext(l *cursor, visit Visit) bool {
	w := l.window
	m := &w.messages[w.next]
	size := max(w.tooLong, batch.FrameHeaderSize+len(m.Payload)+len(m.UserHeaders))
	o.used += size
	if o.used > o.capacity {
		o.longest = size
		return false
	}
	l.Offset = m.Offset
	if !o.reading.Backward {
		l.Offset++
	}
	l.nextTime = 0
	w.next++
	if w.next < len(w.messages) {
		l.nextTime = w.messages[w.next].ServerTimestamp
	}
	o.count--
	return visit(l.Partition, m) && o.count > 0 && o.used < o.capacity // The next load could be as large as a message that has filled the round.
}

// load fills the window of a cursor with about the given number of bytes, if it has messages left.
func (o *round) load(l *cursor, bytes int) galgo.Code {
	l.nextTime = 0
	f, _ := o.fetcher.backend.Stats(l.Group)
	count := o.count
	if l.continues || l.cold && len(o.cursors) > 1 { // What this round leaves becomes an excerpt for the next.
		share := min(o.all.excerpts.share(len(o.cursors)), o.capacity)
		count, bytes = max(count, uint32(int64(share)/(f.MeanSize()+messageBytes))+1), max(bytes, share)
	}
	// A poll returns the oldest of the messages that it selects. To read backwards, estimate how many
	// messages fit, and halve that until the poll reaches the mark.
	back := min(uint64(count), uint64(bytes)/uint64(f.MeanSize()+1)*3/4)
	for ; ; back /= 2 {
		request := backend.PollRequest{Strategy: galgo.FromOffset(l.Offset), Count: count, Bytes: bytes, SkipRemains: !o.fetcher.remains}
		if o.reading.Backward {
			request.Strategy, request.Below, request.Count = galgo.FromLast(), l.Offset, uint32(min(max(back, 1), o.left(l)))
		}
		e, short, code := o.readWindow(l, request, excerptLog{l.Group, l.Generation, f.CleanedAt})
		if code != galgo.CodeOK {
			return code
		}
		if e.Generation < l.Generation || o.reading.Backward && e.Generation == l.Generation && e.End < l.Offset {
			return galgo.CodeTransientNotAccepted // The mark comes from a node that is ahead of this one.
		}
		l.arrived, l.continues = f.Arrived, true
		purged := e.Generation > l.Generation
		o.passGap(l, e, f.IntactFrom(e.First))
		if o.left(l) == 0 || !purged && !short && o.begins(l) {
			return galgo.CodeOK
		}
		if o.ctx.Err() != nil {
			return galgo.CodeTransientNotAccepted
		}
	}
}

// readWindow replaces the window of a cursor, from an excerpt if there is one. short says that a backward read has not
// reached the mark.
func (o *round) readWindow(l *cursor, request backend.PollRequest, log excerptLog) (span Span, short bool, code galgo.Code) {
	o.drop(l)
	w, kept := windows.Get().(*window), o.all.excerpts.find(log, l.Offset, o.reading.Backward)
	w.log = log
	code, l.cold = o.fetcher.RetryCold(o.ctx, 0, func() (code galgo.Code) {
		if kept != nil { // Only the partition knows what has been deleted since.
			_, span, code = o.fetcher.Peek(o.ctx, l.partition, galgo.FromFirst(), false)
			w.messages = append(w.messages, kept.next(span, l.Offset, int(min(o.count, uint32(request.Bytes/messageBytes+1))), o.reading.Backward)...)
			return code
		}
		span, code = o.fetcher.scan(o.ctx, l.partition, request, 0, func(m *Messages) {
			w.fill(m, o.capacity)
			short = o.reading.Backward && m.Count < m.plan.Selected()
		})
		return code
	})
	l.window, o.held = w, o.held+len(w.records)
	return span, short, code
}

// passGap moves the mark past deleted messages. Those from intact on were aborted.
func (r *Reader) passGap(l *cursor, e Span, intact uint64) {
	l.first, l.end = e.First, e.End
	if e.Generation > l.Generation {
		r.gaps = append(r.gaps, Gap{Partition: l.Partition, Reason: "purged"})
		l.Generation, l.Offset = e.Generation, 0
	}
	if l.Offset < e.First && !r.reading.Backward {
		if l.Offset < intact {
			r.gaps = append(r.gaps, Gap{l.Partition, "retention", intact - l.Offset})
		}
		l.Offset = e.First
	}
}

// begins puts the window that follows the mark into reading order, and reports whether the cursor is ready.
func (r *Reader) begins(l *cursor) bool {
	messages := l.window.messages
	if r.reading.Backward {
		slices.Reverse(messages)
	}
	if l.stop != nil {
		l.window.messages = slices.DeleteFunc(messages, func(m galgo.Message) bool { return m.Offset >= *l.stop })
	}
	switch {
	case len(l.window.messages) > 0:
		l.nextTime = messages[0].ServerTimestamp
	case len(messages) > 0: // Only removed or aborted messages precede the stop.
		l.Offset = *l.stop
	case r.reading.Backward: // Compaction has removed all before the mark.
		l.Offset = l.first
	default:
		return false
	}
	return true
}

// drop frees the window of a cursor. What was read for it and has not been visited is kept as an excerpt.
func (o *round) drop(l *cursor) {
	w := l.window
	if w == nil {
		return
	}
	l.window, o.held = nil, o.held-len(w.records)
	share := o.all.excerpts.share(len(o.cursors))
	if l.nextTime > 0 && len(w.records) > 0 && len(w.messages[w.next].Payload) < share {
		o.all.excerpts.add(newExcerpt(w.log, l.Offset, w.messages[w.next:], share))
	}
	if cap(w.records) <= pooledWindowMax {
		clear(w.messages)
		*w = window{records: w.records[:0], messages: w.messages[:0]}
		windows.Put(w)
	}
}
