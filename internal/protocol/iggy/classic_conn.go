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
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/buffer"
)

// classicConn is a connection in the classic dialect, which predates protocol 0.11. Its client
// matches responses to requests only by order. So the connection serves one request at a time and
// sends no unsolicited frames.
//
// A classic client has neither sessions nor request numbers, so it cannot safely retry a write with an unknown outcome.
// The connection retries on the client's behalf: a login opens a session under a random client id, each request gets a
// number, and a request that is not accepted or not committed is retried here under the same number.
type classicConn struct {
	*baseConn
	ended atomic.Bool // the node has ended the session, and the client does not know yet

	// Used only by the reading goroutine.
	detector   classic.Detector
	host       netip.Addr           // the client's IP address; zero if it has none
	others     hostGeneration       // the generation of other clients on that host
	resolved   bool                 // this client's generation has been recorded for its host
	number     uint64               // of the last request
	lastPolled map[groups.ID]uint32 // the partition polled last, for each consumer group
	rejoin     []groups.ID          // groups that the next session will join
	header     [classic.RequestHeaderSize]byte
	body       []byte // buffer for the next request
	response   []byte // buffer for the next response
}

// classicRequest is the request being served.
type classicRequest struct {
	classic.RequestHeader
	command    classicCommand
	generation classic.Generation
	body       []byte
	number     uint64
	session    *broker.Session // nil before login
	charge     int64           // bytes reserved from the memory budget

	// State of the handler, which survives retries.
	outcomeUnknown bool                 // an earlier try may have taken effect
	target         *broker.PartitionRef // the partition chosen by the first try of a send
	firstID        galgo.MessageID
	response       []byte          // including the header; nil for an empty body
	release        func()          // frees the data from which the response was built; may be nil
	messages       *fetch.Messages // that data, if it is from a poll
	gate           transport.Gate  // of the response; may be nil
}

// Errors that close a classic connection.
var (
	errClassicTooLong = errors.New("iggy: request is too long")
	errSessionEnded   = errors.New("iggy: session has ended")
)

func newClassicConn(l *baseConn) *classicConn {
	l.DisableIdleTimeout()
	l.LogOutOnDisconnect()
	c := &classicConn{baseConn: l, lastPolled: map[groups.ID]uint32{}}
	if from, err := netip.ParseAddrPort(l.Address); err == nil {
		c.host = from.Addr()
	}
	c.detector.Transport = framed.TransportOf(l.socket)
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
	c.NoteRequest()
	c.number++
	r := &classicRequest{RequestHeader: h, command: classicCommandOf(h.Command), number: c.number, session: c.Session()}
	if r.command.kind == broker.KindSend {
		if err := c.AwaitSendQuota(ctx, r.session, ""); err != nil {
			return err
		}
	}
	kept, weight := r.kept()
	if weight > 0 {
		var ok bool
		r.charge, ok = c.Acquire(ctx, weight)
		if !ok {
			return errStopped
		}
		defer func() { c.Release(r.charge) }()
	}
	if err := c.readBody(r, kept); err != nil {
		return err
	}
	return c.serve(ctx, r)
}

// kept returns how many bytes of the body to keep, and how many to reserve from the memory budget. A produce request
// counts twice, because its messages are copied into a batch. A read reserves nothing here: it later waits for memory
// for its response, and waiting while holding memory could deadlock.
func (r *classicRequest) kept() (bytes int, weight int64) {
	switch {
	case r.command.serve == nil, r.session == nil && !r.command.anonymous:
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

// readBody reads the first kept bytes of the body into the connection's reusable buffer, and
// discards the rest.
func (c *classicConn) readBody(r *classicRequest, kept int) error {
	if cap(c.body) < kept {
		c.body = make([]byte, kept)
	}
	r.body = c.body[:kept]
	if cap(c.body) > bufferKeepMax {
		c.body = nil
	}
	if err := c.fillCharged(r.body, r.BodySize, r.charge); err != nil {
		return err
	}
	return c.discard(int64(r.BodySize - kept))
}

// refuseLong responds to an oversized request and returns the error that closes the connection. A
// client that did not get the response would reconnect and send the same request again.
func (c *classicConn) refuseLong(err error) error {
	length := binary.LittleEndian.Uint32(c.header[:])
	if length < 4 {
		return err // too short to be a request
	}
	c.Begin()
	c.write(classic.AppendError(nil, classic.StatusOf(galgo.CodeInvalidCommand)))
	c.Done()
	c.count(classicCommandOf(wire.Command(binary.LittleEndian.Uint32(c.header[4:]))).kind, galgo.CodeInvalidCommand)
	c.drain(int64(length) - 4)
	return errClassicTooLong
}

// lingerPause is how long drain waits for more bytes from the peer.
const lingerPause = time.Second

// drain discards what the peer is still sending. Closing the socket with unread data would reset
// the connection, and the peer would lose the response.
func (c *classicConn) drain(size int64) {
	for size > 0 && c.socket.SetReadDeadline(time.Now().Add(lingerPause)) == nil {
		n, err := io.CopyN(io.Discard, c.in, min(size, slowestRate))
		if err != nil {
			return
		}
		size -= n
	}
}

// serve responds to a request. It returns an error only when the connection must close.
func (c *classicConn) serve(ctx context.Context, r *classicRequest) error {
	if r.session != nil {
		r.session = c.Session() // it may have ended while the body was being read
	}
	c.Begin()
	code := c.dispatch(ctx, r)
	c.Done()
	c.count(r.command.kind, code)
	switch {
	case code != galgo.CodeOK:
		r.response = classic.AppendError(c.response[:0], classic.StatusOf(code))
	case r.response == nil:
		r.response = classic.AppendReply(c.response[:0], r.generation, nil)
	}
	c.writeResponse(r)
	c.response = r.response
	if cap(c.response) > bufferKeepMax {
		c.response = nil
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

func (c *classicConn) writeResponse(r *classicRequest) {
	if buffer.IsOversize(len(r.response)) && c.writeSpooled(r) {
		return
	}
	copied := int64(0)
	if r.release != nil {
		copied = int64(len(r.response)) // the source data stays in memory until the client has read the response
	}
	c.out.transfer.Add(copied)
	if r.gate != nil {
		c.out.writeGated(r.response[:classic.ReplyHeaderSize], nil, [][]byte{r.response[classic.ReplyHeaderSize:]}, r.gate)
	} else {
		c.write(r.response)
	}
	c.out.transfer.Add(-copied)
}

// writeSpooled writes the response from a file, and frees its memory first. It reports false if it gets no file.
func (c *classicConn) writeSpooled(r *classicRequest) bool {
	file := c.SpoolWhole(r.session, r.response)
	if file == nil {
		return false
	}
	if r.messages == nil {
		r.drop()
	} else {
		r.response = nil
		r.messages.DropBytes()
	}
	c.out.writeFileGated(file, r.gate)
	return true
}

// write sends a response. No other goroutine writes to a classic connection, so the response is
// written when write returns.
func (c *classicConn) write(response []byte) {
	c.out.push(response[:classic.ReplyHeaderSize], nil, [][]byte{response[classic.ReplyHeaderSize:]}, nil)
	c.out.flush()
}

// reply encodes the response to a successful request.
func (c *classicConn) reply(r *classicRequest, body classic.Reply) galgo.Code {
	r.response = classic.AppendReply(c.response[:0], r.generation, body)
	if len(r.response) > c.responseMax {
		return codeReplyTooLong
	}
	return galgo.CodeOK
}

// drop discards the response and frees its source data.
func (r *classicRequest) drop() {
	if r.release != nil {
		r.release()
	}
	r.response, r.release, r.messages, r.gate = nil, nil, nil, nil
}

// dispatch runs the request's handler, and retries it for a few seconds while the code is
// retriable.
func (c *classicConn) dispatch(ctx context.Context, r *classicRequest) galgo.Code {
	if err := c.observe(r); err != nil {
		return c.refuseRelease(r, err)
	}
	switch {
	case c.ended.Swap(false) && r.command.kind != broker.KindLogin:
		return galgo.CodeStaleClient
	case r.session == nil && !r.command.anonymous:
		return galgo.CodeUnauthenticated
	case r.command.serve == nil, len(r.body) == 0 && r.BodySize > 0:
		return galgo.CodeInvalidCommand
	case r.session != nil && !r.session.Revalidate():
		// The user was deleted, made inactive or given another password, which ended its sessions.
		return galgo.CodeUnauthenticated
	}
	code := c.Retry(ctx, func() galgo.Code {
		r.drop()
		code := r.command.serve(c, ctx, r)
		r.outcomeUnknown = r.outcomeUnknown || code == galgo.CodeTransientNotCommitted
		return code
	})
	if r.outcomeUnknown && code == galgo.CodeStaleClient {
		c.ended.Store(true)
		return galgo.CodeTransientNotCommitted // after CodeStaleClient the client would retry, and could cause a duplicate
	}
	return code
}

// refuseRelease rejects and logs a client that is too old.
func (c *classicConn) refuseRelease(r *classicRequest, err error) galgo.Code {
	m, _ := classic.DecodeLoginRequest(r.generation, r.body) // the detector has already decoded it
	c.refusedRelease("of-an-early-release", m.Version)
	code, _ := galgo.CodeOf(err)
	return code
}
