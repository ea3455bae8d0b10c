package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Client is a connection to a galgo server. It reconnects when the connection is lost; see the
// package comment. Its methods are safe for concurrent use.
type Client struct {
	opts    options
	id      galgo.ClientID
	pending *pendingCalls
	topics  topicCache

	slots chan struct{} // one token per call in flight
	// metadataTurn holds a token while a metadata operation is in flight. The server runs one per
	// client at a time, and deduplicates only the latest.
	metadataTurn   chan struct{}
	bundler        bundler
	window         *window
	unknownSession chan uint64 // capacity 1: a session that the server reports as unknown
	frames         framePool

	stop      context.CancelFunc
	done      chan struct{} // closed when the connection's goroutines have ended
	closeOnce sync.Once
}

// Dial connects to the server at addr, a host:port, and logs in if [WithPassword] or [WithToken] is
// given. It tries each address once, until ctx is done. After that the client reconnects
// automatically, until [Client.Close].
func Dial(ctx context.Context, addr string, opts ...Option) (*Client, error) {
	o, err := newOptions(addr, opts)
	if err != nil {
		return nil, err
	}
	c := &Client{
		opts:           o,
		id:             newClientID(),
		topics:         newTopicCache(),
		slots:          make(chan struct{}, o.inFlight),
		metadataTurn:   make(chan struct{}, 1),
		window:         newWindow(),
		unknownSession: make(chan uint64, 1),
		done:           make(chan struct{}),
	}
	c.pending = newPendingCalls(c.releaseAbandoned)
	l, err := c.connectAny(ctx)
	if err != nil {
		return nil, &Error{Call: "connect", Err: err}
	}
	// The connection outlives the context of Dial.
	lifetime, stop := context.WithCancel(context.WithoutCancel(ctx))
	c.stop = stop
	go func() {
		defer close(c.done)
		c.run(lifetime, l)
	}()
	return c, nil
}

// connectAny tries each address once. It returns the first connection, or the errors of
// all addresses.
func (c *Client) connectAny(ctx context.Context) (*serverConn, error) {
	var all error
	for _, addr := range c.opts.addresses {
		l, err := c.connect(ctx, addr)
		if err == nil {
			return l, nil
		}
		all = errors.Join(all, err)
	}
	return nil, all
}

// ID returns the id by which servers identify the client. It does not change on a reconnect.
func (c *Client) ID() galgo.ClientID { return c.id }

// Close logs out, which takes at most 2 s, and closes the connection. Calls in flight fail with
// [ErrClosed]. Close may be called more than once.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		if c.opts.hasCredentials() {
			ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
			c.logout(ctx)
			cancel()
		}
		c.pending.fail(ErrClosed)
		c.stop()
	})
	<-c.done
	return nil
}

// logout ends the session on the server. Without a connection it does nothing: the server ends the
// session when it notices that the client is gone.
func (c *Client) logout(ctx context.Context) {
	if c.pending.terminalErr() != nil || c.pending.connErr() != nil {
		return
	}
	k := c.newCall("sign out", wire.CommandLogout, nil)
	k.rule = retryNever
	_, _ = c.do(ctx, k)
}

func newClientID() (id galgo.ClientID) {
	for id.IsZero() {
		rand.Read(id[:]) // never fails
	}
	return id
}

// newCall returns the call for a command; body may be nil.
func (c *Client) newCall(name string, command wire.Command, body schema.Body) *call {
	frame := c.frames.get()[:wire.HeaderSize]
	if body != nil {
		frame = body.Append(frame)
	}
	return c.newFramedCall(name, command, frame)
}

// newFramedCall returns the call for a frame that has space for the header, followed by the body.
// The plane of the command determines the retry rule.
func (c *Client) newFramedCall(name string, command wire.Command, frame []byte) *call {
	k := &call{
		name:   name,
		header: wire.RequestHeader{Client: c.id, Operation: command.Operation()},
		frame:  frame,
		done:   make(chan response, 1),
	}
	switch command.Plane() {
	case wire.PlaneMetadata:
		k.rule = retryInSession
	case wire.PlanePartition:
		if command == wire.CommandSendMessages {
			k.rule = retryIdempotent
		}
	}
	if k.header.Operation == wire.OperationNonReplicated {
		k.header.Command = command
		return k
	}
	// The checksum lets the server reject a frame that was corrupted in transit, and deduplicate a
	// retried send.
	k.header.RequestChecksum = wire.RequestChecksum(frame[wire.HeaderSize:])
	return k
}

// releaseAbandoned frees the frame and the slot of a call for which no caller waits. pendingCalls
// calls it with its mutex held.
func (c *Client) releaseAbandoned(k *call) {
	if !k.writing {
		c.frames.put(k.frame)
	}
	if !k.detached {
		<-c.slots
	}
}

// frameKeepMax is the size in bytes of the largest frame buffer that is pooled.
const frameKeepMax = 4 << 20

// framePool recycles frame buffers. The zero value is ready to use.
type framePool struct{ pool sync.Pool }

func (p *framePool) get() []byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, 2*wire.HeaderSize)
}

func (p *framePool) put(b []byte) {
	if cap(b) >= wire.HeaderSize && cap(b) <= frameKeepMax {
		p.pool.Put(&b)
	}
}

// checkSize refuses a call whose frame is larger than WithFrameMax.
func (c *Client) checkSize(k *call) error {
	if uint64(len(k.frame)) > uint64(c.opts.frameMax) {
		return galgo.Errorf(galgo.CodeTooBigMessagePayload, "the request is %d bytes, a frame may have %d: send smaller batches", len(k.frame), c.opts.frameMax)
	}
	return nil
}

// now returns the current time in µs, for messages without a timestamp.
func now() uint64 { return uint64(time.Now().UnixMicro()) }

// describe returns the name of a call for errors, such as "delete stream orders".
func describe(verb string, parts ...any) string {
	var b strings.Builder
	b.WriteString(verb + " ")
	for _, p := range parts {
		fmt.Fprint(&b, p)
	}
	return b.String()
}
