package router

import (
	"sync"

	"galgo/internal/vsr"
)

// refusedMax bounds the queues of one other node that are remembered as refused.
const refusedMax = 4096

// remoteOrder keeps the order of the writes that other nodes forward to this one. When a
// write of a queue is refused, the later ones of the same attempt are refused too: they
// would overtake it. The other node begins the next attempt when it has all answers.
type remoteOrder struct {
	mu    sync.Mutex
	nodes [vsr.ReplicasMax]nodeOrder
}

// nodeOrder is what is remembered of one other node.
type nodeOrder struct {
	process uint64              // of that node; another process begins anew
	refused map[queueKey]uint64 // latest attempt in which a write was refused
	highest uint64              // attempt that was seen
	// floor: all attempts up to this one are refused. It is raised when too many queues
	// would have to be remembered; the other node then begins new attempts.
	floor uint64
}

// remoteWrite is a write that another node has forwarded.
type remoteWrite struct {
	order   *remoteOrder
	from    uint8
	process uint64 // of the node that forwarded it
	key     queueKey
	attempt uint64
}

// node returns what is remembered of the process that forwarded the write. It is called
// under the lock.
func (w *remoteWrite) node() *nodeOrder {
	n := &w.order.nodes[w.from]
	if n.process != w.process {
		*n = nodeOrder{process: w.process, refused: map[queueKey]uint64{}}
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
	if w.attempt <= n.floor || ok && w.attempt <= refused {
		return false
	}
	delete(n.refused, w.key)
	return true
}

// refuse notes that the write was refused.
func (w *remoteWrite) refuse() {
	w.order.mu.Lock()
	defer w.order.mu.Unlock()
	n := w.node()
	if len(n.refused) >= refusedMax {
		n.floor = n.highest
		clear(n.refused)
	}
	n.refused[w.key] = max(n.refused[w.key], w.attempt)
}
