package transport

import (
	"net"

	"galgo/internal/sys/socket"
)

// Gate is called when all of a frame but its last byte is sent. After an error the peer never gets that byte, and the
// connection must be closed.
type Gate func() error

// framedConn sends each frame as a message of its own, so it takes only whole frames.
type framedConn interface{ WriteGated([][]byte, Gate) error }

// WriteMost writes all but the end of some frames in steps, and calls moved after each. The caller writes the rest, which is
// all of them if the connection takes only whole frames.
func WriteMost(conn Conn, pieces net.Buffers, step int, moved func()) (rest net.Buffers, _ error) {
	_, framed := conn.(framedConn)
	for !framed && (len(pieces) > 1 || len(pieces[0]) > step) {
		n := min(len(pieces[0]), step)
		err := conn.WriteFrames(&net.Buffers{pieces[0][:n]})
		if err != nil {
			return nil, err
		}
		moved()
		pieces[0] = pieces[0][n:]
		if len(pieces[0]) == 0 {
			pieces = pieces[1:]
		}
	}
	return pieces, nil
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
