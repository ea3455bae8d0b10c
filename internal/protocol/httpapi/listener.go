package httpapi

import (
	"net"
	"sync"

	"golang.org/x/sync/semaphore"

	"galgo/internal/protocol/listener"
)

// limited is a listener with a limited number of open connections. Further connections are closed at once, so that they do
// not wait in a queue.
type limited struct {
	net.Listener
	enter func(net.Conn) (leave func()) // returns nil if no slot is free
}

func (l *limited) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		leave := l.enter(c)
		if leave != nil {
			return &slotConn{Conn: c, leave: leave}, nil
		}
		c.Close()
	}
}

// enter takes one of the slots that all protocols share.
func (s *Server) enter(c net.Conn) (leave func()) {
	slot := listener.Admit(s.Broker, c.RemoteAddr().String(), s.Config.MessageBus.HandshakeGrace, func() { c.Close() })
	if slot == nil {
		return nil
	}
	slot.MarkHTTP()
	s.open.Add(1)
	return func() {
		s.open.Add(-1)
		slot.Release()
	}
}

// limitTo returns a listener with slots of its own.
func limitTo(l net.Listener, slots *semaphore.Weighted) net.Listener {
	return &limited{l, func(net.Conn) func() {
		if !slots.TryAcquire(1) {
			return nil
		}
		return func() { slots.Release(1) }
	}}
}

// slotConn is a connection that frees its slot when it is first closed.
type slotConn struct {
	net.Conn
	left  sync.Once
	leave func()
}

// NetConn is for socket.Bare.
func (p *slotConn) NetConn() net.Conn { return p.Conn }

func (p *slotConn) Close() error {
	defer p.left.Do(p.leave)
	return p.Conn.Close()
}

// CloseWrite lets net/http close a connection gracefully after it has rejected a long body. A plain
// close would reset the connection, and the client could lose the error response.
func (p *slotConn) CloseWrite() error {
	if tcp, ok := p.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}
