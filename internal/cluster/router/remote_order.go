package router

import (
	"sync"

	"galgo/internal/vsr/membership"
)

// refusedMax limits how many refused queues are remembered for each other node.
const refusedMax = 4096

// remoteOrder keeps the writes that other nodes forward to this one in order. After it refuses a
// write, it refuses the later writes of the same queue and attempt, which would overtake the retry.
// The other node begins the next attempt once it has all responses.
type remoteOrder struct {
	mu    sync.Mutex
	nodes [membership.NodesMax]nodeOrder
}

// nodeOrder is the state of remoteOrder for one other node.
type nodeOrder struct {
	process uint64 // A restart of that node changes it, and resets the state.
	refused map[queueKey]refusedWrite
	highest uint64 // The highest attempt seen.
	// All attempts up to floor are refused. It is raised when refused reaches refusedMax, so that
	// the map can be cleared. The other node then begins new attempts.
	floor uint64
}

// refusedWrite is the first refused write of the last attempt that has had one.
type refusedWrite struct{ attempt, arrival uint64 }

// stops spares the earlier writes of its attempt, as queue.refusedBefore does.
func (r refusedWrite) stops(w *remoteWrite) bool {
	return w.attempt < r.attempt || w.attempt == r.attempt && w.arrival >= r.arrival
}

// remoteWrite is a write that another node has forwarded.
type remoteWrite struct {
	order   *remoteOrder
	from    membership.NodeID
	process uint64 // Identifies the process that forwarded the write.
	key     queueKey
	attempt uint64
	arrival uint64 // Increases in the order in which writes arrive.
}

// node returns the state for the process that forwarded the write. The caller holds the lock.
func (w *remoteWrite) node() *nodeOrder {
	n := &w.order.nodes[w.from]
	if n.process != w.process {
		*n = nodeOrder{process: w.process, refused: map[queueKey]refusedWrite{}}
	}
	n.highest = max(n.highest, w.attempt)
	return n
}

// Admit implements partition.Gate.
func (w *remoteWrite) Admit() bool {
	w.order.mu.Lock()
	defer w.order.mu.Unlock()
	n := w.node()
	refused, ok := n.refused[w.key]
	if w.attempt <= n.floor || ok && refused.stops(w) {
		return false
	}
	if w.attempt > refused.attempt {
		delete(n.refused, w.key)
	}
	return true
}

// refuse records that the write was refused.
func (w *remoteWrite) refuse() {
	w.order.mu.Lock()
	defer w.order.mu.Unlock()
	n := w.node()
	if len(n.refused) >= refusedMax {
		n.floor = n.highest
		clear(n.refused)
	}
	if !n.refused[w.key].stops(w) {
		n.refused[w.key] = refusedWrite{w.attempt, w.arrival}
	}
}
