package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/protocol/iggy/wire"
)

// Client is a connection to a galgo server. It reconnects when the connection is lost; see the
// package comment. Its methods are safe for concurrent use.
type Client struct {
	calls   *dispatcher
	bundler *bundler
	conn    *connector
	topics  topicCache
	readers readerState

	stop      context.CancelFunc // stops the connector
	done      chan struct{}      // closed when the connector has stopped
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
	id, done := newClientID(), make(chan struct{})
	conn := &connector{opts: o, id: id}
	calls := newDispatcher(id, &o, done, conn.submit)
	conn.pending, conn.newHeartbeat = calls.pending, calls.newHeartbeat
	c := &Client{calls: calls, bundler: &bundler{calls: calls}, conn: conn, topics: newTopicCache(), done: done}
	l, err := c.conn.connectAny(ctx)
	if err != nil {
		return nil, &Error{Call: "connect", Err: err}
	}
	// The connection outlives the context of Dial.
	lifetime, stop := context.WithCancel(context.WithoutCancel(ctx))
	c.stop, calls.routes = stop, newRoutes(lifetime, conn, calls)
	go func() {
		defer close(c.done)
		c.conn.run(lifetime, l)
		stop()
		calls.routes.close()
	}()
	return c, nil
}

// ID returns the id by which servers identify the client. It does not change on a reconnect.
func (c *Client) ID() galgo.ClientID { return c.calls.id }

// Close logs out, which takes at most 2 s, and closes the connection. Calls in flight fail with
// [ErrClosed]. Close may be called more than once.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		if c.conn.opts.hasCredentials() {
			ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
			c.logout(ctx)
			cancel()
		}
		c.calls.pending.fail(ErrClosed)
		c.stop()
	})
	<-c.done
	return nil
}

// logout ends the session on the server. Without a connection it does nothing: the server ends the
// session when it notices that the client is gone.
func (c *Client) logout(ctx context.Context) {
	if c.calls.pending.terminalErr() != nil || c.calls.pending.connErr() != nil {
		return
	}
	k := c.calls.newCall("sign out", wire.CommandLogout, nil)
	k.rule = retryNever
	_, _ = c.do(ctx, k)
}

// do runs a call, through the bundler if the call can be bundled.
func (c *Client) do(ctx context.Context, k *call) (response, error) {
	if c.bundler.accepts(k) {
		return c.bundler.do(ctx, k)
	}
	return c.calls.do(ctx, k)
}

func newClientID() (id galgo.ClientID) {
	for id.IsZero() {
		rand.Read(id[:]) // never fails
	}
	return id
}

// now returns the current time in µs, for messages without a timestamp.
func now() uint64 { return uint64(time.Now().UnixMicro()) }

// describe returns the name of a call for errors, such as "delete stream orders".
func describe(verb string, parts ...any) string {
	var b strings.Builder
	b.WriteString(verb + " ")
	for i := 0; i < len(parts); i++ {
		// An identifier that begins a path is a stream, and the next one is its topic.
		beginsPath := (i == 0 || parts[i-1] != "/") && i+2 < len(parts) && parts[i+1] == "/"
		if beginsPath && nameIn(parts[i]) != "" && nameIn(parts[i+2]) != "" {
			b.WriteString(topicname.Join(nameIn(parts[i]), nameIn(parts[i+2])))
			i += 2
			continue
		}
		fmt.Fprint(&b, parts[i])
	}
	return b.String()
}

// nameIn returns "" for anything but an identifier that is a name.
func nameIn(part any) string {
	id, _ := part.(galgo.Identifier)
	return id.Name
}
