package httpapi

import (
	"context"
	"net"
	"time"

	"galgo/internal/sys/socket"
)

type socketKey struct{}

func withSocket(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, socketKey{}, socket.Bare(conn))
}

// receiver is the client of a request, as its socket shows it.
type receiver struct{ request *Request }

// conn returns nil for a request from inside the process.
func (r receiver) conn() net.Conn {
	conn, _ := r.request.Context().Value(socketKey{}).(net.Conn)
	return conn
}

// IsBehind implements groups.Receiver.
func (r receiver) IsBehind() bool { return socket.BacklogOf(r.conn()).IsBehind() }

// HasClosed implements groups.Receiver.
func (r receiver) HasClosed() bool { return socket.BacklogOf(r.conn()).Closed }

// drain waits until the flushed messages of a poll are sent. It closes a connection that stalls, because the deadline of an
// HTTP/2 stream does not reach the socket.
func (r receiver) drain() error {
	if r.request.endHold() {
		return net.ErrClosed
	}
	conn, held := r.conn(), int64(r.request.polledBytes())
	backlog := socket.BacklogOf(conn)
	if !backlog.IsBehind() {
		return nil
	}
	abort := func() { go conn.Close() } // Close waits for Drain, which may be reporting progress.
	stall := time.AfterFunc(StallTime, abort)
	defer stall.Stop()
	transfer := r.request.Conn.NewResponseTransfer(abort)
	transfer.Begin(held, backlog.Unsent/2) // The kernel tells of progress when about that much has left.
	defer transfer.End(held)
	hold := r.request.Conn.Hold(int(held), abort)
	err := socket.Drain(conn, func(bytes int) {
		stall.Reset(StallTime)
		transfer.Moved(bytes)
	})
	if hold.End() {
		return net.ErrClosed
	}
	return err
}
