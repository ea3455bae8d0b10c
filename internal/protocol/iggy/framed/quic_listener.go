package framed

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/transport"
)

const (
	// handshakesMax bounds the QUIC connections that Accept has not returned yet.
	handshakesMax = 1024
	// handshakesPerAddress limits the pending handshakes of one IP address, so that it cannot lock
	// out all others.
	handshakesPerAddress = handshakesMax / 2
	// handshakesTrusted is the number of pending handshakes at or above which new peers must validate their address
	// with a Retry packet, which costs them a round trip.
	handshakesTrusted = 64
	// initialWindow is the largest initial flow control window of a stream, in bytes. The window grows as the server reads.
	initialWindow = 64 << 10
	// unreadMax limits the initial windows of all streams of a connection together, and so what a client can make the server
	// buffer. The kernel allows a TCP connection about as much.
	unreadMax = 4352 << 10
	// datagramMax is the upper limit of the initial packet size.
	datagramMax = 1452
	// streamsAhead is how many streams a client may open beyond QUICOptions.Streams. A stream
	// counts until the peer has acknowledged its end, which may take a while, and the next request
	// must not wait for that.
	streamsAhead = 8
	// never is the idle timeout when none is configured.
	never = 10 * 365 * 24 * time.Hour
)

// QUICOptions configures the QUIC connections of a server. Windows are in bytes.
type QUICOptions struct {
	Streams       int // requests that a client may have in flight
	InitialMTU    int
	Window        int64         // maximum for a connection
	StreamWindow  int64         // maximum for a stream
	KeepAlive     time.Duration // 0: none
	IdleTimeout   time.Duration // 0: none
	HandshakeTime time.Duration
	// ResetKey lets the server end the connections of an earlier run with the same key, by the stateless reset of RFC 9000,
	// section 10.3. If it is nil, their clients wait for their idle timeout.
	ResetKey *[32]byte
}

func (o QUICOptions) config() *quic.Config {
	idle := o.IdleTimeout
	if idle == 0 {
		idle = never
	}
	// The server reads one stream at a time. The streams that wait must not use up the window of the connection, or the
	// one that is read would never complete. quic-go extends a window when a quarter of it has been read.
	streams := int64(o.Streams) + streamsAhead
	streamWindow := max(min(initialWindow, o.StreamWindow, min(unreadMax, o.Window/4*3)/streams), 1)
	return &quic.Config{
		HandshakeIdleTimeout:           max(o.HandshakeTime/2, time.Millisecond), // quic-go allows a whole handshake twice this time
		MaxIdleTimeout:                 idle,
		KeepAlivePeriod:                o.KeepAlive,
		MaxIncomingStreams:             streams,
		MaxIncomingUniStreams:          -1,
		InitialPacketSize:              uint16(min(o.InitialMTU, datagramMax)),
		InitialStreamReceiveWindow:     uint64(streamWindow),
		MaxStreamReceiveWindow:         uint64(o.StreamWindow),
		InitialConnectionReceiveWindow: uint64(streams * streamWindow * 4 / 3),
		MaxConnectionReceiveWindow:     uint64(o.Window),
	}
}

// quicListener accepts QUIC connections.
type quicListener struct {
	transport *quic.Transport
	listener  *quic.Listener
	socket    net.PacketConn
	pending   atomic.Int64  // connections that Accept has not returned
	byAddress addressCounts // the pending connections with a validated address
	accepting context.Context
	stop      context.CancelFunc
}

// ListenQUIC carries frames over QUIC on a socket. Close closes the socket.
func ListenQUIC(socket net.PacketConn, config *tls.Config, o QUICOptions) (transport.Listener, error) {
	l := &quicListener{socket: socket}
	l.accepting, l.stop = context.WithCancel(context.Background())
	l.transport = &quic.Transport{
		Conn:                socket,
		StatelessResetKey:   (*quic.StatelessResetKey)(o.ResetKey),
		ConnContext:         l.admit,
		VerifySourceAddress: func(net.Addr) bool { return l.pending.Load() >= handshakesTrusted },
	}
	var err error
	l.listener, err = l.transport.Listen(config, o.config())
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// pendingHandshake is counted in quicListener.pending until it is accepted or ends.
type pendingHandshake struct {
	once    sync.Once
	address netip.Addr // zero if not validated, because a source address can be spoofed
	closer  quicCloser
}

// quicCloser closes a connection, which quic-go hands out only after its handshake.
type quicCloser struct {
	conn   atomic.Pointer[quicServerConn]
	closed atomic.Bool
}

func (c *quicCloser) Close() error {
	c.closed.Store(true)
	if conn := c.conn.Load(); conn != nil {
		return conn.Close()
	}
	return nil
}

func (c *quicCloser) attach(conn *quicServerConn) {
	if c.conn.Store(conn); c.closed.Load() {
		conn.Close()
	}
}

// addressCounts counts handshakes by address.
type addressCounts struct {
	mu     sync.Mutex
	counts map[netip.Addr]int
}

// add returns the new count.
func (c *addressCounts) add(address netip.Addr, n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[netip.Addr]int{}
	}
	count := c.counts[address] + n
	c.counts[address] = count
	if count == 0 {
		delete(c.counts, address)
	}
	return count
}

type pendingKey struct{}

var errHandshakes = errors.New("transport: too many QUIC handshakes at a time")

// admit counts a new connection, or refuses it if there are too many.
func (l *quicListener) admit(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	a := new(pendingHandshake)
	if client != nil && client.AddrVerified {
		from, _ := netip.ParseAddrPort(client.RemoteAddr.String())
		a.address = from.Addr()
	}
	all, own := l.pending.Add(1), l.byAddress.add(a.address, 1)
	if all > handshakesMax || a.address.IsValid() && own > handshakesPerAddress {
		l.removePending(a)
		return nil, errHandshakes
	}
	context.AfterFunc(ctx, func() { l.removePending(a) })
	return transport.WithCloser(context.WithValue(ctx, pendingKey{}, a), &a.closer), nil
}

func (l *quicListener) removePending(a *pendingHandshake) {
	a.once.Do(func() {
		l.pending.Add(-1)
		l.byAddress.add(a.address, -1)
	})
}

func (l *quicListener) Accept() (transport.Incoming, error) {
	conn, err := l.listener.Accept(l.accepting)
	if err != nil {
		if l.accepting.Err() != nil || errors.Is(err, quic.ErrServerClosed) {
			return nil, net.ErrClosed
		}
		return nil, err
	}
	accepted := newQUICServerConn(conn)
	if a, ok := conn.Context().Value(pendingKey{}).(*pendingHandshake); ok {
		l.removePending(a)
		a.closer.attach(accepted)
	}
	return incomingQUIC{accepted}, nil
}

// Stop refuses new connections. The port stays bound, as open connections use it.
func (l *quicListener) Stop() error {
	l.stop()
	return l.listener.Close()
}

func (l *quicListener) Close() error {
	l.stop()
	return errors.Join(l.transport.Close(), l.socket.Close())
}

func (l *quicListener) Addr() net.Addr { return l.socket.LocalAddr() }

// incomingQUIC is an accepted connection. Its handshake is already complete, so Open does nothing.
type incomingQUIC struct{ *quicServerConn }

func (i incomingQUIC) Open(context.Context) (transport.Conn, error) { return i.quicServerConn, nil }
