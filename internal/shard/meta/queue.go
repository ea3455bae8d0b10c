package meta

import (
	"galgo"
	"galgo/internal/metadata"
)

// Limits of the request queue. Each client has at most one request in it, so it can hold thousands
// of clients. A refused client retries after a pause, which costs more than keeping it in the
// queue.
const (
	queueRequestsMax = 4096
	queueBytesMax    = 16 << 20 // of request bodies
)

type queuedRequest struct {
	req  metadata.Request
	done func(metadata.Response)
}

// requestQueue holds the requests that wait for a slot in the pipeline.
type requestQueue struct {
	calls []queuedRequest
	bytes int // of their bodies
	// busy holds the clients that have a request in the queue or the pipeline. Each client may have only one, so that its
	// requests commit in the order of their numbers.
	busy map[galgo.ClientID]struct{}
}

// full reports whether a request with a body of size bytes does not fit. Any request fits into an empty queue.
func (q *requestQueue) full(size int) bool {
	return len(q.calls) >= queueRequestsMax || len(q.calls) > 0 && q.bytes+size > queueBytesMax
}

// isBusy reports whether a client has a request in flight. Requests without a client id are not limited.
func (q *requestQueue) isBusy(client galgo.ClientID) bool {
	_, busy := q.busy[client]
	return busy && !client.IsZero()
}

func (q *requestQueue) push(call queuedRequest) {
	if q.busy == nil {
		q.busy = make(map[galgo.ClientID]struct{})
	}
	q.busy[call.req.Client] = struct{}{}
	q.calls = append(q.calls, call)
	q.bytes += call.req.Size()
}

// pop removes the oldest request. Its client stays busy until finish.
func (q *requestQueue) pop() queuedRequest {
	call := q.calls[0]
	q.calls[0] = queuedRequest{}
	q.calls = q.calls[1:]
	q.bytes -= call.req.Size()
	return call
}

// finish responds to a request that pop has returned.
func (q *requestQueue) finish(call queuedRequest, reply metadata.Response) {
	delete(q.busy, call.req.Client)
	call.done(reply)
}
