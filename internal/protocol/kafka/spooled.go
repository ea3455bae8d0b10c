package kafka

import (
	"net"
	"time"

	"galgo/internal/broker/limits"
)

// writeSpooled frees the memory of a request, and writes its response from the file. Each piece has the time of a frame, because
// a slow client now delays nobody.
func (c *connection) writeSpooled(r *request) error {
	f := r.spooled
	defer f.Close()
	r.cleanUp()
	r.spooled, r.encoded, r.cleanups, r.reserved = nil, nil, nil, frameReservation{} // The functions refer to the batch, and so keep its turn.
	c.stalls.beginForRequests(limits.WritePiece)
	defer c.stalls.end(0)
	for f.Len() > 0 {
		piece, err := f.Next()
		if err != nil {
			return fault{err}
		}
		c.socket.SetWriteDeadline(time.Now().Add(frameTime))
		err = c.socket.WriteFrames(&net.Buffers{piece})
		if err != nil {
			return err
		}
		c.stalls.moved(len(piece))
	}
	return nil
}
