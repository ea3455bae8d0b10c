package dispatch

import (
	"context"
	"math"
	"slices"
	"sort"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
)

// Grant is the messages that a take has leased.
type Grant struct {
	Source
	// Log is open for the user. A protocol may set its PassThrough before Read.
	Log           fetch.Log
	Holder, Epoch uint64
	Lease         time.Duration
	// Runs ascend, and have the number of this attempt.
	Runs []queue.Run

	caller   Caller
	from     *dispatcher
	reserved int64 // by Reserve
}

// grant checks the rights again, because the take may have waited for long.
func (c Caller) grant(take *call) (*Grant, galgo.Code) {
	result := take.results[0]
	g := &Grant{
		Source: take.at.source, Holder: take.take.Holder, Epoch: result.Epoch, Runs: result.Runs, Lease: take.lease(), caller: c, from: take.at,
	}
	var code galgo.Code
	if g.Log, code = c.open(g.Source, policy.ACLRead); code != galgo.CodeOK {
		g.GiveBack()
		return nil, code
	}
	return g, code
}

// open returns the log of a source, for reads of offsets that a scan has chosen.
func (c Caller) open(source Source, op policy.ACLOperation) (log fetch.Log, code galgo.Code) {
	t, code := c.check(source, op)
	if code == galgo.CodeOK {
		log, code = c.fetcher.OpenLog(c.who, t, source.Partition.ID, metadata.RulePoll)
	}
	if code == galgo.CodeOK && (c.ctx.Err() != nil || log.Partition().Incarnation() != source.Partition.Incarnation()) {
		code = galgo.CodeTransientNotAccepted
	}
	log.Uncommitted = true
	return log, code
}

// Size estimates the bytes of the messages, for which the protocol reserves memory before Read.
func (g *Grant) Size() int64 { return int64(queue.Count(g.Runs)) * (g.Log.Stats.MeanSize() + 1) }

// Await runs a wait for what the response needs. If that fails, or would use up much of the lease, it gives the messages back.
func (g *Grant) Await(wait func(context.Context) bool) (ok bool) {
	ctx, cancel := context.WithCancel(g.caller.ctx)
	defer cancel()
	defer g.caller.service.cfg.Clock.AfterFunc(g.Lease/4, cancel).Stop()
	if ok = wait(ctx); !ok {
		g.GiveBack()
	}
	return ok
}

// Reserve is fetch.Fetcher.Reserve within Await.
func (g *Grant) Reserve(least, expected int64) (charge, capacity int64, ok bool) {
	charge, capacity, ok = g.caller.fetcher.TryReserve(least, expected) // It saves the timer of Await.
	if !ok {
		g.Await(func(ctx context.Context) bool {
			charge, capacity, ok = g.caller.fetcher.Reserve(ctx, least, expected)
			return ok
		})
	}
	g.reserved = charge
	return charge, capacity, ok
}

// GiveBack returns messages that the worker will not get. That costs them no attempt.
func (g *Grant) GiveBack() {
	g.post(queue.Step{Action: queue.GiveBack}, g.Runs)
	g.Runs = nil
}

func (g *Grant) post(step queue.Step, runs []queue.Run) {
	if step.Holder, step.Epoch = g.Holder, g.Epoch; len(runs) > 0 {
		g.caller.service.Post(g.Source, stepsFor(step, runs)...)
	}
}

// Read is ReadRuns for a grant. Afterwards Runs has the messages that were read, which may be none: the others are given back,
// or finished if they no longer exist. There is an error only if none was read.
func (g *Grant) Read(bytes int, use func(*fetch.Messages)) galgo.Code {
	got := g.readRuns(bytes, use)
	g.from.noteRead(&got, &g.Log.Stats)
	if got.Code == galgo.CodeCannotReadMessage { // If it were given back, it would be first in every take.
		first := got.Unread[0].Within(0, got.Unread[0].From+1)
		g.post(queue.Step{Action: queue.Release, Reason: "the message is corrupt on disk; see galgo cluster status"}, []queue.Run{first})
	}
	g.post(queue.Step{Action: queue.Vanish}, got.Missing)
	if got.Gap.Len() > 0 {
		g.post(queue.Step{Action: queue.Skip}, []queue.Run{got.Gap})
	}
	g.post(queue.Step{Action: queue.GiveBack}, got.Unread)
	if g.Runs = got.Found; len(g.Runs) == 0 {
		return got.Code
	}
	g.caller.service.cfg.Delivered(int(queue.Count(g.Runs)), got.Bytes)
	return galgo.CodeOK
}

// readRuns postpones the messages that the object store does not deliver, which costs them no attempt: it may return, and a
// replica may repair a lost object. It passes half of the rest at a time, so the readable ones behind them get their turn.
func (g *Grant) readRuns(bytes int, use func(*fetch.Messages)) (got Reading) {
	rest, stats := Reading{Unread: slices.Clone(g.Runs)}, &g.Log.Stats
	attempt := func() galgo.Code {
		got = ReadRuns(g.caller.ctx, g.caller.fetcher, &g.Log, rest.Unread, bytes, use)
		return got.Code
	}
	isLost := func() bool { return got.Code == galgo.CodeCannotReadMessage && got.Unread[0].From < stats.UploadedEnd }
	began := g.caller.now()
	again := func(storeAway bool) (lacking bool) {
		if storeAway || g.caller.now().Sub(began) > g.Lease/4 {
			return g.caller.fetcher.TryCached(g.caller.ctx, attempt)
		}
		return g.awaitStore(rest.Unread, attempt)
	}
	var passed []queue.Run
	postponement := postponementMin
	for lacking := g.awaitStore(rest.Unread, attempt); lacking || isLost(); lacking = again(lacking) {
		if got.hasBegun() {
			got.Code = galgo.CodeOK
			break
		}
		if postponement = max(postponement, g.from.outage.pause(g.caller.now())); !lacking { // A repair takes its time.
			postponement = postponementMax
		}
		first := rest.Unread[0].From
		below := first + (rest.Unread[len(rest.Unread)-1].To-first+1)/2
		if first < stats.ColdEnd {
			below = min(below, stats.ColdEnd)
		}
		if passed = rest.cut(passed, below); len(rest.Unread) == 0 {
			got = Reading{Code: galgo.CodeTransientNotAccepted}
			break
		}
	}
	g.post(queue.Step{Action: queue.GiveBack, State: queue.Retrying, Time: Millis(postponement)}, passed)
	if len(got.Found) > 0 && got.Found[0].From < stats.ColdEnd {
		g.from.outage.delivered(got.Found)
	}
	return got
}

// awaitStore repeats a read that lacks cold messages, for a small part of the lease.
func (g *Grant) awaitStore(runs []queue.Run, attempt func() galgo.Code) (lacking bool) {
	f := g.caller.fetcher
	if lacking = f.TryCached(g.caller.ctx, attempt); !lacking || g.from.outage.pause(g.caller.now()) > 0 {
		return lacking
	}
	ctx, cancel := context.WithCancel(g.caller.ctx) // It also ends the wait for the memory that was lent.
	defer cancel()
	defer g.caller.service.cfg.Clock.AfterFunc(g.Lease/4, cancel).Stop()
	defer f.Lend(g.reserved)()
	if _, lacking = f.RetryCold(ctx, stallTimeout, attempt); g.caller.ctx.Err() != nil { // The worker has left, which says nothing about the store.
		return false
	}
	if lacking {
		g.from.outage.extend(runs[0].From, g.caller.now())
	}
	return lacking
}

// Reading divides runs by what a read has found of them.
type Reading struct {
	Found, Missing, Unread []queue.Run
	Gap                    queue.Run // has no messages either, and follows the last of Missing; it may be empty
	Bytes                  int
	Code                   galgo.Code // of the read that has failed
}

func (got *Reading) hasBegun() bool { return len(got.Found)+len(got.Missing) > 0 }

// ReadRuns reads the messages of ascending runs, up to a size that only the first message or batch may exceed. use is called as
// by fetch.Fetcher.ReadLog, in the order of the offsets. It may also get messages outside the runs, which EachMessage skips.
// Once it has a result, it ends before messages that have not arrived from the object store.
func ReadRuns(ctx context.Context, f *fetch.Fetcher, log *fetch.Log, runs []queue.Run, bytes int, use func(*fetch.Messages)) Reading {
	got, size, mayJoin := Reading{Unread: slices.Clone(runs)}, log.Stats.MeanSize(), true
	for full := false; len(got.Unread) > 0 && !full && got.Code == galgo.CodeOK; {
		from, empty, joined, limit := got.Unread[0].From, true, 1, bytes-got.Bytes
		if mayJoin {
			joined = joinedRuns(got.Unread, size)
		}
		if joined > 1 {
			limit = joinedBytesMax
		}
		count := uint32(min(got.Unread[joined-1].To-from, queue.LeasedMax))
		var span fetch.Span
		read := func() galgo.Code {
			span, got.Code = f.ReadLog(ctx, log, fromOffset(log, from), count, limit, func(m *fetch.Messages) {
				empty, size = false, max(size, int64(m.Bytes-batch.HeaderSize)/int64(max(m.Count, 1))) // They may be larger than is usual.
				full = got.add(m, joined > 1, bytes, use)
			})
			return got.Code
		}
		if joined > 1 {
			if f.TryCached(ctx, read) || got.Code != galgo.CodeOK { // What is cold or corrupt may not be in the first run, or in any.
				mayJoin, got.Code = false, galgo.CodeOK
				continue
			}
		} else if !got.hasBegun() {
			read()
		} else if f.TryCached(ctx, read) {
			got.Code = galgo.CodeOK
			break
		}
		if end := endOf(span, log.Uncommitted) - log.Base(); got.Code == galgo.CodeOK && empty {
			if got.missBelow(end); len(got.Unread) > 0 { // This replica is behind.
				got.Code = galgo.CodeTransientNotAccepted
			}
		}
	}
	return got
}

// add passes on the result of a read as far as it fits a size, and reports whether any of it does not.
func (got *Reading) add(m *fetch.Messages, isJoined bool, bytes int, use func(*fetch.Messages)) (full bool) {
	if isJoined {
		s := selectRuns(m, got.Unread, bytes-got.Bytes, got.Bytes == 0)
		got.note(m, s.end) // It must see the messages between the runs, or it would take them for a Gap.
		s.replace(m)
		if s.count > 0 {
			got.Bytes += m.Bytes
			use(m)
		}
		return s.isFull()
	}
	full = got.Bytes > 0 && got.Bytes+m.Bytes > bytes
	if !full && got.note(m, math.MaxUint64) {
		got.Bytes += m.Bytes
		use(m)
	}
	return full
}

// note accounts for the offsets up to the last of some messages that begin below an end, and reports whether any of those is wanted.
func (got *Reading) note(m *fetch.Messages, end uint64) (wanted bool) {
	var from, to uint64 // consecutive messages
	flush := func() {
		got.missBelow(from)
		wanted = wanted || len(got.Unread) > 0 && got.Unread[0].From < to
		got.Found = got.cut(got.Found, to)
	}
	add := func(offset, count uint64) {
		if offset >= end {
			return
		}
		if offset != to {
			flush()
			from = offset
		}
		to = offset + count
	}
	for b, frames := range m.Batches {
		if frames == nil {
			add(b.BaseOffset(), uint64(b.MessageCount()))
		}
		for it := batch.FramesIn(frames); it.Next(); {
			add(b.BaseOffset()+uint64(it.Frame().OffsetDelta()), 1)
		}
	}
	flush()
	return wanted
}

// missBelow records that there are no messages from the first unread offset up to another.
func (got *Reading) missBelow(offset uint64) {
	if len(got.Unread) > 0 && got.Unread[0].From < offset {
		got.Missing = got.cut(got.Missing, offset)
		got.Gap = queue.Run{From: got.Missing[len(got.Missing)-1].To, To: offset}
	}
}

// cut moves the unread offsets below an offset to a list.
func (got *Reading) cut(list []queue.Run, below uint64) []queue.Run {
	for len(got.Unread) > 0 && got.Unread[0].From < below {
		first := &got.Unread[0]
		if list, first.From = queue.AppendRun(list, first.Within(0, below)), below; first.To <= below {
			got.Unread = got.Unread[1:]
		}
	}
	return list
}

// EachMessage returns a function for ReadRuns that visits the messages of the runs. The log must have no PassThrough. A message
// is valid only during its visit.
func EachMessage(runs []queue.Run, visit func(galgo.Message, *queue.Run)) func(*fetch.Messages) {
	return func(m *fetch.Messages) {
		for b, frames := range m.Batches {
			for it := batch.FramesIn(frames); it.Next(); {
				message := b.MessageOf(it.Frame())
				if i := sort.Search(len(runs), func(i int) bool { return runs[i].To > message.Offset }); i < len(runs) && runs[i].From <= message.Offset {
					visit(message, &runs[i])
				}
			}
		}
	}
}

// ReadListed is ReadRuns for the result of List.
func (c Caller) ReadListed(source Source, runs []queue.Run, bytes int, visit func(galgo.Message, *queue.Run)) Reading {
	log, code := c.open(source, policy.ACLDescribe)
	if code != galgo.CodeOK {
		return Reading{Unread: runs, Code: code}
	}
	return ReadRuns(c.ctx, c.fetcher, &log, runs, bytes, EachMessage(runs, visit))
}
