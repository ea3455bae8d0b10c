package fetch

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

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

// LogsAhead holds messages that were read in the background, while the last response was written and decoded. Like a
// partition.ReadAhead, it serves only reads that would return the same. A nil value holds nothing.
type LogsAhead struct {
	service *Service
	charge  int64
	ended   chan struct{} // closed when the reads have ended
	cancel  context.CancelFunc

	mu           sync.Mutex  // guards what follows, once the reads have ended
	expiry       clock.Timer // nil after Drop
	held         []*partition.ReadAhead
	read, served int
}

// buffersPerByte limits the read buffers of an ExpectedRead to a multiple of its size.
const buffersPerByte = 2

// ReadLogsAhead starts those of the reads that need a file of this node. Their logs must not change any more. It returns nil
// if the node is too busy.
func (f *Fetcher) ReadLogsAhead(ctx context.Context, reads []ExpectedRead) *LogsAhead {
	a := &LogsAhead{service: f.service, ended: make(chan struct{})}
	for _, r := range reads {
		a.charge += buffersPerByte * int64(r.Bytes)
	}
	if len(reads) == 0 || !f.service.beginReadAhead(a.charge) {
		return nil
	}
	ctx, a.cancel = context.WithCancel(ctx)
	background := f.service.NewFetcher(f.waiter.Background())
	f.service.cfg.Clock.Go(func() { a.run(ctx, &background, reads) })
	return a
}

func (a *LogsAhead) run(ctx context.Context, f *Fetcher, reads []ExpectedRead) {
	defer close(a.ended)
	for _, r := range reads {
		if l := f.planAhead(ctx, r); l != nil {
			a.add(l, r)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.expiry = a.service.cfg.Clock.AfterFunc(readAheadTTL, func() { a.Drop() })
	if len(a.held) == 0 {
		a.release()
	}
}

// lock waits for the end of the reads, and locks mu.
func (a *LogsAhead) lock() {
	a.service.cfg.Clock.Wait(context.Background(), a.ended, time.Time{})
	a.mu.Lock()
}

// planAhead returns nil unless the read is from a file.
func (f *Fetcher) planAhead(ctx context.Context, r ExpectedRead) *partition.ReadAhead {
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
	defer m.release()
	l := new(partition.ReadAhead)
	if reply.Code != galgo.CodeOK || !l.Expect(&m.plan) {
		return nil
	}
	return l
}

func (a *LogsAhead) add(l *partition.ReadAhead, r ExpectedRead) {
	a.read++
	if !l.Read() || max(l.Reply().Memory(), l.Reply().Bytes) > buffersPerByte*r.Bytes {
		l.Reset()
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
	a.lock()
	defer a.mu.Unlock()
	for i, l := range a.held {
		if l.Serve(&m.plan, &m.Reply) {
			l.Reset()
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
	a.cancel()
	a.lock()
	defer a.mu.Unlock()
	if a.expiry != nil {
		a.release()
	}
	return 2*a.served < a.read
}

func (a *LogsAhead) release() {
	for _, l := range a.held {
		l.Reset()
	}
	a.expiry.Stop()
	a.expiry, a.held = nil, nil
	a.service.endReadAhead(a.charge)
}
