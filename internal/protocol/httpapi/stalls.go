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
	held := max(int64(size), r.body.charge)
	if r.messages != nil {
		held = max(held, int64(r.messages.Bytes))
	}
	if held <= shortBody {
		return r.w.Write(b)
	}
	abort := func() { r.writeUntil(time.Now()) }
	if r.delivery == nil {
		r.delivery = r.Conn.Deliver(int(held), abort)
	}
	transfer := r.Conn.NewResponseTransfer(abort)
	transfer.Begin(held, limits.WritePiece)
	defer transfer.End(held)
	for piece := range slices.Chunk(b, limits.WritePiece) {
		n, err := r.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
		transfer.Moved(n)
		r.delivery.Moved()
	}
	return written, nil
}

// endDelivery reports whether the response was aborted for the turn of an oversize batch.
func (r *Request) endDelivery() (aborted bool) {
	aborted, r.delivery = r.delivery.End(), nil
	return aborted
}
