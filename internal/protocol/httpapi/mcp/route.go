package mcp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"galgo/internal/protocol/httpapi"
)

// A request to /mcp must hold none of the memory budget while its call to /v1 waits for memory.
// These limits bound its memory instead.
const (
	requestsMax = 8
	requestMax  = 256 << 10 // bytes
	slotWait    = 10 * time.Second
)

// endpoint serves /mcp without sessions, so that any node can serve any request.
type endpoint struct {
	handlers map[string]func() http.Handler // by query string; created on first use
	limit    *httpapi.ConcurrencyLimit
}

// caller is the key of the *httpapi.Request in the context of a tool.
type caller struct{}

// Routes returns the route of /mcp. The server must also have the routes of /v1, under which
// metrics count the tool calls.
func Routes(version string) []httpapi.Route {
	reading := sync.OnceValue(func() http.Handler { return newHandler(version, false) })
	sending := sync.OnceValue(func() http.Handler { return newHandler(version, true) })
	e := endpoint{map[string]func() http.Handler{"": reading, "allow_send=false": reading, "allow_send=true": sending}, &httpapi.ConcurrencyLimit{Limit: "mcp_requests", Max: requestsMax}}
	return []httpapi.Route{{Pattern: "POST /mcp", NamedOrigins: true, Uncounted: true, Serve: e.serve}}
}

func newHandler(version string, send bool) http.Handler {
	s := newServer(version, send, callLocal)
	s.AddReceivingMiddleware(recovering)
	// The SDK's check of Host would refuse every proxy on this machine. A page that rebinds a name is refused by its Origin.
	return sdk.NewStreamableHTTPHandler(func(*http.Request) *sdk.Server { return s },
		&sdk.StreamableHTTPOptions{Stateless: true, JSONResponse: true, DisableLocalhostProtection: true})
}

func (e endpoint) serve(r *httpapi.Request) error {
	handler, ok := e.handlers[r.URL.RawQuery]
	if !ok {
		return httpapi.Invalid("", "the query is %q, want none or allow_send=true", r.URL.RawQuery)
	}
	waiting, cancel := context.WithTimeout(r.Context(), slotWait)
	defer cancel()
	if !e.limit.Acquire(waiting, r) {
		return httpapi.Refuse(http.StatusServiceUnavailable, "this node serves %d other requests to /mcp", requestsMax).Advise("try again")
	}
	defer e.limit.Release()
	end := e.limit.AwaitClient(r)
	message, err := readMessage(r)
	end()
	if err != nil {
		return err
	}
	response := respond(message, r.Header.Get("MCP-Protocol-Version"), func(message []byte) *recorder {
		request, response := r.WithContext(context.WithValue(r.Context(), caller{}, r)), newRecorder()
		request.Body = io.NopCloser(bytes.NewReader(message))
		handler().ServeHTTP(response, request)
		return response
	})
	maps.Copy(r.Writer().Header(), response.header)
	defer e.limit.AwaitClient(r)()
	return r.Bytes(cmp.Or(response.status, http.StatusOK), "", response.body)
}

func readMessage(r *httpapi.Request) ([]byte, error) {
	defer r.ReleaseMemory()
	message, err := r.ReadJSON()
	switch {
	case err != nil:
		return nil, err
	case len(message) > requestMax:
		return nil, httpapi.Refuse(http.StatusRequestEntityTooLarge, "the body is longer than %d KiB", requestMax>>10).Advise("send less at a time, or use /v1")
	}
	return message, nil
}

// callLocal makes a call to this server's /v1 with the client's credentials.
func callLocal(ctx context.Context, c call) (object, error) {
	outer := ctx.Value(caller{}).(*httpapi.Request)
	// The SDK's context does not end when the client leaves or the server stops.
	request, err := c.request(outer.Context(), "", outer.Header.Get("Authorization"))
	if err != nil {
		return nil, err
	}
	request.Host, request.RemoteAddr = "localhost", outer.RemoteAddr // the outer request has passed the check of its Host
	if outer.Conn.Certificate != "" {
		request.TLS = outer.TLS
	}
	response := newRecorder()
	outer.Server.ServeHTTP(response, request)
	return decodeResponse(response.status, response.body)
}

// recovering keeps a panic from ending the node: the SDK runs methods on goroutines of its own.
func recovering(next sdk.MethodHandler) sdk.MethodHandler {
	return func(ctx context.Context, method string, request sdk.Request) (_ sdk.Result, err error) {
		defer func() {
			if p := recover(); p != nil {
				err = errors.New("internal server error; see the server's log")
				ctx.Value(caller{}).(*httpapi.Request).Server.Log.Error("a method of /mcp panicked, which is a bug; the request fails, and the node keeps serving", "method", method, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			}
		}()
		return next(ctx, method, request)
	}
}

// recorder buffers a response, up to one byte more than responseMax.
type recorder struct {
	header http.Header
	status int
	body   []byte
}

func newRecorder() *recorder { return &recorder{header: http.Header{}} }

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }
func (w *recorder) Flush()                 {}

func (w *recorder) Write(b []byte) (int, error) {
	w.body = append(w.body, b[:min(len(b), responseMax+1-len(w.body))]...)
	return len(b), nil
}
