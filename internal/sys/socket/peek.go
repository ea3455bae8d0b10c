package socket

import (
	"io"
	"net"
)

// tlsHandshake is the type of the first record of a TLS connection, and its first byte.
const tlsHandshake = 22

// PeekTLS waits for the first byte of a connection, and reports whether it begins a TLS handshake. The returned
// connection reads that byte again.
func PeekTLS(conn net.Conn) (_ net.Conn, isTLS bool, err error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, false, err
	}
	return &peeked{conn, first}, first[0] == tlsHandshake, nil
}

type peeked struct {
	net.Conn
	unread []byte
}

func (p *peeked) NetConn() net.Conn { return p.Conn }

func (p *peeked) Read(b []byte) (int, error) {
	if len(p.unread) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

// Bare returns the connection below TLS and all other layers that have a method NetConn.
func Bare(conn net.Conn) net.Conn {
	for {
		layer, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = layer.NetConn()
	}
}
