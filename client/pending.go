package client

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// These limit the requests and bytes of one write to a connection.
const (
	writeCallsMax = 64
	writeBytesMax = 4 << 20
)

// pendingCalls holds every call that has no response yet. It outlives connections. Callers submit
// and abandon calls, the writer takes them, and the reader delivers their responses. Nothing blocks
// while the mutex is held.
//
// A call is in calls from submit until its attempt ends. While it waits to be written it is also in
// queue, which is sorted by seq.
type pendingCalls struct {
	mu    sync.Mutex
	calls map[callKey]*call
	queue []*call
	// sessionEpoch is incremented for each new session in which the server may not deduplicate the
	// operations of the previous one.
	sessionEpoch uint64
	connections  uint64 // number of connections so far
	seq          uint64
	// The last request numbers that were assigned. The server remembers those of metadata
	// operations, so they have their own sequence. Produce requests get their numbers from the
	// window.
	metadata, others uint64
	failed           error // terminal: no call can succeed any more
	// connFailure is why there is no connection; nil while there is one.
	connFailure error
	held        bool // No call is written, because the client is about to leave the server.

	throttle throttle
	// receiving is the time in ns that the bodies of all responses so far have taken to arrive.
	receiving atomic.Int64

	wake           chan struct{} // capacity 1: the queue is not empty
	unknownSession chan uint64   // capacity 1: a session that the server reports as unknown
	readRefused    chan struct{} // capacity 1: see refusalTimer
	release        func(*call)   // called with mu held when an abandoned call is done
}

func newPendingCalls(release func(*call)) *pendingCalls {
	return &pendingCalls{
		connections: 1, calls: make(map[callKey]*call), release: release,
		wake: make(chan struct{}, 1), unknownSession: make(chan uint64, 1), readRefused: make(chan struct{}, 1),
	}
}

// submit starts an attempt of a call. On its first attempt a call gets its request number, unless
// it is a produce request, which already has one.
func (p *pendingCalls) submit(k *call) error {
	err := p.add(k)
	p.wakeWriter()
	return err
}

// add is submit without waking the writer.
func (p *pendingCalls) add(k *call) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed != nil {
		return p.failed
	}
	if k.seq == 0 {
		p.seq++
		k.seq = p.seq
		if k.number == 0 {
			k.number = p.nextNumber(k)
		}
	}
	if other, taken := p.calls[k.key()]; taken {
		panic(fmt.Sprintf("client: bug: request number %d of %s is already used by %s", k.number, k.name, other.name))
	}
	p.calls[k.key()] = k
	p.enqueue(k)
	return nil
}

func (p *pendingCalls) nextNumber(k *call) uint64 {
	counter := &p.others
	if k.header.Operation.IsMetadata() || k.header.Operation == wire.OperationLogout {
		counter = &p.metadata
	}
	*counter++
	return *counter
}

// enqueue inserts a call into the queue by seq, so that a retry is sent before calls that were
// first submitted after it.
func (p *pendingCalls) enqueue(k *call) {
	k.queued = true
	at := len(p.queue)
	for at > 0 && p.queue[at-1].seq > k.seq {
		at--
	}
	p.queue = slices.Insert(p.queue, at, k)
}

func (p *pendingCalls) wakeWriter() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// take returns the next calls to write, with their headers encoded for session, and marks them as
// sent. Their frames must not be reused until written is called. If only is set, take returns that call
// or, if others are pending, none.
func (p *pendingCalls) take(session uint64, now time.Time, batch []*call, only *call) []*call {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held || only != nil && (!only.queued || len(p.calls) > 1) {
		return batch
	}
	bytes, n := 0, 0
	for _, k := range p.queue {
		if len(batch) > 0 && (len(batch) == writeCallsMax || bytes+len(k.frame) > writeBytesMax) {
			break
		}
		n++
		k.queued = false
		if k.rule == retryInSession && k.maybeApplied && k.sessionEpoch != p.sessionEpoch {
			p.finish(k, response{err: ErrSessionLost, final: true})
			continue
		}
		k.prepare(session, p.sessionEpoch, now)
		batch = append(batch, k)
		bytes += len(k.frame)
	}
	p.queue = slices.Delete(p.queue, 0, n)
	return batch
}

func (k *call) prepare(session, sessionEpoch uint64, now time.Time) {
	k.header.Size = uint32(len(k.frame))
	k.header.Request, k.header.Session = k.number, session
	k.header.Put(k.frame[:wire.HeaderSize])
	k.sent, k.writing, k.sentAt, k.sessionEpoch = true, true, now, sessionEpoch
}

// written records that the write of the calls from take has completed or failed. Their response
// timeout starts now.
func (p *pendingCalls) written(batch []*call, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range batch {
		k.writing, k.sentAt = false, now
	}
}

// buffer returns an n-byte buffer for the response with this key.
func (p *pendingCalls) buffer(key callKey, n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.calls[key]
	switch {
	case k == nil:
	case n <= cap(k.reply):
		b := k.reply[:n]
		k.reply = nil
		return b
	case k.replies != nil:
		return k.replies.get(n)[:n]
	}
	return make([]byte, n)
}

// markThrottled notes that the call with this key waits for a quota.
func (p *pendingCalls) markThrottled(key callKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if k := p.calls[key]; k != nil {
		k.throttled.Store(true)
	}
}

// deliver ends the attempt of the call with this key. It returns false if no such call was sent on
// this connection.
func (p *pendingCalls) deliver(key callKey, a response) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.calls[key]
	if k == nil || !k.sent {
		return false
	}
	p.finish(k, a)
	return true
}

// finish ends an attempt. The call must not be in the queue.
func (p *pendingCalls) finish(k *call, a response) {
	delete(p.calls, k.key())
	if a.header.Operation != 0 {
		k.sent = false // the response says whether this attempt took effect
	}
	if k.abandoned || k.detached {
		p.release(k)
		return
	}
	k.done <- a
}

// disconnected handles the calls that were sent on the lost connection: it requeues those that may
// be retried, and fails the others.
func (p *pendingCalls) disconnected(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connFailure = cause
	for _, k := range p.inOrder() {
		if !k.sent {
			continue
		}
		k.sent, k.maybeApplied = false, true
		switch {
		case k.abandoned || k.detached:
			p.finish(k, response{})
		case k.rule == retryNever:
			p.finish(k, response{err: cause, final: true})
		default:
			p.enqueue(k)
		}
	}
}

// connected records a new connection. continued says that the server still deduplicates operations
// that were sent on earlier connections.
func (p *pendingCalls) connected(continued bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connFailure = nil
	p.connections++
	if !continued {
		p.sessionEpoch++
	}
}

// connection is the number of the latest connection, from 1.
func (p *pendingCalls) connection() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connections
}

// reportUnknownSession makes the writer reconnect and log in again, if session is still the current one.
func (p *pendingCalls) reportUnknownSession(session uint64) {
	select {
	case p.unknownSession <- session:
	default: // another call has already reported a session
	}
}

// reportReadRefused makes the connector look for another server.
func (p *pendingCalls) reportReadRefused() {
	select {
	case p.readRefused <- struct{}{}:
	default:
	}
}

// hold stops or resumes the writing of calls.
func (p *pendingCalls) hold(held bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = held
	p.wakeWriter()
}

// allRetriable reports whether all calls that were sent could be sent again on another connection.
func (p *pendingCalls) allRetriable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range p.calls {
		if k.sent && k.rule == retryNever {
			return false
		}
	}
	return true
}

// setConnErr records why the last attempt to connect failed.
func (p *pendingCalls) setConnErr(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connFailure = err
}

// connErr is why there is no connection; nil if there is one.
func (p *pendingCalls) connErr() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connFailure
}

// terminalErr is why no call can succeed any more; nil if calls can.
func (p *pendingCalls) terminalErr() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

func (p *pendingCalls) inOrder() []*call {
	all := make([]*call, 0, len(p.calls))
	for _, k := range p.calls {
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b *call) int { return cmp.Compare(a.seq, b.seq) })
	return all
}

// abandon ends a caller's wait for its call, and returns the call's outcome. If the attempt has
// ended in the meantime, it returns that response instead.
func (p *pendingCalls) abandon(k *call) (a response, ended bool, outcome Outcome) {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case a := <-k.done:
		return a, true, NotApplied
	default:
	}
	outcome = k.outcome(nil, false)
	k.abandoned = true
	if k.queued {
		k.queued = false
		p.queue = slices.DeleteFunc(p.queue, func(q *call) bool { return q == k })
		p.finish(k, response{})
	}
	return response{}, false, outcome
}

// markMaybeApplied records that a finished attempt of the call may have taken effect.
func (p *pendingCalls) markMaybeApplied(k *call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k.maybeApplied = true
}

// writing reports whether the frame of a finished call is still being written. A server can respond
// before it has read the whole request.
func (p *pendingCalls) writing(k *call) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return k.writing
}

// fail ends all calls, present and future ones, with err.
func (p *pendingCalls) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed == nil {
		p.failed = err
	}
	p.queue = nil
	for _, k := range p.inOrder() {
		k.queued = false
		p.finish(k, response{err: p.failed, final: true})
	}
}

// idle reports whether nothing is queued or sent.
func (p *pendingCalls) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.calls) == 0
}

// oldest returns the call that has waited longest for its response, and when it was sent. If none is
// waiting, that time is now.
func (p *pendingCalls) oldest(now time.Time) (name string, sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent = now
	for _, k := range p.calls {
		if k.sent && k.sentAt.Before(sent) {
			name, sent = k.name, k.sentAt
		}
	}
	return name, sent
}
