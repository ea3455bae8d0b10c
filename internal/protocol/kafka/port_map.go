package kafka

import (
	"bufio"
	"net"
)

// PortMap knows under which address clients reach the listener through a mapped port. Kafka's protocol does not say what a
// client has dialed, but an HTTP request to the same port does.
type PortMap interface {
	// Probe reads an HTTP request from in, and responds.
	Probe(in *bufio.Reader, conn net.Conn)
	// Outside returns the host:port that the client of a connection has dialed.
	Outside(local, remote net.Addr) string
}

// UsePortMap must be called before Serve.
func (s *Server) UsePortMap(m PortMap) { s.ports = m }

// serveProbe reports whether the connection was for the PortMap.
func (c *connection) serveProbe() bool {
	const method = "GET "
	if c.server.ports == nil {
		return false
	}
	if start, _ := c.in.Peek(len(method)); string(start) != method { // The next read has the error too.
		return false
	}
	c.server.ports.Probe(c.in, c.socket)
	return true
}

// dialedAddress returns the address of this node as the client knows it.
func (c *connection) dialedAddress() string {
	if c.server.ports == nil {
		return c.socket.LocalAddr().String()
	}
	return c.server.ports.Outside(c.socket.LocalAddr(), c.socket.RemoteAddr())
}
