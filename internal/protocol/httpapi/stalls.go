package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"time"

	"galgo/internal/broker/limits"
)

// receive reads the body into the buffer. stalled reports that the read was aborted because other
// requests waited for its memory.
func (r *Request) receive(buffer *bytes.Buffer, body io.Reader) (stalled bool, err error) {
	if r.body.charge == 0 {
		_, err = buffer.ReadFrom(body)
		return false, err
	}
	control := http.NewResponseController(r.w)
	transfer := r.Server.Broker.Memory().NewTransfer(r.Conn.Address, func() { _ = control.SetReadDeadline(time.Now()) })
	transfer.Begin(r.body.charge, 0)
	_, err = buffer.ReadFrom(transfer.Reader(body))
	return transfer.End(r.body.charge), err
}

// transmit writes a part of the response. The write fails if the client stalls while others wait for the memory of
// the response, which has size bytes in all.
func (r *Request) transmit(b []byte, size int) (written int, err error) {
	held := int64(r.held(size))
	if held <= shortBody {
		return r.w.Write(b)
	}
	r.beginHold(int(held))
	transfer := r.Conn.NewResponseTransfer(r.abortWrite)
	transfer.Begin(held, limits.WritePiece)
	defer transfer.End(held)
	for piece := range slices.Chunk(b, limits.WritePiece) {
		n, err := r.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
		transfer.Moved(n)
	}
	return written, nil
}

// held returns the memory that depends on a write of so many bytes.
func (r *Request) held(size int) int { return max(size, int(r.body.charge), r.polledBytes()) }

func (r *Request) polledBytes() int {
	if r.messages == nil {
		return 0
	}
	return r.messages.Bytes
}

func (r *Request) abortWrite() { r.writeUntil(time.Now()) }

func (r *Request) beginHold(bytes int) {
	if r.hold == nil {
		r.hold = r.Conn.Hold(bytes, r.abortWrite)
	}
}

// endHold reports whether the response was aborted for the turn of an oversize batch.
func (r *Request) endHold() (aborted bool) {
	aborted, r.hold = r.hold.End(), nil
	return aborted
}
