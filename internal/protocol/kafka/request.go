package kafka

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/spool"
	"galgo/internal/sys/buffer"
)

// request is a request that is being served.
type request struct {
	ctx      context.Context // ends with the connection
	server   *Server
	link     *connection
	conn     *broker.Conn // private to this request, unless it is connection.sender
	who      authn.Identity
	session  *broker.Session // not replicated; the same for all requests of the connection
	clientID string

	// outcome is the result for metrics and traces. The code method sets it.
	outcome galgo.Code

	api              *api
	version          int16
	correlation      int32
	bare             bool           // neither request nor response has a header: see saslHandshake
	body             kmsg.Request   // its byte slices point into the frame: see newFrame
	frame            *[]byte        // set if the frame is from bufferPools
	largeFrame       *buffer.Buffer // set if it is from buffer.Take
	oversize         int            // the size of a Produce request whose records were discarded: see readOversized
	serve            func(*request) kmsg.Response
	production       *production // nil unless it is a Produce request
	committing       *committing // nil unless it is an OffsetCommit
	exclusive        bool        // see handle
	isFork           bool        // see together
	flight           flight
	encoded          func(frame []byte) (_ net.Buffers, held int) // if set, it returns what is written for the encoded response, and its memory
	spooled          *spool.File                                  // the response, if it is oversize
	cleanups         []func()
	closeReason      error // if set, the connection closes after this request for this reason
	reserved         frameReservation
	refreshed, fresh bool // see refresh

	quotas requestQuotas
}

// afterwards runs f when the response has been written or abandoned.
func (r *request) afterwards(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *request) cleanUp() {
	r.reserved.release(r.link)
	for _, f := range r.cleanups {
		f()
	}
}

// hangUp closes the connection after the response, and logs the reason.
func (r *request) hangUp(why error) { r.closeReason = why }

// refresh makes this node catch up with the metadata changes that any node has acknowledged. It
// does so once per request.
func (r *request) refresh() bool {
	if !r.refreshed {
		if r.production != nil {
			r.production.flush()
		}
		r.refreshed, r.fresh = true, r.conn.Refresh(r.ctx)
	}
	return r.fresh
}
