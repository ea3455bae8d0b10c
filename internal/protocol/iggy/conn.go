package iggy

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// conn is a connection that speaks the dialect of 256-byte headers, and the session that may be bound to it.
type conn struct {
	*line
	sends *sends

	// Of the reader alone.
	stable   bool       // the client is of a stable release, see wire.ClientVersion
	attached attachment // another session that is served too
	header   [wire.HeaderSize]byte
	scratch  []byte // bodies that nobody keeps
}

// request is a frame in the hands of the reader.
type request struct {
	wire.RequestHeader
	body []byte
	// whole is false if some of the body was thrown away, because nobody needs it.
	whole bool
	// session is what the connection was bound to when the request came; nil if
	// it was not.
	session *broker.Session
	// charge is what the request holds of the byte budget.
	charge int64
	// code is how it was answered; a write that the node has is counted when it is done.
	code   galgo.Code
	handed bool
}

func newConn(l *line) *conn {
	c := &conn{line: l}
	c.sends = newSends(c)
	l.server.opened(c)
	return c
}

func (c *conn) idle() bool { return c.sends.idle() }

func (c *conn) sessionEnded(why schema.SessionEnd) {
	c.evict(c.transportID(), wire.EvictionReason(why))
	c.handedOver()
}

func (c *conn) readFrame(ctx context.Context) error {
	if err := c.waitForFrame(c.header[:]); err != nil {
		return err
	}
	if err := wire.CheckFrame(c.header[:], c.server.options.FrameMax); err != nil {
		return err
	}
	return c.readRequest(ctx)
}

// drop tells that a request gets no answer.
func (c *conn) drop(why string) {
	c.ignored(why)
	c.socket.Drop()
}

// readRequest reads the body behind a header and serves the request.
func (c *conn) readRequest(ctx context.Context) error {
	size := int64(wire.FrameSize(c.header[:])) - wire.HeaderSize
	r, why := c.triage()
	if why != "" {
		err := c.discard(size)
		c.drop(why)
		return err
	}
	c.Spoke()
	if size > r.bodyMax() || r.session == nil && r.Operation != wire.OperationRegister {
		if err := c.discard(size); err != nil {
			return err
		}
		return c.serve(ctx, r)
	}
	if !c.room(ctx, r, size) {
		return errStopped
	}
	if r.Operation == wire.OperationNonReplicated {
		return c.readLocal(ctx, r, int(size))
	}
	if err := c.readBody(r, int(size)); err != nil {
		c.Release(r.charge)
		return err
	}
	return c.serve(ctx, r)
}

// bodyMax bounds the body that is read of a request: whatever is known to be longer than
// any of its kind can be is not worth the memory. Sends are bounded by the largest frame.
func (r *request) bodyMax() int64 {
	switch {
	case r.session == nil, r.Operation == wire.OperationRegister, r.Operation == wire.OperationLogout:
		return unboundFrameMax
	case r.Operation.IsMetadata():
		return metadataBodyMax
	}
	return math.MaxInt64
}

// triage looks at the header alone. For a frame that gets no answer, as no client sends it, triage returns
// the reason instead of a request.
func (c *conn) triage() (r *request, why string) {
	if kind := wire.FrameCommandOf(c.header[:]); kind != wire.FrameRequest {
		return nil, "not a request"
	}
	h, err := wire.DecodeRequestHeader(c.header[:])
	switch {
	case err != nil:
		return nil, "header does not decode"
	case !h.Operation.Known():
		return nil, "unknown operation"
	case h.Client.IsZero():
		return nil, "client id is zero"
	case h.Operation == wire.OperationRegister && (h.Session != 0 || h.Request != 0):
		return nil, "register with a session or a number"
	case h.Operation.NeedsSession() && (h.Session == 0 || h.Request == 0):
		return nil, "no session or no number"
	}
	return &request{RequestHeader: h, session: c.Session()}, ""
}

// room waits until the connection and the server may hold another body.
func (c *conn) room(ctx context.Context, r *request, size int64) bool {
	o := &c.server.options
	if !c.waitUntil(ctx, func() bool { return c.out.backlog() <= o.ReplyQueueBytes }) {
		return false
	}
	if r.Operation.IsPartition() && !c.waitUntil(ctx, func() bool { return c.sends.fits(size) }) {
		return false
	}
	if r.Operation == wire.OperationNonReplicated {
		return true // goes to the scratch, which is part of the connection
	}
	charge, ok := c.Acquire(ctx, size)
	r.charge = charge
	return ok
}

// readLocal reads the body of a command that is not replicated into the scratch,
// as nobody keeps it. No such command has fields beyond the scratch, and what is
// behind the last field is ignored.
func (c *conn) readLocal(ctx context.Context, r *request, size int) error {
	if c.scratch == nil {
		c.scratch = make([]byte, localBodyMax)
	}
	r.body = c.scratch[:min(size, localBodyMax)]
	r.whole = size <= localBodyMax
	if err := c.fill(r.body, size); err != nil {
		return err
	}
	if err := c.discard(int64(size - len(r.body))); err != nil {
		return err
	}
	return c.serve(ctx, r)
}

// readBody reads the body into memory of its own, which whoever takes the request
// may keep.
func (c *conn) readBody(r *request, size int) error {
	r.whole = true
	r.body = make([]byte, size)
	return c.fillCharged(r.body, size, r.charge)
}
