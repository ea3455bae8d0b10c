package client

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/codec"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

const (
	readBufferSize = 64 << 10
	// loginRetryDelay is how long the client waits before it repeats a sign-in that the
	// server asks to repeat.
	loginRetryDelay = 50 * time.Millisecond
)

// serverConn is one connection that is signed in. One goroutine reads from it and one writes.
type serverConn struct {
	conn    transport.Conn
	in      *bufio.Reader
	addr    string
	session uint64 // 0 without a sign-in
	// incarnation stays the same as long as the server remembers the client's earlier
	// requests, over all its sessions; 0 if the server does not tell.
	incarnation  uint64
	header       [wire.HeaderSize]byte // scratch of the reader
	readProgress readProgress
}

// readProgress tells whether bytes of a frame still arrive: a large answer over a slow
// network takes long, and the connection is not dead.
type readProgress struct {
	inFrame atomic.Bool  // between a header and the end of its body
	last    atomic.Int64 // when bytes came last, ns since the epoch
}

// since reports whether bytes of a frame have arrived after then.
func (a *readProgress) since(then time.Time) bool {
	return a.inFrame.Load() && a.last.Load() > then.UnixNano()
}

// progressConn notes when bytes arrive.
type progressConn struct {
	net.Conn
	note *readProgress
}

func (r progressConn) Read(p []byte) (int, error) {
	n, err := r.Conn.Read(p)
	r.note.last.Store(time.Now().UnixNano())
	return n, err
}

// fatalLoginError is a sign-in that the server will always refuse, such as one with a wrong
// password. The client does not try again.
type fatalLoginError struct{ err error }

func (r *fatalLoginError) Error() string { return r.err.Error() }
func (r *fatalLoginError) Unwrap() error { return r.err }

// eviction is the server's message that it has ended the session. The connection ends,
// too.
type eviction struct{ header wire.EvictionHeader }

func (e *eviction) Error() string { return e.header.Err().Error() }
func (e *eviction) Unwrap() error { return e.header.Err() }

// terminal reports whether there is no point in signing in again.
func (e *eviction) terminal() bool {
	switch e.header.Reason {
	case wire.EvictionNoSession, wire.EvictionSessionTooLow, wire.EvictionSessionReleaseMismatch,
		wire.EvictionSessionError, wire.EvictionStaleClient, wire.EvictionInvalidRequestBody:
		return false
	}
	return true
}

// connect dials addr and signs in, within the connect timeout.
func (c *Client) connect(ctx context.Context, addr string) (*serverConn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.connectTimeout)
	defer cancel()
	conn, err := c.opts.connect(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("%w: dial %s: %w", ErrDisconnected, addr, err)
	}
	l := &serverConn{conn: conn, addr: addr}
	l.in = bufio.NewReaderSize(progressConn{conn, &l.readProgress}, readBufferSize)
	if !c.opts.hasCredentials() {
		return l, nil
	}
	if err := c.login(ctx, l); err != nil {
		conn.Close()
		if ctx.Err() != nil && !errors.Is(err, context.Cause(ctx)) {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		return nil, fmt.Errorf("sign in at %s: %w", addr, err)
	}
	return l, nil
}

// login signs in on a new connection. It repeats that as long as the server asks for it.
func (c *Client) login(ctx context.Context, l *serverConn) (err error) {
	var refused error // why the server asked for that last
	defer func() {
		if err != nil && refused != nil && ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", err, refused)
		}
	}()
	stop := context.AfterFunc(ctx, func() { l.conn.Close() })
	defer stop()
	frame := c.registerFrame()
	for {
		if _, err := l.conn.Write(frame); err != nil {
			return fmt.Errorf("%w: %w", ErrDisconnected, err)
		}
		reply, err := wire.ReadFrame(l.in, l.header[:], wire.FrameLimits{SizeMax: c.opts.frameMax})
		if err != nil {
			return readError(err)
		}
		payload, err := parseRegister(reply)
		if code, _ := galgo.CodeOf(err); code.Retriable() {
			refused = err
			if err := sleep(ctx, loginRetryDelay); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		return l.acceptSession(reply, payload)
	}
}

func (c *Client) registerFrame() []byte {
	r := wire.RegisterRequest{Client: wire.ClientVersion{
		Protocol: wire.VersionCurrent, SDKName: c.opts.name, SDKVersion: c.opts.version,
	}}
	if c.opts.token != "" {
		r.Token = &wire.TokenLogin{Token: c.opts.token}
	} else {
		r.Password = &wire.PasswordLogin{Username: c.opts.username, Password: c.opts.password}
	}
	body := r.Append(nil)
	h := wire.RequestHeader{Client: c.id, Operation: wire.OperationRegister, RequestChecksum: wire.RequestChecksum(body)}
	return h.AppendFrame(nil, body)
}

// parseRegister returns the payload of the answer to a sign-in. The error is a refusal,
// unless it makes sense to try again.
func parseRegister(frame []byte) ([]byte, error) {
	if wire.FrameCommandOf(frame) == wire.FrameEviction {
		h, err := wire.DecodeEvictionHeader(frame)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		e := &eviction{h}
		if e.terminal() || h.Reason == wire.EvictionSessionError {
			return nil, &fatalLoginError{e}
		}
		return nil, e // for example, another sign-in of this client came first
	}
	h, payload, err := wire.ParseReply(frame)
	switch code, _ := galgo.CodeOf(err); {
	case err == nil && h.Operation == wire.OperationRegister && len(payload) > 0:
		return payload, nil
	case err == nil:
		return nil, fmt.Errorf("%w: sign-in answered by operation %d with %d bytes", ErrProtocol, h.Operation, len(payload))
	case code.Retriable(), errors.Is(err, wire.ErrHeader), errors.Is(err, codec.ErrUndecodable):
		return nil, err
	}
	return nil, &fatalLoginError{err}
}

// acceptSession keeps the session that the server gave. The context field of a galgo
// server's reply has the incarnation of the client.
func (l *serverConn) acceptSession(frame, payload []byte) error {
	r, err := wire.DecodeRegisterReply(payload)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if r.Session == 0 {
		return &fatalLoginError{galgo.Errorf(galgo.CodeInvalidSession, "the server gave session 0")}
	}
	l.session = r.Session
	l.incarnation = binary.LittleEndian.Uint64(frame[offReplyContext:])
	return nil
}

// offReplyContext is the offset of the context field in a reply header. It is 0 in
// replies of Apache Iggy's server.
const offReplyContext = 144

// bytesPerSecondMin is the speed at which a request must get through: large ones have
// more time than the answer timeout.
const bytesPerSecondMin = 64 << 10

// write sends the frames of the calls, in one system call if the connection can do that.
func (l *serverConn) write(batch []*call, bufs net.Buffers, timeout time.Duration) error {
	bufs = bufs[:0]
	for _, k := range batch {
		bufs = append(bufs, k.frame)
		timeout += time.Duration(len(k.frame)) * time.Second / bytesPerSecondMin
	}
	if err := l.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return fmt.Errorf("%w: %w", ErrDisconnected, err)
	}
	if err := l.conn.WriteFrames(&bufs); err != nil {
		return fmt.Errorf("%w: %w", ErrDisconnected, err)
	}
	return nil
}

// read hands answers to the calls that wait for them, until the connection ends. Its
// error is never nil.
func (l *serverConn) read(g *pendingCalls, frameMax uint32) error {
	limits := wire.FrameLimits{SizeMax: frameMax, Allocate: func(n int) []byte { return l.allocate(g, n) }}
	for {
		frame, err := wire.ReadFrame(l.in, l.header[:], limits)
		l.readProgress.inFrame.Store(false)
		if err != nil {
			return readError(err)
		}
		if err := l.dispatch(g, frame); err != nil {
			return err
		}
	}
}

// allocate returns a buffer for the frame whose header was just read.
func (l *serverConn) allocate(g *pendingCalls, n int) []byte {
	l.readProgress.inFrame.Store(true)
	h, err := wire.DecodeReplyHeader(l.header[:])
	if err != nil {
		return make([]byte, n)
	}
	return g.buffer(callKey{requestOperation(h.Operation), h.Request}, n)
}

func (l *serverConn) dispatch(g *pendingCalls, frame []byte) error {
	if wire.FrameCommandOf(frame) == wire.FrameEviction {
		h, err := wire.DecodeEvictionHeader(frame)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		return &eviction{h}
	}
	h, err := wire.DecodeReplyHeader(frame)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	a := response{header: h, frame: frame}
	_, a.payload, a.err = wire.ParseReply(frame)
	if errors.Is(a.err, wire.ErrHeader) || errors.Is(a.err, codec.ErrUndecodable) {
		return fmt.Errorf("%w: %w", ErrProtocol, a.err)
	}
	if !g.deliver(callKey{requestOperation(h.Operation), h.Request}, a) {
		return fmt.Errorf("%w: a response to request %d of %s, which was not sent on this connection", ErrProtocol, h.Request, h.Operation)
	}
	return nil
}

func readError(err error) error {
	if errors.Is(err, wire.ErrHeader) {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: closed by the server", ErrDisconnected)
	}
	return fmt.Errorf("%w: %w", ErrDisconnected, err)
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
