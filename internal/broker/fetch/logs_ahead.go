package fetch

import (
	"context"
	"math"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// ExpectedRead is a call of ReadLog, without a limit on the count, that the next request will probably make.
type ExpectedRead struct {
	Log    *Log
	Offset uint64
	Bytes  int
	// Prepare may set the memos of the messages, while those are in the CPU cache.
	Prepare func(*partition.Reply)
}

// LogsAhead holds messages that were read between two requests, while the client was decoding a response. They take the
// buffers that this response has freed. Like a partition.ReadAhead, it serves only reads that would return the same. A nil
// value holds nothing.
type LogsAhead struct {
	service *Service
	charge  int64

	mu           sync.Mutex
	expiry       clock.Timer // nil after Drop
	held         []*logAhead
	read, served int
}

type logAhead struct {
	partition.ReadAhead
	lender *Messages // of the buffers
}

// buffersPerByte limits the read buffers of an ExpectedRead to a multiple of its size.
const buffersPerByte = 2

// ReadLogsAhead does those of the reads that need a file of this node. It returns nil if the node is too busy.
func (f *Fetcher) ReadLogsAhead(ctx context.Context, reads []ExpectedRead) *LogsAhead {
	a := &LogsAhead{service: f.service}
	for _, r := range reads {
		a.charge += buffersPerByte * int64(r.Bytes)
	}
	if len(reads) == 0 || !f.service.beginReadAhead(a.charge) {
		return nil
	}
	f.waiter.Begin()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range reads {
		if l := f.planAhead(ctx, r); l != nil {
			a.add(l, r)
		}
	}
	if a.expiry = f.service.cfg.Clock.AfterFunc(readAheadTTL, func() { a.Drop() }); len(a.held) == 0 {
		a.release()
	}
	return a
}

// planAhead returns nil unless the read is from a file.
func (f *Fetcher) planAhead(ctx context.Context, r ExpectedRead) *logAhead {
	if stats := &r.Log.Stats; stats.Remote || stats.Behind || ctx.Err() != nil {
		return nil
	}
	m, request := newMessages(f.service.cfg.Memory, 0), r.Log.request(galgo.FromOffset(r.Offset), math.MaxUint32, r.Bytes)
	request.Group, request.Kind, request.Plan, request.PassThrough = r.Log.Group(), galgo.ConsumerSingle, &m.plan, r.Log.PassThrough
	reply, ok := await.Call(ctx, f.waiter, func(done func(backend.PollReply)) { f.backend.Poll(request, done) }, nil)
	if !ok { // The backend may still write the plan, so m is not reused.
		return nil
	}
	m.plan.Decompression = partition.Decompression{Pool: f.service.cfg.Decompression, PassThrough: r.Log.PassThrough}
	l := &logAhead{lender: m}
	l.swapBuffers()
	if reply.Code != galgo.CodeOK || !l.Expect(&m.plan) {
		l.release()
		return nil
	}
	m.plan.Reset()
	return l
}

func (l *logAhead) swapBuffers() { *l.Reply(), l.lender.Reply = l.lender.Reply, *l.Reply() }

func (l *logAhead) release() {
	l.swapBuffers()
	l.lender.release()
}

func (a *LogsAhead) add(l *logAhead, r ExpectedRead) {
	a.read++
	if !l.Read() || max(l.Reply().Trim(), l.Reply().Bytes) > buffersPerByte*r.Bytes {
		l.release()
		return
	}
	l.AddMemos()
	r.Prepare(l.Reply())
	a.held = append(a.held, l)
}

// UseLogsAhead lets a serve the reads of this fetcher.
func (f *Fetcher) UseLogsAhead(a *LogsAhead) { f.ahead.logs = a }

// serve gives m the messages of its plan, if they were read ahead.
func (a *LogsAhead) serve(m *Messages) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i, l := range a.held {
		if l.Serve(&m.plan, &m.Reply) {
			l.release()
			a.held, a.served = slices.Delete(a.held, i, i+1), a.served+1
			return true
		}
	}
	return false
}

// Drop frees the messages that no read has taken, and reports whether those were the most. It may be called again.
func (a *LogsAhead) Drop() (wasted bool) {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.expiry != nil {
		a.release()
	}
	return 2*a.served < a.read
}

func (a *LogsAhead) release() {
	for _, l := range a.held {
		l.release()
	}
	a.expiry.Stop()
	a.expiry, a.held = nil, nil
	a.service.endReadAhead(a.charge)
}
