package data

import (
	"slices"

	"galgo/internal/partition"
)

// requestKind decides how a request waits while flow control slows the producers of its partition, or lateSends holds one.
type requestKind uint8

const (
	// A plainRequest overtakes the waiting requests of other clients, as it could have on the network.
	plainRequest requestKind = iota
	sendRequest
	// A bulkRequest has the bytes of compaction.
	bulkRequest
	// An importRequest belongs to a restore, or to a mirror that is catching up. It gives way to producers.
	importRequest
	// A copyRequest belongs to a mirror, and is so small that it waits like a send.
	copyRequest
	// A lateRequest may be overtaken but overtakes nothing. For example, it forgets producers, whose retries may be queued.
	lateRequest
	// A barrierRequest neither overtakes nor is overtaken, because it changes the effect of other requests.
	barrierRequest
)

// orderAs gives the request the place of a read barrier.
func (r *queuedRequest) orderAs(b partition.ReadBarrier) {
	r.isReadBarrier = true
	if b.AfterQueued {
		r.kind = lateRequest
	}
}

// passesLateSends reports whether the request may be a barrier of the change for which lateSends holds a send.
func (r queuedRequest) passesLateSends() bool {
	return r.isReadBarrier && r.kind == plainRequest && r.client.IsZero()
}

// isPaced reports whether flow control may hold the request back.
func (r *queuedRequest) isPaced() bool {
	return r.kind == sendRequest || r.kind == bulkRequest || r.kind == importRequest || r.kind == copyRequest
}

// follows reports whether the request must stay behind an earlier one. A partition remembers the ends of transactions for less
// time than a send may wait, and refuses the batches that it can no longer tell from late ones.
func (r *queuedRequest) follows(earlier queuedRequest) bool {
	return earlier.client == r.client && !earlier.isReadBarrier || earlier.transactional && r.transactional
}

// selectNext reports whether a request may be proposed now, and moves it to the front of the queue, which must not be empty.
func (g *dataGroup) selectNext() bool {
	first := &g.queue[0]
	if !first.isPaced() || !g.awaitsKeys && !g.replica.Flow.HoldsBack(first.queued) {
		return !first.afterPins || !g.machine.MayPin() || g.machine.Op() >= uint64(g.replica.Core().Head())
	}
	at := g.findOvertaker()
	if at < 0 {
		return false
	}
	r := g.queue[at]
	copy(g.queue[1:], g.queue[:at])
	g.queue[0] = r
	return g.selectNext()
}

// findOvertaker returns the index of the first request that may pass the waiting ones, or -1.
func (g *dataGroup) findOvertaker() int {
	if g.awaitsKeys { // The send waits for a change that waits for this.
		at := slices.IndexFunc(g.queue, queuedRequest.passesLateSends)
		if at >= 0 {
			return at
		}
	}
	for i, r := range g.queue {
		if r.kind == barrierRequest {
			break
		}
		if r.kind == plainRequest && !slices.ContainsFunc(g.queue[:i], r.follows) {
			return i
		}
	}
	return -1
}
