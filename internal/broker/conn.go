package broker

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"

	"galgo/internal/broker/authn"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/clock"
	"galgo/internal/metadata/schema"
)

// Transport is how a client is connected.
type Transport uint8

// The transports. TLS is told as the transport beneath it.
const (
	TransportTCP       Transport = 1
	TransportQUIC      Transport = 2
	TransportHTTP      Transport = 3
	TransportWebSocket Transport = 4
)

// Link is the end of a connection that speaks its protocol. Any goroutine may call it, but for Flush.
type Link interface {
	// Flush lets the answers leave that are queued. The broker calls it before it waits, on the goroutine that
	// serves the request.
	Flush()
	// Writing reports whether the peer is being written to, which other deadlines bound.
	Writing() bool
	// SessionEnded tells the client that its session has ended although it did not ask for that.
	SessionEnded(why schema.SessionEnd)
	// Close ends the connection.
	Close()
}

// Conn is a connection of a client. One goroutine serves its requests, one after the other; what only that one
// may call says so by taking a context.
type Conn struct {
	ID        uint32 // a number from 1, which lists of clients show
	Transport Transport
	Address   string // of the peer; empty: it has none
	Protocol  string // see Fork

	broker        *Broker
	link          Link
	bound         atomic.Pointer[Session]
	sessionless   atomic.Pointer[Session] // see BindSessionless
	requested     atomic.Bool             // a request has come
	liveness      liveness                // when the peer gave its last sign
	noIdleTimeout bool                    // silence says nothing of the peer
	logsOut       bool                    // nobody comes back to its sessions

	// Of the goroutine that serves requests alone.
	waiter   *await.Waiter
	fetcher  fetch.Fetcher
	consumer groups.Consumer
}

// NewID gives a connection its number. Connections are numbered as they arrive, before their transport is open.
func (b *Broker) NewID() uint32 { return b.registry.nextID() }

// Connect makes a connection known, until Disconnect.
func (b *Broker) Connect(id uint32, transport Transport, peer net.Addr, link Link) *Conn {
	var address string
	if peer != nil {
		address = peer.String()
	}
	c := b.newConn(id, transport, address, link)
	c.liveness.began = b.clock.Now()
	b.registry.add(c)
	return c
}

func (b *Broker) newConn(id uint32, transport Transport, address string, link Link) *Conn {
	c := &Conn{ID: id, Transport: transport, Address: address, broker: b, link: link}
	c.waiter, c.liveness.clock = await.NewWaiter(b.clock, b.options.ReplyTimeout, link), b.clock
	c.fetcher = b.fetch.NewFetcher(c.waiter)
	c.consumer = b.groups.NewConsumer(c.waiter, &c.fetcher, address)
	return c
}

// Auth returns the authenticator for the request that the connection is serving.
func (c *Conn) Auth() authn.Authenticator {
	return c.broker.authn.NewAuthenticator(c.waiter, c.Address, c.mark)
}

// Fetcher returns the connection's reader of partitions.
func (c *Conn) Fetcher() *fetch.Fetcher { return &c.fetcher }

// Consumer returns the part of the connection that polls and stores offsets.
func (c *Conn) Consumer() *groups.Consumer { return &c.consumer }

// DisableIdleTimeout says that the peer does not ping on its own: its open connection is sign of life enough.
func (c *Conn) DisableIdleTimeout() { c.noIdleTimeout = true }

// LogOutOnDisconnect says that the peer signs in under another client id each time. A session of it whose connection is
// lost is logged out: the log would keep it for nobody, in the place of one that somebody comes back to.
func (c *Conn) LogOutOnDisconnect() { c.logsOut = true }

// Disconnect forgets the connection. A session that it still has is reported to the node as lost.
func (c *Conn) Disconnect() {
	c.fetcher.DropReadAhead()
	if lost := c.broker.registry.remove(c); lost != nil {
		c.detach(lost)
	}
}

// detach reports a session that has no connection any more.
func (c *Conn) detach(s *Session) {
	c.broker.detacher.add(s.end(c.endOperation()))
}

// endOperation is what becomes of a session whose connection is lost.
func (c *Conn) endOperation() schema.Operation {
	if c.logsOut {
		return schema.OperationLogout
	}
	return schema.OperationDetach
}

// Session is what the connection is bound to; nil before the login and after the end of the session.
func (c *Conn) Session() *Session { return c.bound.Load() }

// Begin notes that a request is being served. The broker waits for the node until ReplyTimeout from now.
func (c *Conn) Begin() {
	c.waiter.Begin()
	c.requested.Store(true)
	c.liveness.serving.Store(true)
}

// Done notes that a request was served, or was handed to the node.
func (c *Conn) Done() { c.liveness.served() }

// Begun is when the request came that is being served.
func (c *Conn) Begun() time.Time { return c.waiter.Begun() }

// NoteRequest notes a request that is not served by the broker.
func (c *Conn) NoteRequest() { c.requested.Store(true) }

// NoteProgress notes that the peer has taken answers.
func (c *Conn) NoteProgress() { c.liveness.sign() }

// Reader takes what comes from the peer for signs of life.
func (c *Conn) Reader(r io.Reader) io.Reader { return livenessReader{r, &c.liveness} }

// Acquire takes n bytes of the budget for an answer, at most all of it. The connection holds nothing else of the
// budget then, or two connections could wait for each other.
func (c *Conn) Acquire(ctx context.Context, n int64) (charge int64, ok bool) {
	n = min(n, c.broker.options.ByteBudget)
	if c.broker.budget.TryAcquire(n) {
		return n, true
	}
	c.link.Flush()
	c.fetcher.DropReadAhead()
	if c.broker.budget.Acquire(ctx, n) != nil {
		return 0, false
	}
	return n, true
}

// Release gives bytes of the budget back.
func (c *Conn) Release(charge int64) { c.broker.budget.Release(charge) }

// NewResponseTransfer returns a transfer in the pool that the responses of the connection are charged to.
func (c *Conn) NewResponseTransfer(abort func()) *limits.Transfer {
	return c.fetcher.ResponsePool().NewTransfer(c.Address, abort)
}

// ClaimSlot records the user of the connection. See limits.Slots.SignIn.
func (c *Conn) ClaimSlot(who *authn.Identity) { c.broker.slots.SignIn(c.Address, who.Actor) }

// EndSession unbinds a session that the client is about to be told is gone, and reports it to the node.
func (c *Conn) EndSession(s *Session) {
	if s != nil && c.broker.registry.unbind(c, s) {
		c.detach(s)
	}
}

// liveness records the last sign of life of a peer: that it has sent a byte, or taken an answer. A peer that waits for
// this node, or is being written to, is never silent: other deadlines bound these times. Time is monotone, so that
// setting the clock makes nobody silent.
type liveness struct {
	clock   clock.Clock
	began   time.Time
	last    atomic.Int64 // ns since began, of the last sign
	serving atomic.Bool  // a request of it is being served
}

func (l *liveness) sign() { l.last.Store(int64(l.clock.Now().Sub(l.began))) }

// served notes that a request was served, until when its peer has waited for this node. The sign comes first:
// otherwise the peer would count as silent for the whole wait between the two steps.
func (l *liveness) served() {
	l.sign()
	l.serving.Store(false)
}

// silent is for how long there was no sign.
func (l *liveness) silent() time.Duration {
	return l.clock.Now().Sub(l.began) - time.Duration(l.last.Load())
}

type livenessReader struct {
	io.Reader
	life *liveness
}

func (s livenessReader) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if n > 0 {
		s.life.sign()
	}
	return n, err
}
