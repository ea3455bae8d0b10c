package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"galgo/internal/sys/socket"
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
	outdated := context.AfterFunc(l.whileAccepted(h.version), in.close)
	defer outdated()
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
	for _, kind := range append([]error{ErrHandshake, ErrVersion, ErrProof, ErrNoProof, ErrTooManyHandshakes}, statusErrors[statusAccepted+1:]...) {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return ""
}
