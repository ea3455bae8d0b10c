// Package listener accepts client connections for Iggy's and Kafka's protocols.
//
// Each connection takes one of the broker's connection slots, gets a connection id, and completes the handshake of
// its transport before a protocol sees it. The package reads no request.
package listener

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/limits"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/clock"
)

// DefaultHandshakeTimeout applies when Serve is given a timeout of 0.
const DefaultHandshakeTimeout = 10 * time.Second

// Bounds of the backoff after a failed accept.
const (
	acceptRetryMin = 5 * time.Millisecond
	acceptRetryMax = time.Second
)

// Handler serves one connection until it ends or ctx does, and closes it.
type Handler func(ctx context.Context, id uint32, conn transport.Conn)

// Serve accepts connections until ctx ends or l fails, and calls handle for each in a goroutine of its own.
// handshakeTimeout limits the TLS handshake or the upgrade to WebSocket.
//
// Serve closes l, and returns when all handlers have returned. The error is nil if ctx ended.
func Serve(ctx context.Context, l transport.Listener, b *broker.Broker, handshakeTimeout time.Duration, handle Handler) error {
	handshakeTimeout = cmp.Or(handshakeTimeout, DefaultHandshakeTimeout)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopped := make(chan struct{}) // Accept fails before Stop has released the port, so Serve waits for Stop itself.
	context.AfterFunc(ctx, func() { l.Stop(); close(stopped) })
	served := b.Serve()
	defer served()

	var connections sync.WaitGroup
	err := accept(ctx, l, b, func(peer transport.Incoming) {
		ctx, end := context.WithCancel(ctx)
		slot := Admit(b, addressOf(peer), handshakeTimeout, end)
		if slot == nil {
			end()
			peer.Close()
			return
		}
		id := b.NewID() // outside the goroutine, so that ids follow the order of arrival
		connections.Go(func() {
			defer slot.Release()
			defer end()
			conn, err := handshake(ctx, peer, handshakeTimeout)
			if err == nil {
				handle(ctx, id, conn)
			} else if ctx.Err() == nil {
				if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Addr != nil { // The client's port would make each retry a new warning.
					err = failed.Err
				}
				b.Warn("connection closed: the TLS or WebSocket handshake failed; check the client's port and TLS settings", slog.String("address", addressOf(peer)), slog.String("reason", err.Error()))
			}
		})
	})
	cancel()
	<-stopped
	connections.Wait()
	l.Close()
	return err
}

// Admit is broker.Admit, and logs a refusal. HTTP, which has its own accept loop, calls it directly.
func Admit(b *broker.Broker, address string, handshakeTimeout time.Duration, disconnect func()) *limits.Slot {
	slot := b.Admit(address, handshakeTimeout, disconnect)
	if slot == nil {
		b.Warn("connection refused: limits.connections is reached; raise it, or close unused clients", slog.String("address", address), slog.Int("limit", b.Connections()))
	}
	return slot
}

// accept passes new connections to serve until ctx ends or l fails permanently.
func accept(ctx context.Context, l transport.Listener, b *broker.Broker, serve func(transport.Incoming)) error {
	var backoff clock.Backoff
	for {
		peer, err := l.Accept()
		switch {
		case err == nil:
			backoff.Reset()
			serve(peer)
		case ctx.Err() != nil:
			return nil
		case !temporary(err):
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		default:
			pause := backoff.Next(acceptRetryMin, acceptRetryMax)
			b.Warn("cannot accept a client connection; the node retries after a pause", slog.String("error", err.Error()), slog.Duration("pause", pause))
			if !clock.Sleep(ctx, clock.System{}, pause) {
				return nil
			}
		}
	}
}

// temporary reports whether a later accept may succeed: the peer disconnected, or the machine ran out of file
// descriptors or memory.
func temporary(err error) bool {
	for _, e := range []error{syscall.ECONNABORTED, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EINTR} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

func handshake(ctx context.Context, peer transport.Incoming, timeout time.Duration) (transport.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return peer.Open(ctx)
}

// addressOf returns the remote address of a connection, or "" if it has none.
func addressOf(conn transport.Incoming) string {
	if a := conn.RemoteAddr(); a != nil {
		return a.String()
	}
	return ""
}
