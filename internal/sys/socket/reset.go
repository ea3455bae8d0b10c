package socket

import "net"

// Reset closes a TCP connection, with or without TLS, and discards the data that it has not delivered. The peer reads
// an error instead of the end of the stream. Reset does nothing to other connections.
func Reset(conn net.Conn) {
	conn = Bare(conn)
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok && tcp.SetLinger(0) == nil {
		conn.Close()
	}
}
