package iggy

import (
	"encoding/binary"
	"log/slog"
	"slices"

	"galgo"
	"galgo/internal/broker/spool"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/buffer"
)

// transportID returns the connection id as a client id, which is what Iggy's server puts into reply
// headers.
func (c *conn) transportID() (id galgo.ClientID) {
	binary.LittleEndian.PutUint32(id[:], c.ID)
	return id
}

// push queues a reply. The body is copied; the tail must stay as it is until
// release is called.
func (c *conn) push(h *wire.ReplyHeader, body []byte, tail [][]byte, release func()) {
	head := headOf(h, body, tail)
	c.out.push(head[:], body, tail, release)
}

func headOf(h *wire.ReplyHeader, body []byte, tail [][]byte) (head [wire.HeaderSize]byte) {
	size := wire.HeaderSize + len(body)
	for _, t := range tail {
		size += len(t)
	}
	h.Size = uint32(size)
	h.Put(head[:])
	return head
}

// respond queues the successful reply to a non-replicated command.
func (c *conn) respond(r *request, body []byte) { c.respondLong(r, body, nil, nil, lateCommit{}) }

// respondLong waits for the write if there is a commit, so that the next request finds it.
func (c *conn) respondLong(r *request, body []byte, tail [][]byte, release func(), commit lateCommit) {
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	h.Op, h.Commit, h.Context = r.Session, c.server.broker.CommitOp(), r.replyContext
	head := headOf(&h, body, tail)
	var file *spool.File
	if tail != nil && buffer.IsOversize(int(h.Size)) {
		file = c.SpoolWhole(r.session, append([][]byte{slices.Concat(head[:], body)}, tail...)...)
	}
	switch {
	case file != nil && commit.gate == nil:
		release()
		c.out.pushFile(file, nil)
	case file != nil:
		commit.messages.DropBytes()
		c.out.writeFileGated(file, commit.gate)
		release()
	case commit.gate == nil:
		c.out.push(head[:], body, tail, release)
	default:
		c.out.writeGated(head[:], body, tail, commit.gate)
		release()
	}
}

// refuse fails a request with an error status and no body.
func (c *conn) refuse(r *request, code galgo.Code) {
	r.code = code
	c.deny(&r.RequestHeader, code)
}

// deny is refuse for use from any goroutine. Before login it does not disclose the commit number.
func (c *conn) deny(r *wire.RequestHeader, code galgo.Code) {
	h := wire.ReplyTo(r, code)
	h.Client = c.transportID()
	if c.Session() != nil {
		h.Commit = c.server.broker.CommitOp()
	}
	c.push(&h, nil, nil, nil)
	c.refusedWith(code)
}

// reject fails a request with an error in the result section. The request never reached the replicated log, so the
// reply carries its own operation, provided that this operation has a result section.
func (c *conn) reject(r *request, code galgo.Code) {
	r.code = code
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	if r.Operation.ResultFramed() {
		h.Operation = r.Operation
	}
	if r.session != nil {
		h.Client, h.Commit = r.session.Client, c.server.broker.CommitOp()
	}
	var body [12]byte
	c.push(&h, schema.AppendResultError(body[:0], code), nil, nil)
	c.refusedWith(code)
}

// refusedWith is called after a response with an error code. It sends the client to another node if this one is isolated.
func (c *conn) refusedWith(code galgo.Code) {
	switch {
	case !code.Retriable():
	case c.Session() == nil:
		c.CloseLoginIfIsolated()
	default:
		c.CloseIfIsolated()
	}
}

// refuseSession responds to a request with an eviction.
func (c *conn) refuseSession(r *request, client galgo.ClientID, reason wire.EvictionReason) {
	r.code = reason.Code()
	c.evict(client, reason)
}

// evict notifies the client that it has no session. The connection stays open.
func (c *conn) evict(client galgo.ClientID, reason wire.EvictionReason) {
	c.pushEviction(wire.Eviction(client, reason))
}

func (c *conn) pushEviction(h wire.EvictionHeader) {
	c.Warn("session refused or ended; the client must sign in again", slog.String("reason", h.Reason.String()))
	var frame [wire.HeaderSize]byte
	h.Put(frame[:])
	c.out.push(frame[:], nil, nil, nil)
}
