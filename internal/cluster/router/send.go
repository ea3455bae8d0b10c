package router

import (
	"sync"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
)

// routedSend is the request for a batch. Most are stored by this node at the first attempt. Nothing refers to such a request
// afterwards, so it is reused with its callbacks.
type routedSend struct {
	request[partition.SendReply]
	batch partition.SendRequest
	seen  uint64 // the metadata op that another node needs to check the permission

	onFirstResponse func(partition.SendReply)
}

var routedSends sync.Pool

func newRoutedSend() *routedSend {
	s, _ := routedSends.Get().(*routedSend)
	if s != nil {
		return s
	}
	s = new(routedSend)
	s.request = request[partition.SendReply]{
		channel: peer.Bulk, subject: peer.SubjectSend, encode: s.encodeFor, execute: s.executeAgain, decode: decodeSendReply,
		refused: func(v *partition.SendReply) bool { return v.Code == galgo.CodeTransientNotAccepted },
		pending: func(v *partition.SendReply) bool { return v.Code == galgo.CodeTransientNotCommitted },
		failure: func(code galgo.Code) partition.SendReply { return partition.SendReply{Code: code} },
		beforeResponse: func(v partition.SendReply, respond func(partition.SendReply)) {
			s.router.recordAcknowledged(s.group, v.Code, v.Op)
			respond(v)
		},
	}
	s.onFirstResponse = func(v partition.SendReply) {
		if v.Code == galgo.CodeTransientNotAccepted {
			s.onLocalResponse(v)
			return
		}
		s.finishLocally(v)
		s.batch, s.done, s.queue = partition.SendRequest{}, nil, nil
		routedSends.Put(s)
	}
	return s
}

func (s *routedSend) encodeFor(attempt uint64) (head, body []byte) {
	if s.batch.Borrowed { // The queue of a connection may hold it beyond the reply.
		s.batch.Own()
	}
	return appendSend(appendAttempt(nil, s.router.process, attempt), &s.batch, s.seen), s.batch.Batch
}

// executeAgain runs a request on this node after it has waited in its queue.
func (s *routedSend) executeAgain(gate partition.Gate, done func(partition.SendReply)) {
	req := s.batch
	req.Gate = gate
	if s.unknownOutcome { // The primary changes the batch, and the queue of a connection may still hold it.
		req.Own()
	}
	s.router.Local.SendAll([]partition.Send{{SendRequest: req, Done: done}})
}

// SendAll implements backend.Backend. The batches whose queues would send them to this node at once go there together.
func (r *Router) SendAll(sends []partition.Send) {
	seen := r.View().PermissionsOp() // Under a load of transactions, the primary would hardly ever have the very last op.
	local := sends[:0]
	var held *queue
	for i := range sends {
		s := newRoutedSend()
		s.batch, s.done, s.seen = sends[i].SendRequest, sends[i].Done, seen
		s.router, s.group, s.client, s.idempotent = r, s.batch.Group, s.batch.Client, s.batch.Idempotent
		if s.client.IsZero() {
			s.start()
			continue
		}
		s.arrival = r.arrivals.Add(1)
		if !r.holdOrEnqueue(queueKey{s.client, s.group}, &s.request, &s.queue) {
			s.queue.sendWaiting()
			continue
		}
		s.queue.nextHeld, held = held, s.queue
		sends[i].Gate, sends[i].Done = &s.request, s.onFirstResponse
		local = append(local, sends[i])
	}
	if len(local) > 0 {
		r.Local.SendAll(local)
	}
	for held != nil {
		held = held.release()
	}
}
