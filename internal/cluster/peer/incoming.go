package peer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"galgo/internal/sys/buffer"
	"galgo/internal/sys/socket"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// incoming is a connection that a peer has dialed. One goroutine reads from it.
type incoming struct {
	link     *link
	channel  Channel
	boot     uint64
	joined   bool // The peer had joined at the handshake, so its boot number is final.
	conn     net.Conn
	window   *window // For all records except requests.
	requests *window

	delivering sync.Mutex // Held while a record is passed to the handler.
	closed     bool

	arrived *arrivals // nil unless frames wait for the handler
	unpaced int       // bytes; see pace
}

func newIncoming(k *link, channel Channel, boot uint64, conn net.Conn) *incoming {
	unhandled := unhandledMax
	if channel > Bulk {
		unhandled /= bulkChannelsMax
	}
	return &incoming{link: k, channel: channel, boot: boot, conn: conn, window: newWindow(unhandled), requests: newWindow(requestBytesMax)}
}

// close closes the connection, even while the reader is blocked on the window. After it returns, no
// more records are delivered, not even buffered ones: they may come from an earlier process of the
// peer.
func (in *incoming) close() {
	in.window.close()
	socket.Bare(in.conn).Close() // Closing TLS would write, and so could block.
	in.delivering.Lock()
	in.closed = true
	in.delivering.Unlock()
}

// read reads and dispatches records until the connection ends.
func (in *incoming) read() error {
	r := bufio.NewReaderSize(in.conn, readBuffer)
	for {
		err := in.readRecord(r)
		if err != nil {
			in.deliverFrames()
			return err
		}
	}
}

// readRecord reads one record. Frames are delivered together, before anything that may block or must follow them.
func (in *incoming) readRecord(r *bufio.Reader) error {
	err := in.await(r, recordHeadSize)
	if err != nil {
		return err
	}
	head, _ := r.Peek(recordHeadSize)
	h, err := decodeRecordHead(head)
	if err != nil {
		return err
	}
	r.Discard(recordHeadSize)
	if h.kind != recordCall && !in.window.tryAcquire(h.size) {
		in.deliverFrames()
		if !in.window.acquire(h.size) {
			return net.ErrClosed
		}
	}
	in.pace(min(h.size, allocFirst))
	if h.kind == recordFrame {
		return in.readFrame(r, h.size)
	}
	in.deliverFrames()
	body, err := in.readInto(make([]byte, 0, min(h.size, allocFirst)), r, h)
	if err == errNoRoom {
		in.refuse(h.kind, binary.LittleEndian.Uint64(body), h.size)
		return nil
	}
	if err != nil {
		return err
	}
	err = h.check(body)
	if err != nil {
		return err
	}
	return in.dispatch(h.kind, body)
}

// pace waits while the process is out of memory. A peer sends as much as its own memory allows, and its commits do not wait
// for the slowest node. The window does not bound that, because prepares stay in memory until they are in their segments.
func (in *incoming) pace(size int) {
	in.unpaced += size
	if in.unpaced < buffer.LargeSize || in.channel < Bulk {
		return
	}
	in.deliverFrames()
	buffer.Admit(buffer.Copy, in.unpaced, turnWait).Bind(nil) // It is never oversize, and so goes on in the end.
	in.unpaced = 0
}

// await returns when so many bytes are buffered.
func (in *incoming) await(r *bufio.Reader, size int) error {
	if r.Buffered() >= size {
		return nil
	}
	in.deliverFrames()
	in.extendDeadline(r, size)
	_, err := r.Peek(size)
	return err
}

// extendDeadline sets the read deadline for the next bytes. It does nothing if they are already
// buffered, which saves a call for most records.
func (in *incoming) extendDeadline(r *bufio.Reader, bytes int) {
	if r.Buffered() < bytes {
		in.conn.SetReadDeadline(time.Now().Add(idleTimeout))
	}
}

// shortFrameMax is the size of the largest frame that is too short for a prepare. Acknowledgements and heartbeats are shorter.
const shortFrameMax = vsr.EnvelopeSize + vsr.HeaderSize - 1

// readFrame adds a frame to those that wait for the handler.
func (in *incoming) readFrame(r *bufio.Reader, size int) error {
	b, memory, err := in.frameBytes(r, size)
	if err == errNoRoom {
		in.window.release(size)
		return nil
	}
	if err != nil {
		return err
	}
	if in.arrived == nil {
		in.arrived = newArrivals(in.window)
	}
	a := in.arrived
	f := &a.frames[a.count]
	f.Message, err = vsr.DecodeFrame(b)
	if err != nil {
		return err
	}
	err = in.checkFrame(f)
	if err != nil {
		return err
	}
	if f.Prepare != nil {
		f.Prepare.Memory = memory
	} else if size <= shortFrameMax && f.Data != nil {
		f.Data = bytes.Clone(f.Data)
	}
	a.count, a.bytes = a.count+1, a.bytes+size
	if a.count == len(a.frames) {
		in.deliverFrames()
	}
	return nil
}

// frameBytes reads a frame. Up to shortFrameMax, its bytes are valid only until the next read.
func (in *incoming) frameBytes(r *bufio.Reader, size int) (b []byte, memory *buffer.Buffer, err error) {
	if size <= shortFrameMax || size <= readBuffer && !buffer.Reuses(size) {
		err = in.await(r, size)
		if err != nil {
			return nil, nil, err
		}
		b, _ = r.Peek(size)
		r.Discard(size)
		if size > shortFrameMax {
			b = bytes.Clone(b)
		}
		return b, nil, nil
	}
	if r.Buffered() < size {
		in.deliverFrames()
	}
	if size <= allocFirst {
		b, memory = buffer.Take(size)
	} else {
		b = make([]byte, allocFirst)
	}
	b, err = in.readInto(b[:0], r, recordHead{kind: recordFrame, size: size})
	return b, memory, err
}

// errNoRoom means that a record was skipped for lack of memory. To the group of a frame it is lost, which is always safe.
var errNoRoom = errors.New("peer: no memory for the record")

// turnWait is how long a connection stands still for memory. It is well below idleTimeout, and the records behind may be what
// frees the memory.
const turnWait = 2 * time.Second

// memoryFor returns the memory for a large record, or nil.
func memoryFor(h recordHead) []byte {
	use, admit := buffer.Serve, buffer.Admit
	switch h.kind {
	case recordFrame:
		use = buffer.Follow
	case recordCall: // It is a batch that this node is to propose.
		use = buffer.Lead
	}
	if h.kind == recordFrame || buffer.IsOversize(h.size) {
		admit = buffer.TryAdmit
	}
	return admit(use, h.size, turnWait).Make()
}

// refuse ends the call whose request or response was skipped. The caller tries again.
func (in *incoming) refuse(kind recordKind, id uint64, size int) {
	in.delivering.Lock()
	defer in.delivering.Unlock()
	switch {
	case in.closed:
	case kind == recordCall:
		in.link.respond(id, nil)
	default:
		in.link.links.calls.fail(in.link.id, id)
		in.window.release(size)
	}
}

// skip reads over the rest of a record, and returns errNoRoom unless the connection fails. It verifies the checksum, because a
// refusal with a corrupt id could tell another call that it was not executed.
func (in *incoming) skip(r *bufio.Reader, h recordHead, begun []byte) error {
	sum := xxh3.New()
	sum.Write(begun)
	for left := h.size - len(begun); left > 0; left -= readStep {
		step := min(left, readStep)
		in.extendDeadline(r, step)
		_, err := io.CopyN(sum, r, int64(step))
		if err != nil {
			return err
		}
	}
	if h.kind != recordFrame && sum.Sum64() != h.checksum {
		return h.mismatch()
	}
	return errNoRoom
}

// readInto reads a record into an empty buffer. One that is too small is replaced when it is full, or else is returned with errNoRoom.
func (in *incoming) readInto(b []byte, r *bufio.Reader, h recordHead) ([]byte, error) {
	for len(b) < h.size {
		n := len(b)
		if n == cap(b) {
			whole := memoryFor(h)
			if whole == nil {
				return b, in.skip(r, h, b)
			}
			b = append(whole[:0], b...)
		}
		b = b[:cap(b)]
		least := min(len(b)-n, readStep)
		in.extendDeadline(r, least)
		m, err := io.ReadAtLeast(r, b[n:], least)
		if err != nil {
			return nil, err
		}
		b = b[:n+m]
	}
	return b, nil
}

func (in *incoming) checkFrame(f *membership.Frame) error {
	m := &f.Message
	switch {
	case membership.NodeID(m.From) != in.link.id || membership.NodeID(m.To) != in.link.links.o.Self || bulky(m.Kind) != (in.channel >= Bulk):
		return fmt.Errorf("%w: wrong sender, recipient or channel: %v from replica %d to replica %d on the %v channel of replica %d", ErrRecord, m.Kind, m.From, m.To, in.channel, in.link.id)
	case in.joined && m.Boot > in.boot: // The group would drop all later frames of the peer.
		return fmt.Errorf("%w: %v with boot number %d on a connection with boot number %d", ErrRecord, m.Kind, m.Boot, in.boot)
	}
	return nil
}

// deliverFrames passes the waiting frames to the handler, unless the connection is closed. The next read then fails.
func (in *incoming) deliverFrames() {
	a := in.arrived
	if a == nil || a.count == 0 {
		return
	}
	in.arrived = nil
	in.delivering.Lock()
	defer in.delivering.Unlock()
	if !in.closed {
		in.link.links.handler.Deliver(a.frames[:a.count], a.done)
	}
}

// arrivals are frames that are delivered together. They are reused with their callback.
type arrivals struct {
	frames [DeliveredMax]membership.Frame
	count  int
	bytes  int
	window *window
	done   func()
}

var spareArrivals sync.Pool

func newArrivals(w *window) *arrivals {
	a, _ := spareArrivals.Get().(*arrivals)
	if a == nil {
		a = new(arrivals)
		a.done = a.release
	}
	a.window = w
	return a
}

func (a *arrivals) release() {
	for i := range a.count {
		f := &a.frames[i]
		if f.Prepare != nil {
			f.Prepare.Memory.Release()
		}
		f.Prepare, f.Rest = nil, nil
	}
	a.window.release(a.bytes)
	a.count, a.bytes, a.window = 0, 0, nil
	spareArrivals.Put(a)
}

// dispatch passes a record that is no frame to the handler.
func (in *incoming) dispatch(kind recordKind, body []byte) error {
	in.delivering.Lock()
	defer in.delivering.Unlock()
	if in.closed {
		return net.ErrClosed
	}
	l := in.link.links
	switch kind {
	case recordCall:
		in.handleRequest(body)
		return nil
	case recordResponse:
		l.calls.complete(in.link.id, binary.LittleEndian.Uint64(body), body[responseHeadSize:])
	case recordLost:
		l.calls.fail(in.link.id, binary.LittleEndian.Uint64(body))
	case recordGeneration:
		in.link.generationReceived(body)
	case recordState:
		in.link.stateReceived(in, binary.LittleEndian.Uint64(body), Phase(body[8]))
	}
	in.window.release(len(body))
	return nil
}

// handleRequest passes a request to the handler. If too many requests are pending, it sends an
// empty response instead.
func (in *incoming) handleRequest(body []byte) {
	id, subject := binary.LittleEndian.Uint64(body), body[8]
	if subject == SubjectProbe {
		in.link.links.handler.HandleCall(in.link.id, subject, nil, func(response []byte) { in.link.respond(id, response) })
		return
	}
	if !in.requests.tryAcquire(requestOverhead + len(body)) {
		in.link.respond(id, nil)
		return
	}
	in.link.links.handler.HandleCall(in.link.id, subject, body[callHeadSize:], func(response []byte) {
		// Release first: the peer may send the next request as soon as it has the response.
		in.requests.release(requestOverhead + len(body))
		in.link.respond(id, response)
	})
}
