package transport

import (
	"io"
	"net"

	"galgo/internal/sys/socket"
)

// Gate is called when all of a frame but its last byte is sent. After an error the peer never gets that byte, and the
// connection must be closed.
type Gate func() error

// framedConn sends each frame as a message of its own, so it takes only whole frames.
type framedConn interface {
	WriteGated([][]byte, Gate) error
	// WriteLong begins the frame with that header. fill writes all of it, and calls the gate that it gets.
	WriteLong(header []byte, gate Gate, fill func(io.Writer, Gate) error) error
}

// WriteGated is WriteFrames for a server, with a gate in the last frame. The last piece must not be empty, nor hold a header.
// The gate is not called if the peer has abandoned the request.
func WriteGated(conn Conn, pieces net.Buffers, gate Gate) error {
	n, last := len(pieces)-1, pieces[len(pieces)-1]
	pieces = append(pieces[:n:n], last[:len(last)-1], last[len(last)-1:])
	if framed, ok := conn.(framedConn); ok {
		return framed.WriteGated(pieces, gate)
	}
	most, end := pieces[:n+1], pieces[n+1:]
	if err := conn.WriteFrames(&most); err != nil {
		return err
	}
	err := drained(conn, gate)()
	if err != nil {
		return err
	}
	return conn.WriteFrames(&end)
}

// drained makes a gate, which may be nil, wait until the written bytes have left.
func drained(conn Conn, gate Gate) Gate {
	s, ok := conn.(interface{ drain() error })
	if !ok || gate == nil {
		return gate
	}
	return func() error {
		err := s.drain()
		if err != nil {
			return err
		}
		return gate()
	}
}

// BacklogOf shows whether the peer may have left, or has not taken what was written. WriteGated finds that out.
func BacklogOf(conn Conn) (b socket.Backlog) {
	if c, ok := conn.(interface{ Backlog() socket.Backlog }); ok {
		b = c.Backlog()
	}
	return b
}
