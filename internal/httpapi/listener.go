package httpapi

import (
	"net"
	"sync"
)

// limited is a listener with a limited number of open connections. Further connections are closed at once, so that they do
// not wait in a queue.
type limited struct {
	net.Listener
	enter func(net.Conn) bool
	leave func()
}

func (l *limited) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.enter(c) {
			return &placed{Conn: c, leave: l.leave}, nil
		}
		c.Close()
	}
}

// placed is a connection that frees its place when it is closed for the first time.
type placed struct {
	net.Conn
	left  sync.Once
	leave func()
}

func (p *placed) Close() error {
	defer p.left.Do(p.leave)
	return p.Conn.Close()
}

// CloseWrite lets net/http end a connection in order after it has refused a long body. A plain close would reset the
// connection, and the client could lose the refusal.
func (p *placed) CloseWrite() error {
	if tcp, ok := p.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}
