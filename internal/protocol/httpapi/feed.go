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

// Feeder writes an answer that has no end of its own, a step at a time.
type Feeder interface {
	// Step writes what there is to tell. It runs at the beginning and after each Wake, never twice at a time. An error ends the
	// answer. The request is not the one that the route got: of the headers it has the credentials only.
	Step(*Request) error
	// End is called once, last. why is what the client should be told; nil if it is gone.
	End(r *Request, why *Error)
}

// Feed runs a Feeder. Thousands of feeds may be idle, so one has a goroutine with a deep stack only during a step, and over
// HTTP/1 it takes its connection away from net/http, which would keep two goroutines and three buffers for it.
type Feed struct {
	r      *Request
	route  Route
	cancel context.CancelFunc
	why    *Error
	steps  sync.WaitGroup

	mu                   sync.Mutex
	open, running, woken bool
}

// Wake has a step run soon. Any goroutine may call it at any time; it does not block.
func (f *Feed) Wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.woken = true; f.open && !f.running {
		f.running = true
		f.steps.Go(f.run)
	}
}

func (f *Feed) run() {
	for f.takeWake() {
		if f.r.Server.stopping.Err() != nil {
			f.why = Refuse(http.StatusServiceUnavailable, "the server stops").Advise("connect again, here or at another node")
		} else {
			f.why = f.r.asError(f.r.run(&f.route))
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

// Serve answers r with status 200 and what the feeder writes. The route returns after it. The feed may go on then; the server
// ends it and waits for it when it stops.
func (f *Feed) Serve(r *Request, contentType string, feeder Feeder) {
	r.Unburden()
	r.w.Header().Set("Content-Type", contentType)
	r.w.Header().Set("X-Accel-Buffering", "no") // or nginx holds the events back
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

// begin runs the first step. cut is for a step that outlasts the stop of the server.
func (f *Feed) begin(cut func()) (forget func() bool) {
	f.setOpen(true)
	f.Wake()
	return context.AfterFunc(f.r.Server.stopping, func() { f.Wake(); time.AfterFunc(stopGrace, cut) })
}

func (f *Feed) serveBare(conn net.Conn, feeder Feeder, forget func() bool) {
	_, _ = conn.Read(make([]byte, 1)) // the client has nothing more to say: this returns when either side ends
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

// takeConnection writes the head of an answer that ends with its connection. It returns nil where that cannot be, as in HTTP/2.
func (r *Request) takeConnection() net.Conn {
	if r.ContentLength != 0 || !r.Server.serving.TryAcquire(1) {
		return nil
	}
	head := bytes.NewBufferString("HTTP/1.1 200 OK\r\nConnection: close\r\n")
	_ = r.w.Header().Write(head) // a buffer takes everything
	head.WriteString("\r\n")
	conn, _, err := http.NewResponseController(r.w).Hijack()
	if err != nil {
		r.Server.serving.Release(1)
		return nil
	}
	r.answering = true
	_ = conn.SetWriteDeadline(time.Now().Add(StallTime))
	if _, err := head.WriteTo(conn); err != nil {
		conn.Close()
	}
	return conn
}

// forFeed is a copy that keeps no more of net/http alive than it needs.
func (r *Request) forFeed(ctx context.Context, w http.ResponseWriter) *Request {
	c := *r
	c.Request, c.w = r.WithContext(ctx), w
	c.Header = http.Header{"Authorization": {r.Header.Get("Authorization")}}
	return &c
}

// bareWriter writes the body of an answer to its connection.
type bareWriter struct {
	net.Conn
	broken bool
}

func (w *bareWriter) Header() http.Header { return http.Header{} }
func (w *bareWriter) WriteHeader(int)     {}
func (w *bareWriter) Flush()              {}

// Write writes nothing behind a write that broke off.
func (w *bareWriter) Write(b []byte) (int, error) {
	if w.broken {
		return 0, io.ErrClosedPipe
	}
	n, err := w.Conn.Write(b)
	w.broken = err != nil
	return n, err
}
