package httpapi

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// Feeder writes an unbounded streaming response, one step at a time.
type Feeder interface {
	// Step writes the available data. It runs at the start and after each Wake, never concurrently.
	// An error ends the response. The request is a copy of the route's, whose only header is
	// Authorization.
	Step(*Request) error
	// End is called once, after the last step. why is the error for the client, or nil if it has
	// disconnected.
	End(r *Request, why *Error)
}

// Feed runs a Feeder. Thousands of feeds may be idle, so a feed has a goroutine with a deep stack
// only during a step. Over HTTP/1 it hijacks the connection, for which net/http would keep two
// goroutines and three buffers.
type Feed struct {
	r      *Request
	route  Route
	cancel context.CancelFunc
	why    *Error
	steps  sync.WaitGroup

	mu                   sync.Mutex
	open, running, woken bool
}

// Wake schedules a step. Any goroutine may call it at any time; it does not block.
func (f *Feed) Wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.woken = true
	if f.open && !f.running {
		f.running = true
		f.steps.Go(f.run)
	}
}

func (f *Feed) run() {
	for f.takeWake() {
		if f.r.Server.stopping.Err() != nil {
			f.why = Refuse(http.StatusServiceUnavailable, "the server is stopping").Advise("connect again, here or at another node")
		} else {
			f.why = f.r.asError(f.r.finishSpooled(f.r.run(&f.route)))
		}
		if f.why != nil {
			f.setOpen(false)
			f.cancel()
		}
	}
}

func (f *Feed) takeWake() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.woken = f.woken && f.open, false
	return f.running
}

func (f *Feed) setOpen(open bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open = open
}

// Serve responds with status 200 and the feeder's output. The route must return after it. The feed
// may outlive the route; the server ends it and waits for it at shutdown.
func (f *Feed) Serve(r *Request, contentType string, feeder Feeder) {
	r.ReleaseMemory()
	r.w.Header().Set("Content-Type", contentType)
	r.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx buffers the events
	f.route = Route{Pattern: r.Pattern, Open: true, Serve: feeder.Step}
	if r.Method == http.MethodHead {
		feeder.End(r, nil)
	} else if conn := r.takeConnection(); conn != nil {
		ctx, cancel := context.WithCancel(context.WithValue(context.Background(), tokenCache{}, r.Context().Value(tokenCache{})))
		f.r = r.forFeed(ctx, &bareWriter{Conn: conn})
		f.cancel = func() { cancel(); _ = conn.SetReadDeadline(time.Now()) }
		go f.serveBare(conn, feeder, f.begin(func() { cancel(); conn.Close() }))
	} else {
		ctx, cancel := context.WithCancel(r.Context())
		r.Begin(http.StatusOK, "")
		f.r, f.cancel = r.forFeed(ctx, r.w), cancel
		defer f.begin(cancel)()
		<-ctx.Done()
		f.end(feeder)
	}
}

// begin runs the first step. cut aborts a step that is still running after the shutdown grace
// period.
func (f *Feed) begin(cut func()) (forget func() bool) {
	f.setOpen(true)
	f.Wake()
	return context.AfterFunc(f.r.Server.stopping, func() { f.Wake(); time.AfterFunc(stopGrace, cut) })
}

func (f *Feed) serveBare(conn net.Conn, feeder Feeder, forget func() bool) {
	_, _ = conn.Read(make([]byte, 1)) // the client sends nothing more, so this returns when either side closes
	f.end(feeder)
	forget()
	conn.Close()
	f.r.Server.serving.Release(1)
}

func (f *Feed) end(feeder Feeder) {
	f.setOpen(false)
	f.cancel()
	f.steps.Wait()
	feeder.End(f.r, f.why)
	f.r.release()
}

// takeConnection hijacks the connection and writes the head of a response that ends when the
// connection closes. It returns nil if that is not possible, as in HTTP/2.
func (r *Request) takeConnection() net.Conn {
	if r.ContentLength != 0 || !r.Server.serving.TryAcquire(1) {
		return nil
	}
	head := bytes.NewBufferString("HTTP/1.1 200 OK\r\nConnection: close\r\n")
	_ = r.w.Header().Write(head) // writing to a buffer cannot fail
	head.WriteString("\r\n")
	conn, _, err := http.NewResponseController(r.w).Hijack()
	if err != nil {
		r.Server.serving.Release(1)
		return nil
	}
	r.responding = true
	_ = conn.SetWriteDeadline(time.Now().Add(StallTime))
	if _, err := head.WriteTo(conn); err != nil {
		conn.Close()
	}
	return conn
}

// forFeed returns a copy of the request that keeps as little of net/http's memory alive as
// possible.
func (r *Request) forFeed(ctx context.Context, w http.ResponseWriter) *Request {
	c := *r
	c.Request, c.w = r.WithContext(ctx), w
	c.Header = http.Header{"Authorization": {r.Header.Get("Authorization")}}
	return &c
}

// bareWriter writes a response body to a hijacked connection.
type bareWriter struct {
	net.Conn
	broken bool
}

func (w *bareWriter) Header() http.Header { return http.Header{} }
func (w *bareWriter) WriteHeader(int)     {}
func (w *bareWriter) Flush()              {}

// Write fails after any earlier failed write, which may have been partial.
func (w *bareWriter) Write(b []byte) (int, error) {
	if w.broken {
		return 0, io.ErrClosedPipe
	}
	n, err := w.Conn.Write(b)
	w.broken = err != nil
	return n, err
}
