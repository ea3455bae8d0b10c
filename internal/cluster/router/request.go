package router

import (
	"errors"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// request is a request from a client of this node. This node executes it, or forwards it to the
// primary of the group. T is the type of its response.
type request[T any] struct {
	router *Router
	group  uint64
	client galgo.ClientID // Writes of one client keep their order. Zero if no order is needed.

	execute        func(gate partition.Gate, done func(T)) // Executes the request on this node.
	channel        peer.Channel
	subject        uint8
	encode         func(attempt uint64) (head, body []byte) // Encodes the request for another node.
	decode         func([]byte) (T, error)
	refused        func(*T) bool              // Reports whether the request was not executed.
	pending        func(*T) bool              // Reports whether the other node does not know the outcome yet.
	failure        func(galgo.Code) T         // Makes a response from an error code.
	beforeResponse func(v T, respond func(T)) // Handles the response of another node before the client gets it.
	done           func(T)
	// undecided, if set, reports whether this node has refused a request that it should try again, even as the primary.
	undecided func(*T) bool
	// An idempotent request is deduplicated by the log, so it is retried if its response is lost.
	idempotent bool
	// A direct request goes to the primary that the group's statistics name. Any other is first tried on this node, which is
	// where clients send most. Only a request without a client can be direct.
	direct bool

	queue          *queue
	arrival        uint64
	until          time.Time
	unknownOutcome bool // It was sent, and its outcome is unknown.
}

// start puts the request into its queue.
func (req *request[T]) start() {
	req.arrival = req.router.arrivals.Add(1)
	if (req.client == galgo.ClientID{}) {
		req.queue = req.router.queueOfOne(req.group, req)
		if req.direct {
			if stats, _ := req.router.Stats(req.group); stats.Primary.Known && !stats.Behind && req.router.connectivity.Responsive(stats.Primary.Node) {
				req.queue.to = stats.Primary.Node
			}
		}
	} else {
		req.router.enqueue(queueKey{req.client, req.group}, req, &req.queue)
	}
	req.queue.sendWaiting()
}

func (req *request[T]) number() uint64       { return req.arrival }
func (req *request[T]) deadline() *time.Time { return &req.until }

// Admit implements partition.Gate.
func (req *request[T]) Admit() bool { return !req.queue.refusedBefore(req.arrival) }

func (req *request[T]) send(to membership.NodeID, attempt uint64) {
	if to == req.router.self {
		req.execute(req, req.onLocalResponse)
	} else {
		req.forward(to, attempt)
	}
}

// fail responds that no node has accepted the request, or that its outcome is unknown.
func (req *request[T]) fail() {
	if req.unknownOutcome {
		req.done(req.failure(galgo.CodeTransientNotCommitted))
	} else {
		req.done(req.failure(galgo.CodeTransientNotAccepted))
	}
}

func (req *request[T]) onLocalResponse(v T) {
	if req.undecided != nil && req.undecided(&v) {
		req.queue.finished(req, outcomeLost)
		return
	}
	if req.refused(&v) {
		req.queue.finished(req, outcomeRefusedHere)
		return
	}
	req.finishLocally(v)
}

func (req *request[T]) finishLocally(v T) {
	req.done(v)
	req.queue.finished(req, outcomeDone)
}

func (req *request[T]) onResponse(response []byte, err error) {
	switch {
	case errors.Is(err, peer.ErrNotSent):
		req.queue.finished(req, outcomeNotSent)
		return
	case err != nil:
		req.unknownOutcome = true
		if req.idempotent {
			req.queue.finished(req, outcomeLost)
		} else {
			req.done(req.failure(galgo.CodeTransientNotCommitted))
			req.queue.finished(req, outcomeLostForGood)
		}
		return
	case len(response) <= refusalSize:
		req.queue.finished(req, refusalOf(response))
		return
	}
	v, err := req.decode(response)
	if err != nil {
		req.failUnknown()
		return
	}
	if req.unknownOutcome && req.pending(&v) { // This was a retry, and the first attempt is still in progress.
		req.queue.finished(req, outcomeLost)
		return
	}
	req.beforeResponse(v, func(v T) {
		req.done(v)
		req.queue.finished(req, outcomeDone)
	})
}

// failUnknown responds that the outcome is unknown.
func (req *request[T]) failUnknown() {
	req.done(req.failure(galgo.CodeTransientNotCommitted))
	req.queue.finished(req, outcomeDone)
}
