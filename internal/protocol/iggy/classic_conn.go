package iggy

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/netip"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// classicConn is a connection that speaks the dialect before protocol 0.11. Its client knows answers by nothing but
// their order: one request is read, served and answered after the other, and nothing is sent unasked.
//
// Such a client knows neither sessions nor request numbers, and cannot send again what may have been done. So the
// connection has both: a login opens a session under a client id of its own, each request gets a number, and what the
// node has not accepted or not decided is repeated here, under the same number.
type classicConn struct {
	*line
	ended atomic.Bool // the node has ended the session, and the client was not told yet

	// Of the reader alone.
	detector classic.Detector
	host     netip.Addr                   // of the client; the zero address if it has none
	others   kin                          // what other clients of the host are
	resolved bool                         // others of the host are taken for what this one is
	number   uint64                       // of the last request
	turns    map[broker.Membership]uint32 // the partition of each group that was polled last
	rejoin   []broker.Membership          // groups that the next session is to join
	header   [classic.RequestHeaderSize]byte
	body     []byte // memory for the next request
	answer   []byte // and its answer
}

// classicRequest is a request in the hands of the reader.
type classicRequest struct {
	classic.RequestHeader
	command    classicCommand
	generation classic.Generation
	body       []byte
	number     uint64
	session    *broker.Session // nil: nobody is signed in
	charge     int64           // what the request holds of the byte budget

	// What follows is for functions that serve a request, which may run several times.
	open    bool          // an earlier run may have done it
	place   *broker.Place // of the first run of a send
	firstID galgo.MessageID
	answer  []byte // whole; none: the answer has no body
	release func() // lets go of what the answer is made of; nil if that is nothing
}

// What ends a connection of this dialect.
var (
	errClassicTooLong = errors.New("iggy: request is too long")
	errSessionEnded   = errors.New("iggy: session has ended")
)

func newClassicConn(l *line) *classicConn {
	l.MayBeQuiet()
	l.NeverReturns()
	c := &classicConn{line: l, turns: map[broker.Membership]uint32{}}
	if from, err := netip.ParseAddrPort(l.Address); err == nil {
		c.host = from.Addr()
	}
	c.detector.Transport = l.socket.Transport()
	return c
}

func (c *classicConn) idle() bool { return true }

func (c *classicConn) sessionEnded(schema.SessionEnd) { c.ended.Store(true) }

func (c *classicConn) readFrame(ctx context.Context) error {
	if err := c.waitForFrame(c.header[:]); err != nil {
		return err
	}
	h, err := classic.DecodeRequestHeader(c.header, c.server.options.FrameMax-4)
	if err != nil {
		return c.refuseLong(err)
	}
	c.Spoke()
	c.number++
	r := &classicRequest{RequestHeader: h, command: classicCommandOf(h.Command), number: c.number, session: c.Session()}
	kept, weight := r.kept()
	if weight > 0 {
		var ok bool
		if r.charge, ok = c.Acquire(ctx, weight); !ok {
			return errStopped
		}
		defer func() { c.Release(r.charge) }()
	}
	if err := c.readBody(r, kept); err != nil {
		return err
	}
	return c.serve(ctx, r)
}

// kept is how much of the body is worth the memory, and what it takes of the byte budget. Messages are copied into a
// batch, so they count twice. What only reads counts nothing: its answer does, and nobody may wait for that while he
// holds something else.
func (r *classicRequest) kept() (bytes int, weight int64) {
	switch {
	case r.command.serve == nil, r.session == nil && !r.command.guest:
		return 0, 0
	case r.command.kind == broker.KindSend:
		return r.BodySize, 2 * int64(r.BodySize)
	case r.command.kind != broker.KindChange:
		return min(r.BodySize, unboundFrameMax), 0
	case r.BodySize > metadataBodyMax:
		return 0, 0
	}
	return r.BodySize, int64(r.BodySize)
}

// readBody reads the first bytes of the body into the memory of the connection, since nobody keeps them, and throws the
// rest away.
func (c *classicConn) readBody(r *classicRequest, kept int) error {
	if cap(c.body) < kept {
		c.body = make([]byte, kept)
	}
	r.body = c.body[:kept]
	if cap(c.body) > arenaKept {
		c.body = nil
	}
	if err := c.fillCharged(r.body, r.BodySize, r.charge); err != nil {
		return err
	}
	return c.discard(int64(r.BodySize - kept))
}

// refuseLong answers a request that is longer than any may be, and has the connection end. Clients that do not get to
// read the answer would connect again and send the same.
func (c *classicConn) refuseLong(err error) error {
	length := binary.LittleEndian.Uint32(c.header[:])
	if length < 4 {
		return err // this is no request
	}
	c.Begin()
	c.write(classic.AppendError(nil, classic.StatusOf(galgo.CodeInvalidCommand)))
	c.Done()
	c.count(classicCommandOf(wire.Command(binary.LittleEndian.Uint32(c.header[4:]))).kind, galgo.CodeInvalidCommand)
	c.hearOut(int64(length) - 4)
	return errClassicTooLong
}

// lingerPause is how long a peer that is no longer listened to may pause.
const lingerPause = time.Second

// hearOut reads past what the peer is still writing. A socket that is closed before that drops the answer too.
func (c *classicConn) hearOut(size int64) {
	for size > 0 && c.socket.SetReadDeadline(time.Now().Add(lingerPause)) == nil {
		n, err := io.CopyN(io.Discard, c.in, min(size, slowestRate))
		if err != nil {
			return
		}
		size -= n
	}
}

// serve answers a request. It returns an error only when the connection has to end.
func (c *classicConn) serve(ctx context.Context, r *classicRequest) error {
	if r.session != nil {
		r.session = c.Session() // it may have ended while the body came
	}
	c.Begin()
	code := c.dispatch(ctx, r)
	c.Done()
	c.count(r.command.kind, code)
	switch {
	case code != galgo.CodeOK:
		r.answer = classic.AppendError(c.answer[:0], classic.StatusOf(code))
	case r.answer == nil:
		r.answer = classic.AppendReply(c.answer[:0], r.generation, nil)
	}
	copied := int64(0)
	if r.release != nil {
		copied = int64(len(r.answer)) // What the answer was made of is held until the client has read it.
	}
	c.out.transfer.Add(copied)
	c.write(r.answer)
	c.out.transfer.Add(-copied)
	if c.answer = r.answer; cap(c.answer) > arenaKept {
		c.answer = nil
	}
	r.drop()
	switch {
	case ctx.Err() != nil:
		return errStopped
	case code == galgo.CodeStaleClient:
		return errSessionEnded
	}
	return nil
}

func (c *classicConn) count(kind broker.Kind, code galgo.Code) {
	c.Served(broker.Served{Kind: kind, Begun: c.Begun(), Code: code})
}

// write writes an answer. Nobody else writes to the connection, so it has left when write returns.
func (c *classicConn) write(answer []byte) {
	c.out.push(answer[:classic.ReplyHeaderSize], nil, [][]byte{answer[classic.ReplyHeaderSize:]}, nil)
	c.out.flush()
}

// reply makes the answer to a request that succeeded.
func (c *classicConn) reply(r *classicRequest, body classic.Reply) galgo.Code {
	r.answer = classic.AppendReply(c.answer[:0], r.generation, body)
	if len(r.answer) > c.answerMax {
		return codeReplyTooLong
	}
	return galgo.CodeOK
}

// drop lets go of what an answer was made of.
func (r *classicRequest) drop() {
	if r.release != nil {
		r.release()
	}
	r.answer, r.release = nil, nil
}

// dispatch serves a request until it is decided, for some seconds at most.
func (c *classicConn) dispatch(ctx context.Context, r *classicRequest) galgo.Code {
	if err := c.observe(r); err != nil {
		return c.refuseRelease(r, err)
	}
	switch {
	case c.ended.Swap(false) && r.command.kind != broker.KindLogin:
		return galgo.CodeStaleClient
	case r.session == nil && !r.command.guest:
		return galgo.CodeUnauthenticated
	case r.command.serve == nil, len(r.body) == 0 && r.BodySize > 0:
		return galgo.CodeInvalidCommand
	case r.session != nil && !c.Holds(r.session):
		// The user was deleted, made inactive or given another password, which ended its sessions.
		return galgo.CodeUnauthenticated
	}
	code := c.Insist(ctx, func() galgo.Code {
		r.drop()
		code := r.command.serve(c, ctx, r)
		r.open = r.open || code == galgo.CodeTransientNotCommitted
		return code
	})
	if r.open && code == galgo.CodeStaleClient {
		c.ended.Store(true)
		return galgo.CodeTransientNotCommitted // else the client would send it again
	}
	return code
}

// refuseRelease refuses a client that is too old, and names it in the log.
func (c *classicConn) refuseRelease(r *classicRequest, err error) galgo.Code {
	m, _ := classic.DecodeLoginRequest(r.generation, r.body) // it was decoded before
	c.refusedRelease("of-an-early-release", m.Version)
	code, _ := galgo.CodeOf(err)
	return code
}
