package iggy

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/protocol/transport"
)

// bufferKeepMax limits the size of a buffer that a connection keeps for reuse.
const bufferKeepMax = 64 << 10

// outbox queues the outgoing frames of a connection and writes them in batches, in the order of the
// pushes. Any goroutine may push or flush; only one writes at a time.
//
// The node's goroutines push and then wake the connection's writer. The reader flushes its own
// responses, which saves that wake-up.
type outbox struct {
	conn     transport.Conn
	timeout  time.Duration
	fail     context.CancelFunc // ends the connection
	transfer *limits.Transfer   // of all that is queued
	deliver  func(bytes int) *limits.Delivery
	changed  func() // called after queued bytes are written

	wake chan struct{} // holds a token when the writer has work
	// concurrent is set if many long responses can queue up behind the write of a short one.
	concurrent atomic.Bool

	mu      sync.Mutex
	pending frameBatch
	spare   frameBatch    // memory for the next pending
	writing bool          // a goroutine is flushing
	closed  bool          // further pushes are dropped
	queued  int           // bytes pending and being written
	shrunk  chan struct{} // closed when queued has dropped; nil unless somebody waits for that

	// Used only by the flushing goroutine.
	vector  [][]byte
	buffers net.Buffers
}

// frameBatch is a sequence of frames. Headers and short bodies are copied into the arena; long
// bodies are referenced.
type frameBatch struct {
	arena    []byte
	pieces   []piece
	releases []func()
	bytes    int
	longest  int              // of the frames
	delivery *limits.Delivery // of that frame, which also waits for the frames before it
}

// piece is arena[from:to], or outside if that is not nil.
type piece struct {
	from, to int
	outside  []byte
	gate     transport.Gate // nil unless the piece ends a gated frame
}

func newOutbox(conn transport.Conn, timeout time.Duration, fail context.CancelFunc, changed func()) *outbox {
	return &outbox{conn: conn, timeout: timeout, fail: fail, changed: changed, wake: make(chan struct{}, 1)}
}

// push queues a frame of a head and a body, which are copied, and a tail, which
// must not change until release is called: once, after the frame was written or
// dropped.
func (o *outbox) push(head, body []byte, tail [][]byte, release func()) {
	o.enqueue(head, body, tail, release, nil)
}

// writeGated is push for a frame with a tail and a gate. It returns when the frame is written or dropped.
func (o *outbox) writeGated(head, body []byte, tail [][]byte, gate transport.Gate) {
	done := make(chan struct{})
	o.enqueue(head, body, tail, func() { close(done) }, gate)
	o.flush()
	<-done
}

func (o *outbox) enqueue(head, body []byte, tail [][]byte, release func(), gate transport.Gate) {
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		if release != nil {
			release()
		}
		return
	}
	before := o.pending.bytes
	o.pending.add(head, body)
	o.pending.refer(tail)
	o.pending.pieces[len(o.pending.pieces)-1].gate = gate
	if release != nil {
		o.pending.releases = append(o.pending.releases, release)
	}
	o.pending.longest = max(o.pending.longest, o.pending.bytes-before)
	if o.pending.delivery == nil {
		o.pending.delivery = o.deliver(o.pending.longest)
	}
	o.queue(o.pending.bytes - before)
	o.mu.Unlock()
}

// queue changes the number of queued bytes. It is called with the lock held.
func (o *outbox) queue(bytes int) {
	o.queued += bytes
	o.transfer.Add(int64(bytes))
}

func (b *frameBatch) add(head, body []byte) {
	from := len(b.arena)
	b.arena = append(append(b.arena, head...), body...)
	to := len(b.arena)
	b.bytes += to - from
	if last := len(b.pieces) - 1; last >= 0 && b.pieces[last].outside == nil && b.pieces[last].to == from {
		b.pieces[last].to = to
		return
	}
	b.pieces = append(b.pieces, piece{from: from, to: to})
}

func (b *frameBatch) refer(tail [][]byte) {
	for _, t := range tail {
		if len(t) > 0 {
			b.pieces = append(b.pieces, piece{outside: t})
			b.bytes += len(t)
		}
	}
}

// signal wakes the writer.
func (o *outbox) signal() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// run is the writer: it flushes when it is woken, until the context ends.
func (o *outbox) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.wake:
			o.flush()
		}
	}
}

// flush writes the pending frames. If another goroutine is flushing, that goroutine writes them too. A failed write
// ends the connection.
func (o *outbox) flush() {
	o.mu.Lock()
	for !o.writing && !o.closed && len(o.pending.pieces) > 0 {
		b := o.pending
		o.pending, o.spare = o.spare, frameBatch{}
		o.writing = true
		o.mu.Unlock()

		err := o.write(&b)
		freed := b.bytes
		b.done()

		o.mu.Lock()
		o.writing = false
		o.queue(-freed)
		o.spare = b
		if o.shrunk != nil {
			close(o.shrunk)
			o.shrunk = nil
		}
		if err != nil {
			o.mu.Unlock()
			o.close()
			o.fail()
			return
		}
		o.mu.Unlock()
		o.changed()
		o.mu.Lock()
	}
	o.mu.Unlock()
}

func (o *outbox) write(b *frameBatch) error {
	if err := o.conn.SetWriteDeadline(time.Now().Add(allowance(o.timeout, int64(b.bytes)))); err != nil {
		return err
	}
	if b.bytes > readBufferSize || o.concurrent.Load() {
		// A single write reports no progress, so stall detection goes by the duration of the whole
		// write.
		o.transfer.Begin(0, b.bytes/8)
		defer o.transfer.End(0)
	}
	o.vector = o.vector[:0]
	for _, p := range b.pieces {
		if p.outside == nil {
			p.outside = b.arena[p.from:p.to]
		}
		if o.vector = append(o.vector, p.outside); p.gate != nil {
			if err := o.writeUpTo(p.gate, b); err != nil {
				return err
			}
		}
	}
	if len(o.vector) == 0 {
		return nil
	}
	// The write consumes the slice header it is given, so the vector keeps its own copy of the header.
	var err error
	o.buffers, err = o.writeMost(b)
	if err == nil {
		err = o.conn.WriteFrames(&o.buffers)
	}
	clear(o.vector)
	return err
}

// writeMost shows a delivery whether the client reads, and returns what is left of the vector.
func (o *outbox) writeMost(b *frameBatch) (net.Buffers, error) {
	if b.delivery == nil {
		return o.vector, nil
	}
	return transport.WriteMost(o.conn, o.vector, limits.WritePiece, b.delivery.Moved)
}

// writeUpTo writes and empties the vector, which is part of a batch. The time in the gate is not the
// client's, which must not be disconnected for it.
func (o *outbox) writeUpTo(gate transport.Gate, b *frameBatch) error {
	defer func() {
		clear(o.vector)
		o.vector = o.vector[:0]
	}()
	rest, err := o.writeMost(b)
	if err != nil {
		return err
	}
	return transport.WriteGated(o.conn, rest, func() error {
		if b.delivery.End() {
			return net.ErrClosed
		}
		defer func() { b.delivery = o.deliver(b.longest) }()
		o.transfer.End(0)
		defer o.transfer.Begin(0, b.bytes/8)
		if err := gate(); err != nil {
			return err
		}
		return o.conn.SetWriteDeadline(time.Now().Add(allowance(o.timeout, int64(b.bytes))))
	})
}

// done releases the referenced buffers and empties the batch for reuse.
func (b *frameBatch) done() {
	b.delivery.End()
	b.delivery, b.longest = nil, 0
	for _, release := range b.releases {
		release()
	}
	clear(b.pieces)
	clear(b.releases)
	b.pieces, b.releases, b.bytes = b.pieces[:0], b.releases[:0], 0
	b.arena = b.arena[:0]
	if cap(b.arena) > bufferKeepMax {
		b.arena = nil
	}
}

// IsBehind implements groups.Receiver.
func (o *outbox) IsBehind() bool { return transport.BacklogOf(o.conn).IsBehind() }

// HasClosed implements groups.Receiver.
func (o *outbox) HasClosed() bool { return transport.BacklogOf(o.conn).Closed }

// busy reports whether a write is in progress. The write deadline limits how long that can last.
func (o *outbox) busy() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writing
}

// backlog returns the number of bytes not yet written.
func (o *outbox) backlog() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.queued
}

// awaitBacklog waits until at most n bytes are not yet written. It returns false if ctx ends first. The caller must not be
// the goroutine that has to flush them.
func (o *outbox) awaitBacklog(ctx context.Context, n int) bool {
	for {
		o.mu.Lock()
		if o.queued <= n {
			o.mu.Unlock()
			return true
		}
		if o.shrunk == nil {
			o.shrunk = make(chan struct{})
		}
		shrunk := o.shrunk
		o.mu.Unlock()
		select {
		case <-shrunk:
		case <-ctx.Done():
			return false
		}
	}
}

// close drops the unwritten frames and all later pushes.
func (o *outbox) close() {
	o.mu.Lock()
	b := o.pending
	o.pending, o.closed = frameBatch{}, true
	o.queue(-b.bytes)
	o.mu.Unlock()
	b.done()
}
