package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"os"
	"reflect"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/sys/buffer"
)

const (
	// shortBody is the body limit of routes without authentication. A body up to this size reserves
	// no memory.
	shortBody = 16 << 10
	// bodyCopies is the memory to reserve per byte of a body: the body itself, and what routes
	// decode it to.
	bodyCopies    = 3
	pooledBodyMax = 4 << 20
	budgetWait    = 10 * time.Second
)

type body struct {
	buffer *bytes.Buffer
	sum    [16]byte
	charge int64
}

var bodyBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func (b *body) recycle() {
	if b.buffer != nil && b.buffer.Cap() <= pooledBodyMax {
		b.buffer.Reset()
		bodyBuffers.Put(b.buffer)
	}
}

// ReadBody reads the whole body, and may be called once. The route may modify the bytes, but must
// not keep them or pass them to the node.
func (r *Request) ReadBody() ([]byte, error) {
	limit := min(int64(r.Server.Config.HTTP.MaxRequestSize), int64(r.Server.Config.BatchMemory().Bytes))
	if r.Session == nil {
		limit = shortBody
	}
	if r.ContentLength > limit {
		return nil, r.tooLarge(limit)
	}
	if coding := r.Header.Get("Content-Encoding"); coding != "" && coding != "identity" {
		return nil, Refuse(http.StatusUnsupportedMediaType, "the body has the Content-Encoding %q", coding).Advise("send it uncompressed")
	}
	if !r.reserveBody(limit) {
		return nil, busy()
	}
	buffer.MakeRoom(int(r.body.charge))
	received := bodyBuffers.Get().(*bytes.Buffer)
	r.body.buffer = received
	received.Grow(int(r.ContentLength) + bytes.MinRead)
	stalled, err := r.receive(received, http.MaxBytesReader(r.w, r.Body, limit))
	switch _, long := errors.AsType[*http.MaxBytesError](err); {
	case long:
		return nil, r.tooLarge(limit)
	case stalled:
		return nil, Refuse(http.StatusRequestTimeout, "the body stalled while other clients waited for system.memory_budget").Advise("send it again, or in smaller parts")
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, Refuse(http.StatusRequestTimeout, "the body did not arrive within %v", StallTime).Advise("send it again, or in smaller parts")
	case err != nil:
		return nil, Refuse(http.StatusBadRequest, "the body ended early, after %d bytes", received.Len()).Advise("send it again")
	}
	r.body.sum = xxh3.Hash128(received.Bytes()).Bytes()
	r.Conn.Begin()
	return received.Bytes(), nil
}

func (r *Request) reserveBody(limit int64) (ok bool) {
	size := r.ContentLength
	if size < 0 {
		size = limit
	}
	if size <= shortBody {
		return true
	}
	r.ReleaseMemory()
	ctx, cancel := context.WithTimeout(r.Context(), budgetWait)
	defer cancel()
	r.body.charge, ok = r.Conn.Acquire(ctx, size*bodyCopies)
	return ok
}

func (r *Request) tooLarge(limit int64) *Error {
	e := Refuse(http.StatusRequestEntityTooLarge, "the body is longer than %v", config.ByteSize(limit))
	e.CodeName = "payload_too_large"
	fitting := r.Server.Config.BatchMemory()
	if int64(fitting.Bytes) == limit {
		return e.Advise(fitting.Advice())
	}
	return e.Advise("send less at a time; http.max_request_size sets the limit for authenticated requests")
}

// MediaType is the Content-Type of the body in lower case, without parameters; empty if there is none.
func (r *Request) MediaType() string {
	name, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return name
}

// ReadJSON is ReadBody for a body that must be declared as JSON. It strips a byte order mark.
func (r *Request) ReadJSON() ([]byte, error) {
	if kind := r.MediaType(); kind != "application/json" {
		return nil, Refuse(http.StatusUnsupportedMediaType, "the body has the type %q", kind).Advise("send JSON with Content-Type: application/json, as curl --json does")
	}
	text, err := r.ReadBody()
	return bytes.TrimPrefix(text, []byte("\ufeff")), err
}

// Decode reads a JSON body into v. It ignores unknown members.
func (r *Request) Decode(v any) error {
	text, err := r.ReadJSON()
	if err != nil {
		return err
	}
	return JSONError(json.Unmarshal(text, v))
}

// JSONError converts an error of encoding/json to an error response. It returns nil for nil.
func JSONError(err error) error {
	if err == nil {
		return nil
	}
	switch e := err.(type) {
	case *Error, *galgo.Error: // from an UnmarshalJSON
		return err
	case *json.SyntaxError:
		return Invalid("", "the body is not JSON: %v at byte %d", e, e.Offset)
	case *json.UnmarshalTypeError:
		if e.Field == "" {
			return Invalid("", "the body is a JSON %s, want %s", e.Value, wanted(e.Type))
		}
		return Invalid(e.Field, "%s is a JSON %s, want %s", e.Field, e.Value, wanted(e.Type))
	}
	return Invalid("", "the body cannot be read: %v", err)
}

func wanted(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Slice, reflect.Array:
		return "an array"
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	}
	return "a number that fits " + t.Kind().String()
}
