package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
)

// request is a request that is being served.
type request struct {
	ctx      context.Context // ends with the connection
	server   *Server
	link     *connection
	conn     *broker.Conn // of this request alone
	who      *broker.Identity
	session  *broker.Session // a guest, the same for all requests of the connection
	clientID string

	// outcome is what metrics and traces are told. code sets it.
	outcome galgo.Code

	api          *api
	version      int16
	correlation  int32
	bare         bool         // neither request nor answer has a header: see saslHandshake
	body         kmsg.Request // its byte slices point into the frame: see newFrame
	frame        *[]byte      // if it is of a pool
	finish       func() kmsg.Response
	encoded      func(size int) // if set, it is called when the response has been copied into a frame of this size
	cleanups     []func()
	last         error // why the connection ends after this request
	charged      bool  // it holds memory of the server's pools
	asked, fresh bool  // see refresh
}

// afterwards runs f when the answer was written, or never will be.
func (r *request) afterwards(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *request) cleanUp() {
	for _, f := range r.cleanups {
		f()
	}
}

// hangUp closes the connection after the answer, and writes why to the log.
func (r *request) hangUp(why error) { r.last = why }

// refresh has this node catch up with what others have acknowledged, once for a request.
func (r *request) refresh() bool {
	if !r.asked {
		r.asked, r.fresh = true, r.conn.Refresh(r.ctx)
	}
	return r.fresh
}
