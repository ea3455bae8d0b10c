package iggy

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/broker/spool"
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
	hold     func(bytes int) *limits.Hold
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
	bytes    int          // in memory
	spooled  int          // bytes in files
	longest  int          // of the frames in memory
	hold     *limits.Hold // of that frame, which also waits for the frames before it
}

// piece is arena[from:to], or outside or file if that is not nil.
type piece struct {
	from, to int
	outside  []byte
	file     *spool.File    // a whole frame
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
	if o.pending.hold == nil {
		o.pending.hold = o.hold(o.pending.longest)
	}
	o.queue(o.pending.bytes - before)
	o.mu.Unlock()
}

// pushFile is push for a frame in a file, which it closes. The gate may be nil. It reports the end of the frame by closing done.
func (o *outbox) pushFile(f *spool.File, gate transport.Gate) (done <-chan struct{}) {
	ended := make(chan struct{})
	release := func() {
		f.Close()
		close(ended)
	}
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		release()
		return ended
	}
	o.pending.pieces = append(o.pending.pieces, piece{file: f, gate: gate})
	o.pending.releases = append(o.pending.releases, release)
	o.pending.spooled += f.Len()
	o.queued += f.Len()
	o.mu.Unlock()
	return ended
}

// writeFileGated is writeGated for a frame in a file. The gate may be nil.
func (o *outbox) writeFileGated(f *spool.File, gate transport.Gate) {
	done := o.pushFile(f, gate)
	o.flush()
	<-done
}

// queue changes the number of queued bytes in memory. It is called with the lock held.
func (o *outbox) queue(bytes int) {
	o.queued += bytes
	o.transfer.Add(int64(bytes))
}

func (b *frameBatch) add(head, body []byte) {
	from := len(b.arena)
	b.arena = append(append(b.arena, head...), body...)
	to := len(b.arena)
	b.bytes += to - from
	if last := len(b.pieces) - 1; last >= 0 && b.pieces[last].outside == nil && b.pieces[last].file == nil && b.pieces[last].to == from {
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
		freed, spooled := b.bytes, b.spooled
		b.done()

		o.mu.Lock()
		o.writing = false
		o.queue(-freed)
		o.queued -= spooled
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
	err := o.renewDeadline(b)
	if err != nil {
		return err
	}
	if b.bytes+b.spooled > readBufferSize || o.concurrent.Load() {
		// A single write reports no progress, so stall detection goes by the duration of the whole
		// write.
		o.transfer.Begin(0, (b.bytes+b.spooled)/8)
		defer o.transfer.End(0)
	}
	o.vector = o.vector[:0]
	for _, p := range b.pieces {
		if p.file != nil {
			err = o.writeFile(p.file, p.gate, b)
		} else {
			err = o.writePiece(p, b)
		}
		if err != nil {
			return err
		}
	}
	return o.writeVector()
}

func (o *outbox) renewDeadline(b *frameBatch) error {
	return o.conn.SetWriteDeadline(time.Now().Add(allowance(o.timeout, int64(b.bytes))))
}

// writePiece adds a piece to the vector, and writes that if the piece has a gate.
func (o *outbox) writePiece(p piece, b *frameBatch) error {
	if p.outside == nil {
		p.outside = b.arena[p.from:p.to]
	}
	o.vector = append(o.vector, p.outside)
	if p.gate == nil {
		return nil
	}
	defer o.clearVector()
	return transport.WriteGated(o.conn, o.vector, o.untimed(p.gate, b))
}

func (o *outbox) writeVector() error {
	if len(o.vector) == 0 {
		return nil
	}
	o.buffers = o.vector // The write consumes the slice header it is given, so the vector keeps its own copy of the header.
	err := o.conn.WriteFrames(&o.buffers)
	o.clearVector()
	return err
}

func (o *outbox) clearVector() {
	clear(o.vector)
	o.vector = o.vector[:0]
}

// writeFile renews the deadline after each piece, because a slow client delays nobody with such a frame.
func (o *outbox) writeFile(f *spool.File, gate transport.Gate, b *frameBatch) error {
	err := o.writeVector()
	if err != nil {
		return err
	}
	if gate != nil {
		gate = o.untimed(gate, b)
	}
	return transport.WriteLong(o.conn, f, func(bytes int) error {
		o.transfer.Moved(bytes)
		return o.renewDeadline(b)
	}, gate)
}

// untimed wraps a gate of a batch. The time in it is not the client's, which must not be disconnected for it.
func (o *outbox) untimed(gate transport.Gate, b *frameBatch) transport.Gate {
	return func() error {
		if b.hold.End() {
			return net.ErrClosed
		}
		defer func() { b.hold = o.hold(b.longest) }()
		o.transfer.End(0)
		defer o.transfer.Begin(0, (b.bytes+b.spooled)/8)
		err := gate()
		if err != nil {
			return err
		}
		return o.renewDeadline(b)
	}
}

// done releases the referenced buffers and empties the batch for reuse.
func (b *frameBatch) done() {
	b.hold.End()
	b.hold, b.longest, b.spooled = nil, 0, 0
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
	o.queued -= b.spooled
	o.mu.Unlock()
	b.done()
}
