package iggy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"galgo/internal/broker"
	"galgo/internal/protocol/transport"
)

// Server serves the clients of a broker, over any number of listeners.
type Server struct {
	options     Options
	broker      *broker.Broker
	generations generations
	start       sync.Once
	began       time.Time   // when the first listener was served
	opened      func(*conn) // of tests: gets each connection that speaks the dialect of long headers
}

// New returns a server of a broker. It panics if the options do not validate: they come from configuration that was
// checked.
func New(options Options, b *broker.Broker) *Server {
	if err := options.Validate(); err != nil {
		panic(fmt.Sprintf("iggy: new server: %v", err))
	}
	return &Server{options: options.withDefaults(), broker: b, opened: func(*conn) {}}
}

// Serve accepts connections until the context ends or the listener fails, and
// returns when all that it started has stopped: connections are closed, and their
// sessions reported to the node as detached. It closes the listener. The error is
// nil when the context ended.
func (s *Server) Serve(ctx context.Context, listener transport.Listener) error {
	s.start.Do(func() { s.began = time.Now() })
	return s.ServeWith(ctx, listener, s.speak)
}

// Protocol serves an open connection that has its place and its number, and closes it.
type Protocol func(ctx context.Context, id uint32, socket transport.Conn)

// ServeWith is Serve for a listener of another protocol.
func (s *Server) ServeWith(ctx context.Context, listener transport.Listener, speak Protocol) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopped := context.AfterFunc(ctx, func() { listener.Stop() })
	defer stopped()
	served := s.broker.Serve()
	defer served()

	var connections sync.WaitGroup
	err := s.accept(ctx, listener, func(peer transport.Incoming) {
		ctx, end := context.WithCancel(ctx)
		slot := s.broker.Admit(addressOf(peer), s.options.HandshakeTimeout, end)
		if slot == nil {
			end()
			s.broker.Fault("connection refused: as many are open as may be", slog.String("address", addressOf(peer)), slog.Int("limit", s.broker.Connections()))
			peer.Close()
			return
		}
		id := s.broker.NewID() // here, so that ids follow the order of arrival
		connections.Go(func() {
			defer slot.Release()
			defer end()
			s.serveConn(ctx, peer, id, speak)
		})
	})
	cancel()
	listener.Stop()
	connections.Wait()
	listener.Close()
	return err
}

// accept hands connections on until the context ends.
func (s *Server) accept(ctx context.Context, listener transport.Listener, serve func(transport.Incoming)) error {
	pause := acceptRetryMin
	for {
		peer, err := listener.Accept()
		switch {
		case err == nil:
			pause = acceptRetryMin
			serve(peer)
		case ctx.Err() != nil:
			return nil
		case !passing(err):
			return fmt.Errorf("iggy: accept on %s: %w", listener.Addr(), err)
		default:
			s.broker.Fault("accept failed, trying again", slog.String("error", err.Error()), slog.Duration("pause", pause))
			if !sleep(ctx, pause) {
				return nil
			}
			pause = min(2*pause, acceptRetryMax)
		}
	}
}

// passing reports whether an accept may succeed later: the peer went away, or the
// machine is short of something.
func passing(err error) bool {
	for _, e := range []error{syscall.ECONNABORTED, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EINTR} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

func (s *Server) serveConn(ctx context.Context, peer transport.Incoming, id uint32, speak Protocol) {
	socket, err := s.open(ctx, peer)
	if err != nil {
		if ctx.Err() == nil {
			s.broker.Fault("connection not opened: the handshake did not come to its end", slog.String("address", addressOf(peer)), slog.String("reason", err.Error()))
		}
		return
	}
	speak(ctx, id, socket)
}

func (s *Server) speak(ctx context.Context, id uint32, socket transport.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := newLine(s, id, socket, cancel)
	l.run(ctx, cancel)
	l.Disconnect()
}

func (s *Server) open(ctx context.Context, peer transport.Incoming) (transport.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, s.options.HandshakeTimeout)
	defer cancel()
	return peer.Open(ctx)
}

// addressOf is the address of a peer, empty if it has none.
func addressOf(peer interface{ RemoteAddr() net.Addr }) string {
	if a := peer.RemoteAddr(); a != nil {
		return a.String()
	}
	return ""
}
