package iggy

import (
	"context"
	"io"
	"math"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/buffer"
)

// conn is a connection of protocol 0.11 or 0.12, with the session that may be bound to it.
type conn struct {
	*baseConn
	sends *sends

	// The first login or bind decides the protocol. These fields do not change afterwards.
	decided bool
	v012    bool
	as012   *conn012 // nil unless v012

	throttleNotices bool // see announceThrottle; decided with the protocol

	// Used only by the reading goroutine, until there are workers.
	stable    bool // the client is of a stable release, see wire.ClientVersion
	attaching *attaching
	failover  *failoverList // nil for most clients
	workers   *workers      // before protocol 0.12, nil until the first command for readers
	routes    routes        // safe for concurrent use
	header    [wire.HeaderSize]byte
	scratch   []byte // reusable buffer for the bodies of non-replicated commands
}

// request is the request being served.
type request struct {
	wire.RequestHeader
	body []byte
	// memory has the body of a produce request, and may be nil. It is released only after write.lend.
	memory *buffer.Buffer
	// whole is false if part of the body was discarded as unneeded.
	whole bool
	// session is the connection's session when the request arrived, or nil.
	session *broker.Session
	// worker is the connection of the broker on which the request may wait.
	worker *broker.Conn
	// charge is the number of bytes reserved from the memory budget.
	charge int64
	// code is the result for metrics. If async is set, the request is a pending write or runs on a worker, and is
	// counted when it completes.
	code  galgo.Code
	async bool
	// replyContext is 0 or wire.ContextSpread.
	replyContext uint64
}

func newConn(l *baseConn) *conn {
	c := &conn{baseConn: l}
	c.sends, c.attaching = newSends(c), &attaching{conn: c}
	l.server.opened(c)
	return c
}

func (c *conn) idle() bool { return c.sends.idle() && (c.workers == nil || c.workers.idle()) }

func (c *conn) sessionEnded(why schema.SessionEnd) {
	c.evict(c.transportID(), wire.EvictionReason(why))
	c.wake()
}

func (c *conn) readFrame(ctx context.Context) error {
	if c.v012 && c.in.Buffered() == 0 && !c.idle() {
		// No response acknowledges the last request soon, and Nagle's algorithm would hold back the client's next one.
		transport.QuickAck(c.socket)
	}
	if err := c.waitForFrame(c.header[:]); err != nil {
		if c.workers != nil && err == io.EOF {
			c.workers.cancelAll() // The client may be gone, and a poll must not commit messages that nobody receives.
		}
		return err
	}
	if err := wire.CheckFrame(c.header[:], c.server.options.FrameMax); err != nil {
		return err
	}
	return c.readRequest(ctx)
}

// drop logs that a request gets no response, and abandons its frame.
func (c *conn) drop(why string) {
	c.ignored(why)
	c.socket.Drop()
}

// readRequest reads the body that follows the header and serves the request.
func (c *conn) readRequest(ctx context.Context) error {
	size := int64(wire.FrameSize(c.header[:])) - wire.HeaderSize
	r, why := c.triage()
	if why != "" {
		err := c.discard(size)
		c.drop(why)
		return err
	}
	c.NoteRequest()
	if size > r.bodyMax() || r.session == nil && !r.isLogin() || !r.Operation.Known() {
		if err := c.discard(size); err != nil {
			return err
		}
		return c.serve(ctx, r)
	}
	if r.Operation == wire.OperationSendMessages && size > int64(c.server.broker.BatchMax())+sendTargetMax {
		return c.refuseLarge(r, size)
	}
	if r.Operation == wire.OperationSendMessages {
		announceThrottle(c, r, policy.Produce)
		if err := c.AwaitSendQuota(ctx, r.session, ""); err != nil {
			return err
		}
	}
	if r.Command == wire.Command(adminapi.Transform.Command) {
		announceThrottle(c, r, policy.Produce)
	}
	if !c.reserve(ctx, r, size) {
		return errStopped
	}
	if r.isShort() {
		return c.readLocal(ctx, r, int(size))
	}
	if err := c.readBody(r, int(size)); err != nil {
		c.Release(r.charge)
		return err
	}
	return c.serve(ctx, r)
}

// sendTargetMax exceeds what precedes the batch in a produce request.
const sendTargetMax = 1 << 10

// refuseLarge discards a produce request as it arrives, because the node may lack the memory to hold it.
func (c *conn) refuseLarge(r *request, size int64) error {
	err := c.discard(size)
	if err != nil {
		return err
	}
	c.Begin()
	c.refuse(r, c.CheckBatchSize(int(size)).Code)
	c.Done()
	c.Served(broker.Served{Kind: r.kind(), Begun: c.Begun(), Code: r.code})
	return nil
}

// isLogin reports whether the request gives the connection a session.
func (r *request) isLogin() bool {
	return r.Operation == wire.OperationRegister || r.Command == wire.CommandBindSession || r.Command == wire.CommandOpenSide
}

// isShort reports whether the body needs no memory from the budget. Few non-replicated commands carry messages or lists.
func (r *request) isShort() bool {
	if r.Operation != wire.OperationNonReplicated {
		return false
	}
	call := r.Command.AdminCall()
	return call == nil || call.Body == adminapi.BodyShort
}

// id identifies a change or a logout to the client table. In protocol 0.12 the number alone does, and only the operation
// must be the same.
func (c *conn) id(r *request) broker.RequestID {
	if c.v012 {
		return broker.RequestID{Number: r.Request, Sum: [16]byte{byte(r.Operation)}}
	}
	return broker.RequestID{Number: r.Request, Sum: r.RequestChecksum}
}

// bodyMax returns the size above which a body cannot be valid, and is discarded instead of buffered. Produce requests
// are limited only by the maximum frame size.
func (r *request) bodyMax() int64 {
	switch {
	case r.session == nil, r.Operation == wire.OperationRegister, r.Operation == wire.OperationLogout:
		return unboundFrameMax
	case r.Operation.IsMetadata():
		return metadataBodyMax
	}
	return math.MaxInt64
}

// triage validates the header. A frame that no real client sends gets no response; for such a frame
// triage returns the reason instead of a request.
func (c *conn) triage() (r *request, why string) {
	if kind := wire.FrameCommandOf(c.header[:]); kind != wire.FrameRequest {
		return nil, "not a request"
	}
	h, err := wire.DecodeRequestHeader(c.header[:])
	switch {
	case err != nil:
		return nil, "header does not decode"
	case !h.Operation.Known() && !c.v012:
		return nil, "unknown operation"
	case h.Client.IsZero():
		return nil, "client id is zero"
	case h.Operation == wire.OperationRegister && (h.Session != 0 || h.Request != 0):
		return nil, "login with a session or a request number"
	case h.Operation.NeedsSession() && (h.Session == 0 || h.Request == 0):
		return nil, "session or request number is missing"
	}
	return &request{RequestHeader: h, session: c.Session(), worker: c.Conn}, ""
}

// reserve waits until the limits of the connection and the memory budget allow another body.
func (c *conn) reserve(ctx context.Context, r *request, size int64) bool {
	o := &c.server.options
	if !c.waitUntil(ctx, func() bool { return c.out.backlog() <= o.ReplyQueueBytes }) {
		return false
	}
	if r.Operation.IsPartition() && !c.waitUntil(ctx, func() bool { return c.sends.fits(size) }) {
		return false
	}
	if c.workers != nil && !r.Operation.IsPartition() && !c.waitUntil(ctx, c.workers.available) {
		return false
	}
	if r.isShort() {
		return true // uses the connection's scratch buffer
	}
	charge, ok := c.Acquire(ctx, size)
	r.charge = charge
	return ok
}

// readLocal reads the body of a non-replicated command into the scratch buffer and serves it. The
// fields of every such command fit into that buffer, and trailing bytes are ignored.
func (c *conn) readLocal(ctx context.Context, r *request, size int) error {
	if c.v012 || r.Command.ForReaders() || r.Command == wire.CommandMeasure { // It outlives the reading of the next one, or lists partitions.
		r.body = make([]byte, min(size, fetchBodyMax))
	} else {
		if c.scratch == nil {
			c.scratch = make([]byte, localBodyMax)
		}
		r.body = c.scratch[:min(size, localBodyMax)]
	}
	r.whole = size == len(r.body)
	if err := c.fill(r.body, size); err != nil {
		return err
	}
	if err := c.discard(int64(size - len(r.body))); err != nil {
		return err
	}
	return c.serve(ctx, r)
}

// readBody reads the body into memory that the node may keep.
func (c *conn) readBody(r *request, size int) error {
	r.whole = true
	if r.Operation == wire.OperationSendMessages {
		r.body, r.memory = buffer.Take(size)
	} else {
		r.body = buffer.Make(size)
	}
	return c.fillCharged(r.body, size, r.charge)
}
