package backup

import (
	"log/slog"
	"sync"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
)

// Replicas gives access to the replicas of this node. No method blocks, and calls take effect in order. A done function
// runs on an event loop.
type Replicas interface {
	// Hold makes all groups propose nothing until Release, and reports the heads of those that this node leads.
	Hold(done func([]replica.Head))
	Release()
	Views(done func([]replica.GroupView))
	// Mark makes groups keep the state that they have at these heads, and its files. It ends the previous marks.
	Mark(heads []replica.Head, done func())
	// MarkedMetadata and Marked return the kept states. A state is nil if the group has not reached its mark yet, which
	// pending says, or if it cannot be had.
	MarkedMetadata(done func(view *metadata.View, pending bool))
	Marked(groups []uint64, done func(states []*partition.Export, pending []bool))
	// Current returns the states of groups as they are now. A state is nil if it cannot be had.
	Current(groups []uint64, done func([]*partition.Export))
	// Repair starts the repair of a corrupt batch.
	Repair(group uint64, at partition.Position)
	// Contest starts the repair of a range in which another replica has other batches. The majority wins.
	Contest(group uint64, from partition.Position, until uint64)
}

// holdMax limits how long a node holds back its proposals, whatever it is asked.
const holdMax = 2 * time.Second

// Holder holds back the proposals of this node while any node takes a cut, and hashes the batches that another node
// uploads. It also gives that node the partitions which it lacks. Every node has one, even without a store.
type Holder struct {
	replicas Replicas
	clock    clock.Clock
	disk     Disk // may be nil
	log      *slog.Logger

	mu    sync.Mutex
	token uint64 // of the cut for which the node holds; 0 if it does not
	timer clock.Timer

	marking sync.Mutex // It may be taken while mu is held.
	// marked is the token of the cut whose marks the replicas have, or 0. lease ends those of another node's cut.
	marked uint64
	lease  clock.Timer
}

// NewHolder returns the holder of a node.
func NewHolder(replicas Replicas, c clock.Clock) *Holder {
	return &Holder{replicas: replicas, clock: c}
}

func (h *Holder) isMarked(token uint64) bool {
	h.marking.Lock()
	defer h.marking.Unlock()
	return h.marked == token
}

// HandleCall serves a request with peer.SubjectBackup. The response to a malformed one is empty.
func (h *Holder) HandleCall(body []byte, respond func([]byte)) {
	if req, err := decodeHoldRequest(body); err == nil {
		h.serve(req, func(r holdResponse) { respond(r.encode()) })
	} else if ranges, err := decodeSumRequest(body); err == nil {
		h.clock.Go(func() { respond(h.sums(ranges)) })
	} else if req, err := decodeMarkRequest(body); err == nil {
		h.serveMark(req, respond)
	} else if req, err := decodeStateRequest(body); err == nil {
		h.clock.Go(func() { respond(h.serveStates(req)) })
	} else if req, err := decodeReadRequest(body); err == nil {
		h.clock.Go(func() { respond(h.serveRead(req)) })
	} else if req, err := decodeQueuesRequest(body); err == nil {
		h.clock.Go(func() { respond(h.serveQueues(req)) })
	} else if req, err := decodeContestRequest(body); err == nil {
		h.replicas.Contest(req.group, req.from, req.until)
		respond(nil)
	} else {
		respond(nil)
	}
}

func (h *Holder) serve(req holdRequest, respond func(holdResponse)) {
	if req.timeout == 0 {
		held := h.release(req.token)
		h.replicas.Views(func(views []replica.GroupView) { respond(holdResponse{held: held, views: views}) })
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.token != 0 {
		h.timer.Stop()
	}
	h.token, h.timer = req.token, h.clock.AfterFunc(min(req.timeout, holdMax), func() { h.release(req.token) })
	h.replicas.Hold(func(heads []replica.Head) { respond(holdResponse{held: true, heads: heads}) })
}

// release ends the hold of a cut, and reports whether it had lasted until now.
func (h *Holder) release(token uint64) (held bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.token != token {
		return false
	}
	h.token = 0
	h.timer.Stop()
	h.replicas.Release()
	return true
}

func (h *Holder) serveMark(req markRequest, respond func([]byte)) {
	if len(req.heads) == 0 {
		h.unmark(req.token)
		respond(nil)
		return
	}
	h.mu.Lock()
	if h.token == req.token { // A late request must not end the marks of a later cut.
		h.marking.Lock()
		h.markLocked(req.token, req.heads)
		h.lease = h.clock.AfterFunc(markLease, func() { h.unmark(req.token) })
		h.marking.Unlock()
		// The other node cannot see this disk. Its backup fails if it still needs a state, and is tried again.
		h.guardDisk(func() bool { return req.token != 0 && h.isMarked(req.token) }, func() {
			h.log.Warn("releasing the files of another node's backup", "reason", errDiskShort)
			h.unmark(req.token)
		})
	}
	h.mu.Unlock()
	h.serve(holdRequest{token: req.token}, func(r holdResponse) { respond(r.encode()) })
}

// mark makes the replicas keep their states for a cut of this node, in place of those of any other cut.
func (h *Holder) mark(token uint64, heads []replica.Head) {
	h.marking.Lock()
	defer h.marking.Unlock()
	h.markLocked(token, heads)
}

func (h *Holder) markLocked(token uint64, heads []replica.Head) {
	if h.lease != nil {
		h.lease.Stop()
	}
	h.marked, h.lease = token, nil
	h.replicas.Mark(heads, func() {})
}

// unmark lets the replicas remove the files of a cut.
func (h *Holder) unmark(token uint64) {
	h.marking.Lock()
	defer h.marking.Unlock()
	if h.marked == token {
		h.markLocked(0, nil)
	}
}

func (h *Holder) renew(token uint64) {
	h.marking.Lock()
	defer h.marking.Unlock()
	if h.marked == token && h.lease != nil {
		h.lease.Reset(markLease)
	}
}
