package peer

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"galgo/internal/sys/socket"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	readBuffer = 64 << 10
	// unhandledMax limits the bytes that were read from a connection and that handlers have not
	// finished with. At the limit the reader waits. A single record may be larger.
	unhandledMax = 32 << 20
	// requestBytesMax limits the bytes of pending requests between two nodes, in each direction. At
	// the limit the sender sends no more requests, and the receiver returns empty responses. The
	// receiver keeps reading, because the pending requests may be waiting for consensus frames on
	// the same connection.
	requestBytesMax = 32 << 20
	// requestOverhead is added to the size of each request, so that the number of small requests is
	// limited too.
	requestOverhead = 512
	// allocFirst is the most memory that is allocated for a record before its bytes arrive. It is
	// enough to read a typical batch of about 1 MB without a copy. The buffer grows only as data
	// arrives, so a peer cannot exhaust memory by announcing a large record.
	allocFirst = 4 << 20
	// readStep is the number of bytes of a record that must arrive within idleTimeout.
	readStep = 1 << 20
)

// accept accepts connections until the context ends or the listener fails.
func (l *Links) accept(ctx context.Context, listener net.Listener) error {
	stop := ctx // Accept fails when the parent context ends. The child below may end a moment later.
	ctx, cancel := context.WithCancel(ctx)
	var open sync.WaitGroup
	defer open.Wait()
	defer cancel() // closes all accepted connections
	for {
		conn, err := listener.Accept()
		switch {
		case stop.Err() != nil:
			if err == nil {
				conn.Close()
			}
			return nil
		case err != nil && !temporary(err):
			return fmt.Errorf("peer: accept on %s: %w", listener.Addr(), err)
		case err != nil:
			l.log.Warn("cannot accept a connection from a peer; retrying", "err", err)
			select {
			case <-ctx.Done():
			case <-time.After(backoffMax):
			}
			continue
		}
		pending := l.handshakes.enter(conn)
		open.Go(func() { l.admit(ctx, conn, pending) })
	}
}

// temporary reports whether Accept may succeed again after this error.
func temporary(err error) bool {
	for _, e := range []error{syscall.ECONNABORTED, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EINTR} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// admit performs the handshake on a new connection, and then reads from it until it closes.
func (l *Links) admit(ctx context.Context, conn net.Conn, pending *pendingConn) {
	defer conn.Close()
	closed := context.AfterFunc(ctx, func() { conn.Close() })
	defer closed()
	retired := context.AfterFunc(l.keys.Load().trusted, func() { conn.Close() })
	defer retired()
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	h, err := l.identify(conn)
	if !l.handshakes.leave(pending) {
		err = ErrTooManyHandshakes
	}
	if err != nil {
		if ctx.Err() == nil {
			l.logRefusal(conn, &h.hello, err)
		}
		return
	}
	conn.SetDeadline(time.Time{})
	if l.serveRecovery != nil {
		l.serveRecovery(h.conn)
	}
	if h.joins {
		return
	}
	l.handshakes.learn(nodeAddress{h.from, false}, conn.RemoteAddr())
	in := newIncoming(l.peers[h.from], h.channel, h.boot, h.conn)
	in.joined = h.phase == Joined
	ended := context.AfterFunc(ctx, in.close)
	defer ended()
	removed := context.AfterFunc(h.term, in.close)
	defer removed()
	in.link.setVersion(commonVersion(h.versionMin, h.versionMax))
	if h.term.Err() != nil || !in.link.connected(in, h.phase) {
		return
	}
	err = in.read()
	in.link.disconnected(in)
	if ctx.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		l.log.Warn("connection of a peer ended with an error; the peer reconnects automatically", "node", in.link.node().Name, "lane", in.channel.String(), "err", err)
	}
}

func (l *Links) identify(conn net.Conn) (dialer, error) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		detectDeadPeer(tcp)
	}
	conn, isTLS, err := socket.PeekTLS(socket.Quick(conn))
	if err != nil {
		return dialer{}, err
	}
	if isTLS {
		conn = cmp.Or(l.o.TLS, anonymous).accept(conn)
	}
	return l.acceptorHandshake(conn)
}

// logRefusal logs a refused connection once for each reason and source address, because a refused
// peer keeps redialing.
func (l *Links) logRefusal(conn net.Conn, h *hello, err error) {
	gone := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) // The dialer has ended, or logs its reason.
	if gone || errors.Is(err, errDiscovery) || !l.refusals.isNew(sourceOf(conn.RemoteAddr())+" "+reason(err)) {
		return
	}
	if errors.Is(err, ErrUnknownDisk) { // The dialer warns, and nothing is wrong with the settings.
		l.log.Info("cannot accept a node yet; it retries", "node", h.name, "err", err)
		return
	}
	l.log.Warn("refused a connection from another node; compare the cluster settings and releases of both nodes", "from", conn.RemoteAddr().String(), "says it is", h.name, "of cluster", h.clusterName, "replica", h.from, "err", err)
}

// reason returns the text of the sentinel error in err. The full text cannot serve as a
// deduplication key, since it may contain bytes from an unauthenticated client.
func reason(err error) string {
	for _, kind := range append([]error{ErrHandshake, ErrVersion, ErrProof, ErrNoProof, ErrNoTLS, ErrTooManyHandshakes}, statusErrors[statusAccepted+1:]...) {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return ""
}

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

	releasers [shortFrameMax + 1]func() // by size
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
		in.extendDeadline(r, recordHeadSize)
		head, err := r.Peek(recordHeadSize)
		if err != nil {
			return err
		}
		h, err := decodeRecordHead(head)
		if err != nil {
			return err
		}
		r.Discard(recordHeadSize)
		if h.kind != recordCall && !in.window.acquire(h.size) {
			return net.ErrClosed
		}
		body, err := in.readBody(r, h)
		if err != nil {
			return err
		}
		if err := h.check(body); err != nil {
			return err
		}
		if err := in.dispatch(h.kind, body); err != nil {
			return err
		}
	}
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

// isBorrowed reports whether the bytes of a record are valid only until the next read.
func isBorrowed(kind recordKind, size int) bool { return kind == recordFrame && size <= shortFrameMax }

// releaserOf returns the function that releases a record from the window.
func (in *incoming) releaserOf(size int) func() {
	if size > shortFrameMax {
		return func() { in.window.release(size) }
	}
	if in.releasers[size] == nil {
		in.releasers[size] = func() { in.window.release(size) }
	}
	return in.releasers[size]
}

// readBody reads a record into a new buffer, which grows as the data arrives, unless it isBorrowed.
func (in *incoming) readBody(r *bufio.Reader, h recordHead) ([]byte, error) {
	size := h.size
	if isBorrowed(h.kind, size) {
		in.extendDeadline(r, size)
		b, err := r.Peek(size)
		r.Discard(len(b))
		return b, err
	}
	b := make([]byte, 0, min(size, allocFirst))
	for len(b) < size {
		n := len(b)
		if n == cap(b) {
			b = append(make([]byte, 0, min(size, 4*n)), b...)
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

// dispatch passes a record to the handler. The record's bytes are released from the window when the
// handler has finished with it.
func (in *incoming) dispatch(kind recordKind, body []byte) error {
	in.delivering.Lock()
	defer in.delivering.Unlock()
	if in.closed {
		return net.ErrClosed
	}
	done := in.releaserOf(len(body))
	l := in.link.links
	switch kind {
	case recordFrame:
		m, err := vsr.DecodeFrame(body)
		f := membership.Frame{Message: m}
		switch {
		case err != nil:
			return err
		case f.From() != in.link.id || f.To() != l.o.Self || bulky(m.Kind) != (in.channel >= Bulk):
			return fmt.Errorf("%w: wrong sender, recipient or channel: %v from replica %d to replica %d on the %v channel of replica %d", ErrRecord, m.Kind, m.From, m.To, in.channel, in.link.id)
		case in.joined && m.Boot > in.boot: // The group would drop all later frames of the peer.
			return fmt.Errorf("%w: %v with boot number %d on a connection with boot number %d", ErrRecord, m.Kind, m.Boot, in.boot)
		}
		if isBorrowed(kind, len(body)) && f.Data != nil {
			f.Data = slices.Clone(f.Data)
		}
		l.handler.Deliver(f, done)
		return nil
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
	done()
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

// window limits the bytes that a reader has passed to handlers and that they have not released yet.
type window struct {
	mu     sync.Mutex
	used   int
	limit  int
	closed bool
	freed  chan struct{}
}

func newWindow(limit int) *window { return &window{limit: limit, freed: make(chan struct{}, 1)} }

// tryAcquire reserves n bytes if they fit, or if the window is empty.
func (w *window) tryAcquire(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.used > 0 && w.used+n > w.limit {
		return false
	}
	w.used += n
	return true
}

// acquire blocks until it has reserved n bytes. It returns false if the window is closed.
func (w *window) acquire(n int) bool {
	for !w.tryAcquire(n) {
		if w.isClosed() {
			return false
		}
		<-w.freed
	}
	return true
}

func (w *window) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

func (w *window) release(n int) {
	w.mu.Lock()
	w.used -= n
	w.mu.Unlock()
	w.wake()
}

// close makes current and future calls of acquire fail.
func (w *window) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wake()
}

func (w *window) wake() {
	select {
	case w.freed <- struct{}{}:
	default:
	}
}
