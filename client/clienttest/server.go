// Package clienttest is a scripted server for testing clients. A test sets the response to each
// command, and can drop responses, close connections and end sessions. The server stores nothing.
// For tests against a real server, use package galgotest.
package clienttest

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Version is the version that the server reports at login.
const Version = "0.9.0-test"

// Request is a frame that the server received.
type Request struct {
	wire.RequestHeader
	Body []byte
	// Link is the number of the connection, from 1.
	Link int
}

// Answer is the server's reaction to a request. The zero value is an empty success.
type Answer struct {
	payload []byte
	code    galgo.Code
	result  bool
	op      uint64
	reason  wire.EvictionReason
	silent  bool
	hangUp  bool
	late    <-chan struct{}
}

// OK responds with a payload. The server adds the result section if the operation has one.
func OK(payload []byte) Answer { return Answer{payload: payload} }

// Deny responds with an error code in the status field of the response header.
func Deny(code galgo.Code) Answer { return Answer{code: code} }

// Reject responds with an error code in the result section of the response body.
func Reject(code galgo.Code) Answer { return Answer{code: code, result: true} }

// Evict ends the session.
func Evict(reason wire.EvictionReason) Answer { return Answer{reason: reason} }

// Silence sends no response.
func Silence() Answer { return Answer{silent: true} }

// HangUp closes the connection instead of responding.
func HangUp() Answer { return Answer{hangUp: true} }

// Edit calls f to modify the response payload in place.
func (a Answer) Edit(f func(payload []byte)) Answer { f(a.payload); return a }

// At sets the op number at which the request was applied.
func (a Answer) At(op uint64) Answer { a.op = op; return a }

// After delays the response until ready is closed. Later requests are served in the meantime.
func (a Answer) After(ready <-chan struct{}) Answer { a.late = ready; return a }

// Handler returns the server's reaction to a request. It is called for one request at a time, and
// must not call methods of the Server.
type Handler func(r *Request) Answer

// Server is the scripted server. Make it with [New], connect with [Server.Dial] or to the
// address of [Server.Listen], and close it with [Server.Close].
type Server struct {
	mu       sync.Mutex
	handlers map[wire.Command]Handler
	requests []Request
	conns    map[net.Conn]bool
	listen   []io.Closer
	links    int
	session  uint64
	// incarnations has the number that the server gives each client, which stays the same
	// until Forget.
	incarnations map[galgo.ClientID]uint64
	refuse       error
	closed       bool
	wg           sync.WaitGroup
}

// New returns a server that accepts every login and responds to pings. It refuses any other command
// with CodeFeatureUnavailable until Handle or Script sets a response for it.
func New() *Server {
	return &Server{
		handlers:     make(map[wire.Command]Handler),
		conns:        make(map[net.Conn]bool),
		incarnations: make(map[galgo.ClientID]uint64),
	}
}

// Handle sets the handler of a command. The handler of CommandLoginRegister gets all logins, and
// usually returns OK(nil).
func (s *Server) Handle(c wire.Command, h Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handlers[c] = h
}

// Script sets the reactions to the first requests of a command, in order. Later requests get the
// last one.
func (s *Server) Script(c wire.Command, answers ...Answer) {
	n := -1
	s.Handle(c, func(*Request) Answer {
		n = min(n+1, len(answers)-1)
		return answers[n]
	})
}

// Refuse makes Dial fail with err from now on; nil lets Dial succeed again.
func (s *Server) Refuse(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuse = err
}

// Forget evicts all clients, as a server with a full client table does: after their next login it
// does not deduplicate their earlier requests.
func (s *Server) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.incarnations)
}

// HangUp closes all connections.
func (s *Server) HangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.Close()
	}
}

// Push sends an unsolicited frame on all connections.
func (s *Server) Push(frame []byte) {
	s.mu.Lock()
	var conns []net.Conn
	for c := range s.conns {
		conns = append(conns, c)
	}
	s.mu.Unlock()
	for _, c := range conns {
		c.Write(frame)
	}
}

// Requests returns the requests of a command so far, oldest first.
func (s *Server) Requests(c wire.Command) []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.requests), func(r Request) bool { return r.EffectiveCommand() != c })
}

// Links returns the number of connections accepted so far.
func (s *Server) Links() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.links
}

// Dial connects to the server through a pipe. It ignores the address.
func (s *Server) Dial(context.Context, string) (net.Conn, error) {
	s.mu.Lock()
	err := s.refuse
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	theirs, ours := net.Pipe()
	s.serve(ours)
	return theirs, nil
}

// Listen serves TCP connections to a free port of the loopback device until Close,
// and returns its address.
func (s *Server) Listen() (addr string, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	s.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.serve(c)
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listen = append(s.listen, l)
	return l.Addr().String(), nil
}

// Close ends all connections and waits for everything the server started.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	for _, l := range s.listen {
		l.Close()
	}
	s.mu.Unlock()
	s.HangUp()
	s.wg.Wait()
}

func (s *Server) serve(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		c.Close()
		return
	}
	s.links++
	s.conns[c] = true
	l := &serverLink{server: s, conn: c, number: s.links}
	s.wg.Go(l.run)
}

// serverLink is one connection. Its response queue is unbounded: a pipe has no buffer, so a server
// that waited for the client to read a response could not read the next request.
type serverLink struct {
	server *Server
	conn   net.Conn
	number int

	mu    sync.Mutex
	queue [][]byte
	wake  chan struct{}
}

func (l *serverLink) run() {
	defer l.conn.Close()
	l.wake = make(chan struct{}, 1)
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { l.write(done) })
	l.read(&wg, done)
	close(done)
	l.conn.Close()
	wg.Wait()
	l.server.mu.Lock()
	delete(l.server.conns, l.conn)
	l.server.mu.Unlock()
}

func (l *serverLink) read(wg *sync.WaitGroup, done <-chan struct{}) {
	header := make([]byte, wire.HeaderSize)
	for {
		frame, err := wire.ReadFrame(l.conn, header, wire.FrameLimits{})
		if err != nil {
			return
		}
		h, err := wire.DecodeRequestHeader(frame)
		if err != nil {
			return
		}
		r := &Request{RequestHeader: h, Body: frame[wire.HeaderSize:], Link: l.number}
		a := l.server.decide(r)
		switch {
		case a.hangUp:
			return
		case a.silent:
		case a.late != nil:
			wg.Go(func() {
				select {
				case <-a.late:
					l.send(l.server.frame(r, a))
				case <-done:
				}
			})
		default:
			l.send(l.server.frame(r, a))
		}
	}
}

func (l *serverLink) send(frame []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queue = append(l.queue, frame)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *serverLink) write(done <-chan struct{}) {
	for {
		select {
		case <-l.wake:
		case <-done:
			return
		}
		l.mu.Lock()
		frames := l.queue
		l.queue = nil
		l.mu.Unlock()
		for _, f := range frames {
			if _, err := l.conn.Write(f); err != nil {
				return
			}
		}
	}
}

func (s *Server) decide(r *Request) Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, *r)
	c := r.EffectiveCommand()
	if h := s.handlers[c]; h != nil {
		return h(r)
	}
	switch c {
	case wire.CommandPing, wire.CommandLoginRegister, wire.CommandLogout:
		return OK(nil)
	}
	return Deny(galgo.CodeFeatureUnavailable)
}

// frame encodes the response to a request.
func (s *Server) frame(r *Request, a Answer) []byte {
	if a.reason != 0 {
		e := wire.Eviction(r.Client, a.reason)
		return e.Append(nil)
	}
	if a.code != galgo.CodeOK && !a.result {
		h := wire.ReplyTo(&r.RequestHeader, a.code)
		return h.AppendFrame(nil, nil)
	}
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	h.Op = a.op
	if a.code != galgo.CodeOK {
		return h.AppendFrame(nil, schema.AppendResultError(nil, a.code))
	}
	if r.Operation == wire.OperationRegister {
		return s.signIn(r, h)
	}
	var body []byte
	if h.Operation.ResultFramed() {
		body = schema.AppendResultOK(nil)
	}
	return h.AppendFrame(nil, append(body, a.payload...))
}

// offContext is the offset in a reply header of the client's incarnation.
const offContext = 144

func (s *Server) signIn(r *Request, h wire.ReplyHeader) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.session++
	if s.incarnations != nil && s.incarnations[r.Client] == 0 {
		s.incarnations[r.Client] = s.session
	}
	body := wire.RegisterReply{Session: s.session, Protocol: wire.VersionCurrent, ServerVersion: Version}.
		Append(schema.AppendResultOK(nil))
	frame := h.AppendFrame(nil, body)
	for i := range 8 {
		frame[offContext+i] = byte(s.incarnations[r.Client] >> (8 * i))
	}
	return frame
}

// TellNothing makes the server respond to logins like Apache Iggy's server, which does not report
// whether it still knows the client's earlier requests.
func (s *Server) TellNothing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.incarnations = nil
}
