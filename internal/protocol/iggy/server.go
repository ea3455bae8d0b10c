package iggy

import (
	"context"
	"fmt"
	"sync"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/listener"
	"galgo/internal/protocol/transport"
)

// Server serves the clients of a broker, over any number of listeners.
type Server struct {
	options     Options
	broker      *broker.Broker
	generations generations
	lags        groups.LagMeter
	start       sync.Once
	began       time.Time   // when Serve was first called
	opened      func(*conn) // test hook, called for each connection of protocol 0.11
}

// New returns a server for a broker. It panics on invalid options, because they come from validated
// configuration.
func New(options Options, b *broker.Broker) *Server {
	if err := options.Validate(); err != nil {
		panic(fmt.Sprintf("iggy: new server: %v", err))
	}
	return &Server{options: options.withDefaults(), broker: b, opened: func(*conn) {}}
}

// Serve serves the clients of l until ctx ends or l fails; see listener.Serve. When it returns, the connections are
// closed and their sessions are detached.
func (s *Server) Serve(ctx context.Context, l transport.Listener) error {
	s.start.Do(func() { s.began = time.Now() })
	return listener.Serve(ctx, l, s.broker, s.options.HandshakeTimeout, s.serveConn)
}

func (s *Server) serveConn(ctx context.Context, id uint32, socket transport.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := newBaseConn(s, id, socket, cancel)
	l.run(ctx, cancel)
	l.Disconnect()
}
