package sim

import (
	"math/rand/v2"

	"galgo/internal/replica/sched"
	"galgo/internal/vsr/membership"
)

// The random streams that decide which nodes have little memory, and when their turns are taken.
const (
	partOversize part = 1<<33 + iota
	partTurns
)

// smallNodes describes the nodes that have little memory.
type smallNodes struct {
	nodes uint64 // a bit for each
	above uint32 // the size above which a body is oversize there
	// One oversize body in so many meets a reader that has the turn, for up to holdMax µs.
	readers int
	holdMax int64
}

// drawSmallNodes gives some nodes little memory, in one cluster of eight.
func (p *plan) drawSmallNodes(seed uint64) {
	rng := stream(seed, partOversize)
	if p.replicas > 1 && oneIn(rng, 8) {
		p.small = smallNodes{
			nodes: 1<<rng.IntN(p.replicas) | rng.Uint64N(1<<p.replicas), above: pick[uint32](rng, 100, 300, 700, 1500),
			readers: pick(rng, 4, 30, 200), holdMax: pick[int64](rng, millisecond, 100*millisecond, 3*second),
		}
	}
}

// oversizeOn returns Options.OversizeAbove of a node's engine.
func (p *plan) oversizeOn(id membership.NodeID) uint32 {
	if p.small.nodes>>id&1 == 0 {
		return 0
	}
	return p.small.above
}

// turnFaults stands for the turns of package buffer, which belong to a whole process and depend on its garbage collector.
// To a group, a refused turn is a lost frame, and a wait is a delay, so they come with those faults.
type turnFaults struct {
	w         *world
	rng       *rand.Rand
	heldUntil [membership.NodesMax]int64
}

// refuses reports whether a body of a size gets no turn on a node, as it arrives or is read from the log.
func (t *turnFaults) refuses(id membership.NodeID, size uint32) bool {
	w, above := t.w, t.w.plan.oversizeOn(id)
	if above == 0 || size <= above || w.faultsEnded || !w.plan.faults[faultLoss] {
		return false
	}
	if w.now >= t.heldUntil[id] && oneIn(t.rng, w.plan.small.readers) {
		t.heldUntil[id] = w.now + between(t.rng, 1, w.plan.small.holdMax)
	}
	if w.now >= t.heldUntil[id] {
		return false
	}
	w.cover.TurnsRefused++
	w.logf("n%d has no turn for %d bytes", id, size)
	return true
}

// wait returns the µs for which a job waits for its turn, and holds up its queue.
func (t *turnFaults) wait(id membership.NodeID, queue sched.Queue) int64 {
	w := t.w
	if queue != sched.QueueRepair || w.plan.oversizeOn(id) == 0 || w.faultsEnded || !w.plan.faults[faultDelay] || !oneIn(t.rng, w.plan.small.readers) {
		return 0
	}
	return between(t.rng, 0, min(w.plan.small.holdMax, second))
}
