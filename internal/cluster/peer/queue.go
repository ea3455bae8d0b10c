package peer

import (
	"sync"
	"sync/atomic"

	"galgo/internal/vsr"
)

// priority orders the entries that are queued on a channel. Lower values are sent first.
type priority uint8

const (
	priorityMetadata  priority = iota // Prepares of the metadata, which a node needs to serve any client.
	priorityConsensus                 // Other frames that commits wait for.
	priorityResponse                  // Responses, which clients wait for.
	priorityRequest                   // Requests, whose responses may wait for frames.
	priorityRepair                    // Frames that let a lagging replica catch up.
	priorities
)

// Limits on the entries that are queued on a channel, for each priority. A single entry may be
// larger.
const (
	queueCountMax = 8192
	queueBytesMax = 64 << 20
)

// All queues of a node share nodeBytesMax, because it may have hundreds. Beyond that each priority of a queue still takes
// queueBytesMin, so that slow peers do not stop the traffic to the others.
const (
	nodeBytesMax  = 512 << 20
	queueBytesMin = 2 << 20
)

// countMax returns the limit on the entries of a priority. The limit for responses covers all
// requests that a peer may have pending.
func countMax(r priority) int {
	if r == priorityResponse {
		return requestBytesMax / requestOverhead
	}
	return queueCountMax
}

// turnBytes prevents starvation: after this many bytes of higher priorities, one entry of a lower
// priority is sent. So a lagging replica catches up even under load.
const turnBytes = 4 << 20

// Limits on one batch, which is written with one call.
const (
	batchCountMax = 256
	batchBytesMax = 1 << 20
)

// entry is a queued record. The bytes that it refers to must not change.
type entry struct {
	kind    recordKind
	message vsr.Message // For recordFrame.
	head    []byte      // For all other kinds, followed by body.
	body    []byte
	size    int // Approximate encoded size in bytes.
}

// frameSize returns the size of an entry with a frame.
func frameSize(m *vsr.Message) int {
	size := recordHeadSize + vsr.EnvelopeSize + 64
	if m.Prepare != nil {
		size += vsr.HeaderSize + len(m.Prepare.Body)
	}
	if m.Rest != nil {
		size += len(m.Rest.Data) + len(m.Rest.Headers)*vsr.HeaderSize
	}
	return size
}

func dataEntry(kind recordKind, head, body []byte) entry {
	return entry{kind: kind, head: head, body: body, size: recordHeadSize + len(head) + len(body)}
}

// queue holds the entries to be written to a channel. It rejects entries while there is no
// connection, since they would be stale after a reconnect.
type queue struct {
	mu        sync.Mutex
	waiting   [priorities]ring
	bytes     [priorities]int
	overtaken [priorities]int // Bytes of higher priorities that were sent since this priority's last turn.
	open      bool
	idle      bool          // The last take has found nothing, and nothing was added since.
	wake      chan struct{} // Signaled when an entry is added to an idle queue.
	nodeBytes *atomic.Int64 // Bytes in all queues of the node.
	// prepareBytes are those with priorityConsensus. The bulk channels of a peer share them, and so their limit.
	prepareBytes *atomic.Int64
}

func newQueue(nodeBytes *atomic.Int64) *queue {
	return &queue{wake: make(chan struct{}, 1), nodeBytes: nodeBytes, prepareBytes: new(atomic.Int64)}
}

// put queues an entry. It returns false if there is no connection or the queue is full.
func (q *queue) put(e entry, r priority) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.takes(e.size, r) {
		return false
	}
	*q.add(e.size, r) = e
	return true
}

// putFrame is put for a frame, which it copies only once.
func (q *queue) putFrame(m *vsr.Message, r priority) {
	size := frameSize(m)
	q.mu.Lock()
	if q.takes(size, r) {
		e := q.add(size, r)
		e.kind, e.size = recordFrame, size
		e.message = *m
	}
	q.mu.Unlock()
}

func (q *queue) takes(size int, r priority) bool {
	n, bytes := q.waiting[r].len(), q.bytes[r]+size
	if r == priorityConsensus {
		bytes = int(q.prepareBytes.Load()) + size
	}
	full := n >= countMax(r) || bytes > queueBytesMax || bytes > queueBytesMin && q.nodeBytes.Load() >= nodeBytesMax
	return q.open && (n == 0 || !full)
}

// isOpen reports whether there is a connection.
func (q *queue) isOpen() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.open
}

// force queues an entry regardless of the limits. The caller must limit such entries itself. It returns
// false if there is no connection.
func (q *queue) force(e entry, r priority) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.open {
		*q.add(e.size, r) = e
	}
	return q.open
}

// add returns an empty entry at the end of a priority, which the caller fills before it unlocks.
func (q *queue) add(size int, r priority) *entry {
	q.count(r, size)
	if q.idle {
		q.idle = false
		select {
		case q.wake <- struct{}{}:
		default:
		}
	}
	return q.waiting[r].push()
}

// count adds to the queued bytes of a priority.
func (q *queue) count(r priority, bytes int) {
	q.bytes[r] += bytes
	q.nodeBytes.Add(int64(bytes))
	if r == priorityConsensus {
		q.prepareBytes.Add(int64(bytes))
	}
}

// take moves the next entries to write from the queue to batch.
func (q *queue) take(batch []entry) []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.idle = q.bytesBefore(priorities) == 0
	if q.idle {
		clear(q.overtaken[:])
		return batch
	}
	batch = q.write(batch, priorityMetadata, batchCountMax)
	for r := priorityRepair; r > priorityConsensus; r-- {
		count := 1
		switch nothing := q.bytesBefore(r) == 0; {
		case nothing && r < priorityRepair:
			count = batchCountMax
		case !nothing && q.overtaken[r] < turnBytes:
			continue
		}
		q.overtaken[r] = 0
		batch = q.write(batch, r, count)
	}
	return q.write(batch, priorityConsensus, batchCountMax)
}

// bytesBefore returns the queued bytes of priorities higher than r.
func (q *queue) bytesBefore(r priority) (n int) {
	for before := range r {
		n += q.bytes[before]
	}
	return n
}

// write moves entries of one priority to batch, and counts their bytes towards the turns of lower
// priorities.
func (q *queue) write(batch []entry, r priority, count int) []entry {
	before := q.bytes[r]
	batch = q.move(batch, r, count)
	for behind := r + 1; behind < priorities; behind++ {
		q.overtaken[behind] += before - q.bytes[r]
	}
	return batch
}

func (q *queue) move(batch []entry, r priority, count int) []entry {
	w, n, size := &q.waiting[r], 0, 0
	for count = min(count, w.len()); n < count && (n == 0 || size+w.at(n).size <= batchBytesMax); n++ {
		size += w.at(n).size
	}
	if n == 0 {
		return batch
	}
	q.count(r, -size)
	return w.popInto(batch, n)
}

// reopen empties the queue, which from then on accepts entries if open is true.
func (q *queue) reopen(open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for r := range priorities {
		q.count(r, -q.bytes[r])
	}
	q.open, q.waiting, q.overtaken = open, [priorities]ring{}, [priorities]int{}
}
