package transport

import (
	"net"

	"galgo/internal/sys/socket"
)

// Gate is called when all of a frame but its last byte is sent. After an error the peer never gets that byte, and the
// connection must be closed.
type Gate func() error

// WriteGated is WriteFrames for a server, with a gate in the last frame. The last piece must not be empty, nor hold a header.
// The gate is not called if the peer has abandoned the request.
func WriteGated(conn Conn, pieces net.Buffers, gate Gate) error {
	n, last := len(pieces)-1, pieces[len(pieces)-1]
	pieces = append(pieces[:n:n], last[:len(last)-1], last[len(last)-1:])
	if framed, ok := conn.(interface{ WriteGated([][]byte, Gate) error }); ok {
		return framed.WriteGated(pieces, gate)
	}
	most, end := pieces[:n+1], pieces[n+1:]
	if err := conn.WriteFrames(&most); err != nil {
		return err
	}
	if s, ok := conn.(interface{ drain() error }); ok {
		if err := s.drain(); err != nil {
			return err
		}
	}
	if err := gate(); err != nil {
		return err
	}
	return conn.WriteFrames(&end)
}

// BacklogOf shows whether the peer may have left, or has not taken what was written. WriteGated finds that out.
func BacklogOf(conn Conn) (b socket.Backlog) {
	if c, ok := conn.(interface{ Backlog() socket.Backlog }); ok {
		b = c.Backlog()
	}
	return b
}
