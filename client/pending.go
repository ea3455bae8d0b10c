package client

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// Bounds of one write to a connection.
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
	// operations, so they have their own sequence. Sends get their numbers from the window.
	metadata, others uint64
	failed           error // terminal: no call can succeed any more
	// connFailure is why there is no connection; nil while there is one.
	connFailure error

	wake    chan struct{} // capacity 1: the queue is not empty
	release func(*call)   // called with mu held when an abandoned call is done
}

func newPendingCalls(release func(*call)) *pendingCalls {
	return &pendingCalls{connections: 1, calls: make(map[callKey]*call), wake: make(chan struct{}, 1), release: release}
}

// submit starts an attempt of a call. On its first attempt a call gets its request number, unless
// it is a send, which already has one.
func (l *pendingCalls) submit(k *call) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return l.failed
	}
	if k.seq == 0 {
		l.seq++
		k.seq = l.seq
		if k.number == 0 {
			k.number = l.nextNumber(k)
		}
	}
	if other, taken := l.calls[k.key()]; taken {
		panic(fmt.Sprintf("client: number %d of %s is taken by %s", k.number, k.name, other.name))
	}
	l.calls[k.key()] = k
	l.enqueue(k)
	return nil
}

func (l *pendingCalls) nextNumber(k *call) uint64 {
	counter := &l.others
	if k.header.Operation.IsMetadata() || k.header.Operation == wire.OperationLogout {
		counter = &l.metadata
	}
	*counter++
	return *counter
}

// enqueue inserts a call into the queue by seq, so that a retry is sent before calls that were
// first submitted after it.
func (l *pendingCalls) enqueue(k *call) {
	k.queued = true
	at := len(l.queue)
	for at > 0 && l.queue[at-1].seq > k.seq {
		at--
	}
	l.queue = slices.Insert(l.queue, at, k)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// take returns the next calls to write, with their headers encoded for session, and marks them as
// sent. Their frames must not be reused until written is called.
func (l *pendingCalls) take(session uint64, now time.Time, batch []*call) []*call {
	l.mu.Lock()
	defer l.mu.Unlock()
	bytes, n := 0, 0
	for _, k := range l.queue {
		if len(batch) > 0 && (len(batch) == writeCallsMax || bytes+len(k.frame) > writeBytesMax) {
			break
		}
		n++
		k.queued = false
		if k.rule == retryInSession && k.maybeApplied && k.sessionEpoch != l.sessionEpoch {
			l.finish(k, response{err: ErrSessionLost, final: true})
			continue
		}
		k.prepare(session, l.sessionEpoch, now)
		batch = append(batch, k)
		bytes += len(k.frame)
	}
	l.queue = slices.Delete(l.queue, 0, n)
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
func (l *pendingCalls) written(batch []*call, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range batch {
		k.writing, k.sentAt = false, now
	}
}

// buffer returns an n-byte buffer for the response with this key.
func (l *pendingCalls) buffer(key callKey, n int) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.calls[key]; k != nil && n <= cap(k.reply) {
		b := k.reply[:n]
		k.reply = nil
		return b
	}
	return make([]byte, n)
}

// deliver ends the attempt of the call with this key. It returns false if no such call was sent on
// this connection.
func (l *pendingCalls) deliver(key callKey, a response) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.calls[key]
	if k == nil || !k.sent {
		return false
	}
	l.finish(k, a)
	return true
}

// finish ends an attempt. The call must not be in the queue.
func (l *pendingCalls) finish(k *call, a response) {
	delete(l.calls, k.key())
	if a.header.Operation != 0 {
		k.sent = false // the response says whether this attempt took effect
	}
	if k.abandoned || k.detached {
		l.release(k)
		return
	}
	k.done <- a
}

// disconnected handles the calls that were sent on the lost connection: it requeues those that may
// be retried, and fails the others.
func (l *pendingCalls) disconnected(cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.connFailure = cause
	for _, k := range l.inOrder() {
		if !k.sent {
			continue
		}
		k.sent, k.maybeApplied = false, true
		switch {
		case k.abandoned || k.detached:
			l.finish(k, response{})
		case k.rule == retryNever:
			l.finish(k, response{err: cause, final: true})
		default:
			l.enqueue(k)
		}
	}
}

// connected records a new connection. continued says that the server still deduplicates operations
// that were sent on earlier connections.
func (l *pendingCalls) connected(continued bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.connFailure = nil
	l.connections++
	if !continued {
		l.sessionEpoch++
	}
}

// connection is the number of the latest connection, from 1.
func (l *pendingCalls) connection() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.connections
}

// setConnErr records why the last attempt to connect failed.
func (l *pendingCalls) setConnErr(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.connFailure = err
}

// connErr is why there is no connection; nil if there is one.
func (l *pendingCalls) connErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.connFailure
}

// terminalErr is why no call can succeed any more; nil if calls can.
func (l *pendingCalls) terminalErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

func (l *pendingCalls) inOrder() []*call {
	all := make([]*call, 0, len(l.calls))
	for _, k := range l.calls {
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b *call) int { return cmp.Compare(a.seq, b.seq) })
	return all
}

// abandon ends a caller's wait for its call, and returns the call's outcome. If the attempt has
// ended in the meantime, it returns that response instead.
func (l *pendingCalls) abandon(k *call) (a response, ended bool, outcome Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case a := <-k.done:
		return a, true, NotApplied
	default:
	}
	outcome = k.outcome(nil, false)
	k.abandoned = true
	if k.queued {
		k.queued = false
		l.queue = slices.DeleteFunc(l.queue, func(q *call) bool { return q == k })
		l.finish(k, response{})
	}
	return response{}, false, outcome
}

// markMaybeApplied records that a finished attempt of the call may have taken effect.
func (l *pendingCalls) markMaybeApplied(k *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k.maybeApplied = true
}

// writing reports whether the frame of a finished call is still being written. A server can respond
// before it has read the whole request.
func (l *pendingCalls) writing(k *call) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return k.writing
}

// fail ends all calls, present and future ones, with err.
func (l *pendingCalls) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil {
		l.failed = err
	}
	l.queue = nil
	for _, k := range l.inOrder() {
		k.queued = false
		l.finish(k, response{err: l.failed, final: true})
	}
}

// idle reports whether nothing is queued or sent.
func (l *pendingCalls) idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.calls) == 0
}

// overdue returns the name of a call that was sent before then and has no response.
func (l *pendingCalls) overdue(then time.Time) (name string, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.calls {
		if k.sent && k.sentAt.Before(then) {
			return k.name, true
		}
	}
	return "", false
}
