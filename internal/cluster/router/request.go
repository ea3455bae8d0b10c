package router

import (
	"errors"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
)

// request is a request of a client of this node. This node executes it, or forwards it to
// the node that leads the group. T is its reply.
type request[T any] struct {
	router *Router
	group  uint64
	client galgo.ClientID // its writes to the group keep their order; zero: the order does not matter

	here        func(gate partition.Gate, done func(T)) // has this node execute it
	lane        peer.Lane
	subject     uint8
	question    func(attempt uint64) (head, body []byte) // for another node
	decode      func([]byte) (T, error)
	refused     func(*T) bool           // nothing was executed
	pending     func(*T) bool           // that node does not know the outcome yet
	failure     func(galgo.Code) T      // makes a reply of a code
	beforeReply func(v T, tell func(T)) // takes the reply of another node before the client does
	done        func(T)
	// repeatable: the log recognises the request when it comes again, so it is sent again
	// when its answer was lost.
	repeatable bool

	queue     *queue
	arrival   uint64
	until     time.Time
	uncertain bool // it was sent, and nobody knows whether it was executed
}

// start puts the request into its queue.
func (req *request[T]) start() {
	req.arrival = req.router.arrivals.Add(1)
	if (req.client == galgo.ClientID{}) {
		req.queue = req.router.queueOfOne(req.group, req)
	} else {
		req.router.enqueue(queueKey{req.client, req.group}, req, &req.queue)
	}
	req.queue.sendWaiting()
}

func (req *request[T]) number() uint64       { return req.arrival }
func (req *request[T]) deadline() *time.Time { return &req.until }

// Admit implements partition.Gate.
func (req *request[T]) Admit() bool { return req.queue.nothingRefused() }

func (req *request[T]) send(to uint8, attempt uint64) {
	if to == req.router.self {
		req.here(req, req.answeredHere)
	} else {
		req.ask(to, attempt)
	}
}

// fail tells the client that nobody has accepted the request, or that its outcome is
// unknown.
func (req *request[T]) fail() {
	if req.uncertain {
		req.done(req.failure(galgo.CodeTransientNotCommitted))
	} else {
		req.done(req.failure(galgo.CodeTransientNotAccepted))
	}
}

func (req *request[T]) answeredHere(v T) {
	if req.refused(&v) {
		req.queue.finished(req, outcomeRefusedHere)
		return
	}
	req.done(v)
	req.queue.finished(req, outcomeDone)
}

// ask asks another node. When no answer comes in time, the outcome is unknown.
func (req *request[T]) ask(to uint8, attempt uint64) {
	var over atomic.Bool
	var cancel atomic.Pointer[func()]
	timer := time.AfterFunc(answerMax, func() {
		if !over.CompareAndSwap(false, true) {
			return
		}
		if forget := cancel.Load(); forget != nil {
			(*forget)()
		}
		req.endUncertain()
	})
	head, body := req.question(attempt)
	forget := req.router.peers.Ask(to, req.lane, req.subject, head, body, func(answer []byte, err error) {
		if over.CompareAndSwap(false, true) {
			timer.Stop()
			req.answered(answer, err)
		}
	})
	cancel.Store(&forget)
}

func (req *request[T]) answered(answer []byte, err error) {
	switch {
	case errors.Is(err, peer.ErrNotAsked):
		req.queue.finished(req, outcomeNotSent)
		return
	case err != nil:
		req.uncertain = true
		if req.repeatable {
			req.queue.finished(req, outcomeLost)
		} else {
			req.endUncertain()
		}
		return
	case len(answer) <= refusalSize:
		req.queue.finished(req, refusalOf(answer))
		return
	}
	v, err := req.decode(answer)
	if err != nil {
		req.endUncertain()
		return
	}
	if req.uncertain && req.pending(&v) { // it was sent twice, and the first one is under way there
		req.queue.finished(req, outcomeLost)
		return
	}
	req.beforeReply(v, func(v T) {
		req.done(v)
		req.queue.finished(req, outcomeDone)
	})
}

// endUncertain tells the client that the outcome is unknown.
func (req *request[T]) endUncertain() {
	req.done(req.failure(galgo.CodeTransientNotCommitted))
	req.queue.finished(req, outcomeDone)
}
