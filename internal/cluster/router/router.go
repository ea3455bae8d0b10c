// Package router lets a client send any request to any node. A request for a group that
// another node leads is forwarded to that node, and this node answers its client. While
// nobody leads, requests wait for a bounded time.
//
// A request that nobody has accepted is sent again. One that was sent and not answered is
// sent again only if the log would recognise it; otherwise the client is told that the
// outcome is unknown.
//
// # Order
//
// A client may have several writes to one group in flight, and none may overtake another.
// A change of the primary could reorder them. Say this node forwards the writes 1, 2 and 3
// to node B. B does not lead yet, and refuses 1. A moment later it leads, and would accept 2
// and 3. Then 1 is sent again, and ends up behind them. Three rules prevent that:
//
//   - The writes of a client to a group form a queue. Those in flight all go to one node, in
//     order, over one connection. That is an attempt, and it has a number.
//   - The node that refuses a write refuses all later writes of the same attempt.
//   - When nothing is in flight any more, the refused writes go again, in order and before
//     those that wait, in a new attempt, to the node that leads then.
//
// So B refuses 2 and 3 as well, and 1, 2 and 3 go again together.
//
// Start reading with Router.Send, then queue.go.
//
//	router.go        requests of this node's clients, and those that other nodes forward
//	request.go       one request: sent to this node or to another, and answered
//	queue.go         the writes of a client to a group, and their attempts
//	remote_order.go  the order of writes that other nodes forward
//	fresh.go         waits until this node has the metadata that the leader has
//	revocations.go   waits until the other nodes have a change that takes access away
//	codec.go         the bytes of questions and answers between nodes
package router

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/batch"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

const (
	// patience is how long a request is tried again while nobody accepts it: longer than a
	// change of the primary takes, shorter than the broker waits.
	patience = 10 * time.Second
	// answerMax is how long an answer of another node may take; as long as the broker waits.
	answerMax = 25 * time.Second
	shortBody = 16 << 10 // bytes; a longer request of metadata goes on the bulk lane
)

// Local is what the router needs of this node's engine.
type Local interface {
	backend.Backend
	// Reached calls done when an op of the metadata is applied here, or after a bounded time.
	Reached(op uint64, done func(there bool))
	// Told notes that a client was told of an op. Reads of the group wait until the op is
	// applied here. Group 0 is the metadata, which do not count as current before that.
	Told(group, op uint64)
	// TellCommit has the other nodes learn at once how far the metadata is committed, if this one leads it. The node
	// that has asked holds its client's answer until it has applied as much.
	TellCommit()
	// Stored notes an offset that another node has stored for a client of this one.
	Stored(partition.OffsetRequest)
}

// Peers asks other nodes; see peer.Links.
type Peers interface {
	Ask(to uint8, lane peer.Lane, subject uint8, head, body []byte, done func(answer []byte, err error)) (cancel func())
}

// Router is the backend of the broker of a node among several.
type Router struct {
	Local
	self    uint8
	peers   Peers
	stopped atomic.Bool
	process uint64 // random; tells this process from earlier ones of the same node

	arrivals atomic.Uint64
	attempts atomic.Uint64 // number of the latest, over all queues: a later one is always higher
	queues   [queueShards]queueShard
	remote   remoteOrder
}

// New returns a router between the engine of a replica and its peers.
func New(local Local, self uint8, peers Peers) *Router {
	return &Router{Local: local, self: self, peers: peers, process: rand.Uint64()}
}

// Stop ends waiting: a request that nobody accepts is refused at once from now on.
func (r *Router) Stop() { r.stopped.Store(true) }

// Metadata implements backend.Backend.
func (r *Router) Metadata(req metadata.Request, done func(metadata.Answer)) {
	fwd := &request[metadata.Answer]{
		router: r, lane: laneOf(len(req.Body)), subject: subjectMetadata,
		question: func(uint64) (head, body []byte) { return appendMetadata(nil, &req), req.Body },
		here:     func(_ partition.Gate, done func(metadata.Answer)) { r.Local.Metadata(req, done) },
		decode:   decodeMetadataReply,
		refused:  refusedMetadata,
		pending:  func(*metadata.Answer) bool { return false },
		failure: func(code galgo.Code) metadata.Answer {
			return metadata.Answer{Outcome: metadata.OutcomeResult, Operation: req.Operation, Code: code}
		},
		beforeReply: r.awaitMetadata,
		done:        r.awaitRevocation(req.Operation, done),
	}
	fwd.start()
}

// awaitMetadata delays the reply until the change that another node has made is applied here,
// so that the client sees it when it reads from this node.
func (r *Router) awaitMetadata(v metadata.Answer, tell func(metadata.Answer)) {
	if v.Outcome != metadata.OutcomeReply || v.Op == 0 {
		tell(v)
		return
	}
	r.Reached(v.Op, func(there bool) {
		if !there {
			r.Told(0, v.Op)
		}
		tell(v)
	})
}

// laneOf chooses the lane of a question whose order among others does not matter.
func laneOf(size int) peer.Lane {
	if size > shortBody {
		return peer.Bulk
	}
	return peer.Control
}

func refusedMetadata(v *metadata.Answer) bool {
	return v.Outcome == metadata.OutcomeResult && v.Code == galgo.CodeTransientNotAccepted
}

// Send implements backend.Backend.
func (r *Router) Send(req partition.SendRequest, done func(partition.SendReply)) {
	seen := r.View().Op()
	fwd := &request[partition.SendReply]{
		router: r, group: req.Group, client: req.Client, lane: peer.Bulk, subject: subjectSend, repeatable: req.Numbered,
		question: func(attempt uint64) (head, body []byte) {
			return appendSend(appendAttempt(nil, r.process, attempt), &req, seen), req.Batch
		},
		here: func(gate partition.Gate, done func(partition.SendReply)) {
			req := req
			req.Gate = gate
			r.Local.Send(req, done)
		},
		decode:  decodeSendReply,
		refused: func(v *partition.SendReply) bool { return v.Code == galgo.CodeTransientNotAccepted },
		pending: func(v *partition.SendReply) bool { return v.Code == galgo.CodeTransientNotCommitted },
		failure: func(code galgo.Code) partition.SendReply { return partition.SendReply{Code: code} },
		beforeReply: func(v partition.SendReply, tell func(partition.SendReply)) {
			r.noteTold(req.Group, v.Code, v.Op)
			tell(v)
		},
		done: done,
	}
	fwd.start()
}

// Write implements backend.Backend.
func (r *Router) Write(op backend.Op, req partition.OffsetRequest, done func(partition.OffsetReply)) {
	seen := r.View().Op()
	fwd := &request[partition.OffsetReply]{
		router: r, group: req.Group, client: req.Client, lane: peer.Bulk, subject: writeSubjects[op], repeatable: op.Idempotent(),
		question: func(attempt uint64) (head, body []byte) {
			return appendOffset(appendAttempt(nil, r.process, attempt), &req, seen), nil
		},
		here: func(gate partition.Gate, done func(partition.OffsetReply)) {
			req := req
			req.Gate = gate
			r.Local.Write(op, req, done)
		},
		decode:  decodeOffsetReply,
		refused: func(v *partition.OffsetReply) bool { return v.Code == galgo.CodeTransientNotAccepted },
		pending: func(*partition.OffsetReply) bool { return false },
		failure: func(code galgo.Code) partition.OffsetReply { return partition.OffsetReply{Code: code} },
		beforeReply: func(v partition.OffsetReply, tell func(partition.OffsetReply)) {
			r.noteTold(req.Group, v.Code, v.Op)
			if op == backend.StoreOffset && v.Code == galgo.CodeOK {
				r.Stored(req)
			}
			tell(v)
		},
		done: done,
	}
	fwd.start()
}

// noteTold has later reads of this node wait for a write that another node has executed.
func (r *Router) noteTold(group uint64, code galgo.Code, op uint64) {
	if code == galgo.CodeOK {
		r.Told(group, op)
	}
}

// Asked executes the request that a peer has forwarded, or refuses it. It never forwards it
// further. An empty answer says that nothing was done.
func (r *Router) Asked(from, subject uint8, question []byte, answer func([]byte)) {
	switch subject {
	case subjectMetadata:
		if req, err := decodeMetadata(question); err == nil {
			r.Local.Metadata(req, func(v metadata.Answer) {
				if refusedMetadata(&v) {
					r.refuse(0, answer)
				} else {
					r.TellCommit()
					answer(appendMetadataReply(nil, &v))
				}
			})
			return
		}
	case subjectApplied:
		r.answerApplied(question, answer)
		return
	case subjectFresh:
		if len(question) == 0 {
			r.freshHere(func(v freshness) {
				r.TellCommit()
				answer(appendFreshness(nil, &v))
			})
			return
		}
	default:
		if subject != subjectSend && !slices.Contains(writeSubjects[:], subject) {
			break
		}
		if process, attempt, rest, err := cutAttempt(question); err == nil && from < vsr.ReplicasMax {
			w := &remoteWrite{order: &r.remote, from: from, process: process, attempt: attempt}
			r.executeRemote(w, subject, rest, answer)
			return
		}
	}
	answer(nil)
}

// refuse answers that nothing was done. If this node leads the group, the answer says that it
// is busy: the asker then waits; otherwise it looks for the leader.
func (r *Router) refuse(group uint64, answer func([]byte)) {
	r.Leader(group, func(leader uint8, known bool) {
		if known && leader == r.self {
			answer([]byte{reasonBusy})
		} else {
			answer(nil)
		}
	})
}

// refuseWrite refuses a forwarded write, and with it all later ones of its attempt.
func (r *Router) refuseWrite(w *remoteWrite, answer func([]byte)) {
	w.refuse()
	r.refuse(w.key.group, answer)
}

// executeRemote executes a write that another node has forwarded, or refuses it.
func (r *Router) executeRemote(w *remoteWrite, subject uint8, question []byte, answer func([]byte)) {
	if subject == subjectSend {
		req, seen, err := decodeSend(question)
		if err != nil || batch.Batch(req.Batch).ValidateProduced() != nil {
			answer(nil)
			return
		}
		w.key, req.Gate = queueKey{req.Client, req.Group}, w
		reply := func(v partition.SendReply) {
			if v.Code == galgo.CodeTransientNotAccepted {
				r.refuseWrite(w, answer)
			} else {
				answer(appendSendReply(nil, &v))
			}
		}
		r.ifAllowed(w, req.User, req.Born, metadata.RuleSend, seen, answer, func() { r.Local.Send(req, reply) },
			func() { reply(partition.SendReply{Code: galgo.CodeUnauthorized}) })
		return
	}
	req, seen, err := decodeOffset(question)
	if err != nil {
		answer(nil)
		return
	}
	w.key, req.Gate = queueKey{req.Client, req.Group}, w
	op := backend.Op(slices.Index(writeSubjects[:], subject))
	reply := func(v partition.OffsetReply) {
		if v.Code == galgo.CodeTransientNotAccepted {
			r.refuseWrite(w, answer)
		} else {
			answer(appendOffsetReply(nil, &v))
		}
	}
	r.ifAllowed(w, req.User, req.Born, r.ruleOf(op, &req), seen, answer, func() { r.Local.Write(op, req, reply) },
		func() { reply(partition.OffsetReply{Code: galgo.CodeUnauthorized}) })
}

// ruleOf returns the right that a user needs for a write.
func (r *Router) ruleOf(op backend.Op, req *partition.OffsetRequest) metadata.Rule {
	switch op {
	case backend.DeleteRecords:
		return metadata.RuleManageTopic
	case backend.ReadBarrier:
		view := r.View()
		if p, ok := view.PartitionOf(req.Group); ok {
			return view.OffsetsRule(metadata.Actor{User: req.User, Born: req.Born}, p.Stream, p.Topic)
		}
	}
	return metadata.RulePoll
}

// ifAllowed calls do if the user may write, deny if not, and refuses the write for now if
// this node cannot tell.
func (r *Router) ifAllowed(w *remoteWrite, user uint32, born uint64, rule metadata.Rule, seen uint64, answer func([]byte), do, deny func()) {
	switch r.judge(w.key.group, metadata.Actor{User: user, Born: born}, rule, seen) {
	case allowed:
		do()
	case denied:
		deny()
	default:
		w.refuse()
		answer(nil)
	}
}

// judgement is what the leader finds when it checks the rights of a forwarded write.
type judgement uint8

const (
	unknown judgement = iota // the metadata here may be out of date
	allowed
	denied
)

// judge checks the rights of a write again, since the node that forwarded it may not know yet
// that they were taken away. This node needs the metadata up to seen, which that node had:
// they may have granted the rights. A partition that the metadata do not name is left to the
// engine to refuse.
func (r *Router) judge(group uint64, who metadata.Actor, rule metadata.Rule, seen uint64) judgement {
	view := r.View()
	if !r.Current() || view.Op() < seen {
		return unknown
	}
	if p, ok := view.PartitionOf(group); ok && !view.Allows(who, rule, p.Stream, p.Topic) {
		return denied
	}
	return allowed
}
