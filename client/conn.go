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
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

const (
	readBufferSize = 64 << 10
	// loginRetryDelay is the wait before a login is retried after a retriable error.
	loginRetryDelay = 50 * time.Millisecond
)

// serverConn is one logged-in connection. One goroutine reads from it and another writes.
type serverConn struct {
	conn    transport.Conn
	in      *bufio.Reader
	addr    string
	session uint64 // 0 without a login
	// incarnation is constant across sessions for as long as the server remembers the client's
	// earlier requests. It is 0 if the server does not report it.
	incarnation  uint64
	header       [wire.HeaderSize]byte // scratch space of the reader
	readProgress readProgress
}

// readProgress tracks whether bytes of a frame are still arriving. A large response on a slow
// network may exceed the response timeout although the connection is alive.
type readProgress struct {
	inFrame atomic.Bool  // between a header and the end of its body
	last    atomic.Int64 // when bytes last arrived, in ns since the epoch
}

// since reports whether bytes of a frame have arrived after then.
func (a *readProgress) since(then time.Time) bool {
	return a.inFrame.Load() && a.last.Load() > then.UnixNano()
}

// progressConn records when bytes arrive.
type progressConn struct {
	net.Conn
	note      *readProgress
	receiving *atomic.Int64 // see pendingCalls
}

func (r progressConn) Read(p []byte) (int, error) {
	n, err := r.Conn.Read(p)
	now := time.Now().UnixNano()
	before := r.note.last.Swap(now)
	if n > 0 && r.note.inFrame.Load() {
		r.receiving.Add(now - before)
	}
	return n, err
}

// fatalLoginError is a login failure that a retry cannot fix, such as a wrong password.
type fatalLoginError struct{ err error }

func (r *fatalLoginError) Error() string { return r.err.Error() }
func (r *fatalLoginError) Unwrap() error { return r.err }

// eviction is the server's notice that it has ended the session. The connection closes too.
type eviction struct{ header wire.EvictionHeader }

func (e *eviction) Error() string { return e.header.Err().Error() }
func (e *eviction) Unwrap() error { return e.header.Err() }

// terminal reports whether logging in again would fail too.
func (e *eviction) terminal() bool {
	switch e.header.Reason {
	case wire.EvictionNoSession, wire.EvictionSessionTooLow, wire.EvictionSessionReleaseMismatch,
		wire.EvictionSessionError, wire.EvictionStaleClient, wire.EvictionInvalidRequestBody:
		return false
	}
	return true
}

// parseRegister returns the payload of a login response. Unless a retry may succeed, its error is a
// fatalLoginError.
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
		return nil, e // for example, a concurrent login of this client won
	}
	h, payload, err := wire.ParseReply(frame)
	switch code, _ := galgo.CodeOf(err); {
	case err == nil && h.Operation == wire.OperationRegister && len(payload) > 0:
		return payload, nil
	case err == nil:
		return nil, fmt.Errorf("%w: the login response has operation %d and %d bytes", ErrProtocol, h.Operation, len(payload))
	case code.Retriable(), errors.Is(err, wire.ErrHeader), errors.Is(err, codec.ErrUndecodable):
		return nil, err
	}
	return nil, &fatalLoginError{err}
}

// acceptSession stores the session of a login response. A galgo server puts the client's
// incarnation into the context field of the header.
func (l *serverConn) acceptSession(frame, payload []byte) error {
	r, err := wire.DecodeRegisterReply(payload)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if r.Session == 0 {
		return &fatalLoginError{galgo.Errorf(galgo.CodeInvalidSession, "the login response has the invalid session number 0")}
	}
	l.session = r.Session
	l.incarnation = binary.LittleEndian.Uint64(frame[offReplyContext:])
	return nil
}

// offReplyContext is the offset of the context field in a reply header. It is 0 in
// replies of Apache Iggy's server.
const offReplyContext = 144

// bytesPerSecondMin is the lowest write throughput that the client tolerates. It extends the write
// deadline of large requests beyond the response timeout.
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

// read delivers responses to their calls until the connection ends. It always returns an error.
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
	if _, notice := h.ThrottleNotice(); err != nil || notice {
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
	if µs, is := h.ThrottleNotice(); is {
		g.markThrottled(callKey{requestOperation(h.Operation), h.Request})
		g.throttle.note(frame[wire.HeaderSize:], time.Duration(µs)*time.Microsecond)
		return nil
	}
	a := response{header: h, frame: frame}
	_, a.payload, a.err = wire.ParseReply(frame)
	if record, reason, ok := h.Mismatch(frame); ok {
		a.err = &mismatchError{h.Status, record, reason}
	}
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
	if d <= 0 {
		return context.Cause(ctx)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
