package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"galgo"
)

// writePiece is how many bytes of a response a client must read per StallTime. A response holds
// part of the memory budget, which a client must not keep by reading very slowly.
const writePiece = 2 << 20

// Writer gives access to the response headers, and serves handlers from libraries. Its writes have
// no deadline unless the caller sets one.
func (r *Request) Writer() http.ResponseWriter { return r.w }

// Begin starts a response whose body follows through Write.
func (r *Request) Begin(status int, contentType string) {
	if contentType != "" {
		r.w.Header().Set("Content-Type", contentType)
	}
	r.responding, r.status = true, status
	r.withheld = !r.acknowledge()
	if r.withheld {
		open := r.Client.adapt(r.refusal(galgo.CodeTransientNotCommitted, ""))
		r.status = open.Status
		r.Server.dialect.writeError(r.w, open)
		return
	}
	r.w.WriteHeader(status)
}

// Write appends to the response body. It fails if the client has disconnected or does not read.
func (r *Request) Write(b []byte) (written int, err error) {
	if r.withheld {
		return len(b), nil
	}
	defer r.writeUntil(time.Time{})
	if r.messages == nil { // Otherwise the hold lasts as long as the messages, which may be written in many parts.
		defer r.endHold()
	}
	isSpooled, err := r.spool(b)
	if isSpooled {
		return len(b), nil
	}
	for written < len(b) && err == nil {
		r.writeUntil(time.Now().Add(StallTime))
		var n int
		n, err = r.transmit(b[written:min(len(b), written+writePiece)], len(b))
		written += n
	}
	return written, err
}

// Flush sends what was written. An oversize response is sent only when the route has returned.
func (r *Request) Flush() error {
	if r.spooled.file != nil {
		r.spooled.flush = true
		return nil
	}
	r.writeUntil(time.Now().Add(StallTime))
	defer r.writeUntil(time.Time{})
	if err := http.NewResponseController(r.w).Flush(); !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	return nil
}

// writeUntil sets the write deadline. It must be cleared between writes, because HTTP/2 resets a
// stream at its deadline even if it is idle.
func (r *Request) writeUntil(t time.Time) {
	_ = http.NewResponseController(r.w).SetWriteDeadline(t) // fails only if there is no connection
}

// Bytes writes a whole response.
func (r *Request) Bytes(status int, contentType string, body []byte) error {
	r.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	r.Begin(status, contentType)
	_, err := r.Write(body)
	return err
}

// JSON writes v as a whole response.
func (r *Request) JSON(status int, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return r.Bytes(status, "application/json", append(text, '\n'))
}

// NoContent responds with 204.
func (r *Request) NoContent() error {
	r.Begin(http.StatusNoContent, "")
	return nil
}
