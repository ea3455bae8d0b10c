package transport

import "io"

// Pieces is one frame that is not in memory.
type Pieces interface {
	// Len returns the bytes that are left.
	Len() int
	// Next returns the next of them, which are valid until the next call. The first piece has the whole header, and more.
	Next() ([]byte, error)
}

// WriteLong is WriteGated for a frame in pieces. The gate may be nil. moved is called after each piece, and may renew the write deadline.
func WriteLong(conn Conn, frame Pieces, moved func(bytes int) error, gate Gate) error {
	piece, err := frame.Next()
	if err != nil {
		return err
	}
	fill := func(w io.Writer, gate Gate) error {
		for frame.Len() > 0 {
			_, err := w.Write(piece)
			if err == nil {
				err = moved(len(piece))
			}
			if err == nil {
				piece, err = frame.Next()
			}
			if err != nil {
				return err
			}
		}
		return writeEnd(w, piece, gate)
	}
	framed, ok := conn.(framedConn)
	if ok {
		return framed.WriteLong(piece, gate, fill)
	}
	return fill(conn, drained(conn, gate))
}

func writeEnd(w io.Writer, piece []byte, gate Gate) (err error) {
	if gate != nil {
		last := len(piece) - 1
		_, err = w.Write(piece[:last])
		if err == nil {
			err = gate()
		}
		piece = piece[last:]
	}
	if err == nil {
		_, err = w.Write(piece)
	}
	return err
}
