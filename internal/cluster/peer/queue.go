package peer

import (
	"sync"

	"galgo/internal/vsr"
)

// priority is the priority of what waits on a lane.
type priority uint8

const (
	priorityConsensus priority = iota // frames that acknowledgements wait for
	priorityResponse                  // answers, which clients wait for
	priorityRequest                   // questions; their answers may wait for frames
	priorityRepair                    // frames that repair a replica that is behind
	priorities
)

// Bounds of what waits on a lane, for each rank. A single entry may be longer.
const (
	queueCountMax = 8192
	queueBytesMax = 64 << 20
)

// countMax bounds the entries of a rank. Answers have room for all questions that a peer may ask.
func countMax(r priority) int {
	if r == priorityResponse {
		return requestBytesMax / requestOverhead
	}
	return queueCountMax
}

// turnBytes is after how many bytes of higher ranks one entry of a lower rank is sent. So a
// replica that is behind catches up under load too.
const turnBytes = 4 << 20

// Bounds of one batch, which is written at once.
const (
	batchCountMax = 256
	batchBytesMax = 1 << 20
)

// entry is a record that waits to be written. The bytes that it refers to never change.
type entry struct {
	kind    recordKind
	message vsr.Message // of a frame
	head    []byte      // of all other kinds, with body behind it
	body    []byte
	size    int // in bytes, roughly
}

func frameEntry(m vsr.Message) entry {
	e := entry{kind: recordFrame, message: m, size: recordHeadSize + vsr.EnvelopeSize + 64}
	if m.Prepare != nil {
		e.size += vsr.HeaderSize + len(m.Prepare.Body)
	}
	if m.Rest != nil {
		e.size += len(m.Rest.Data) + len(m.Rest.Headers)*vsr.HeaderSize
	}
	return e
}

func dataEntry(kind recordKind, head, body []byte) entry {
	return entry{kind: kind, head: head, body: body, size: recordHeadSize + len(head) + len(body)}
}

// queue holds what waits to be written to a lane. While there is no connection it takes
// nothing, since that would be out of date when one comes.
type queue struct {
	mu        sync.Mutex
	waiting   [priorities]ring
	bytes     [priorities]int
	overtaken [priorities]int // bytes of higher ranks that were sent since an entry of this rank was
	open      bool
	wake      chan struct{} // holds a token when something waits
}

func newQueue() *queue { return &queue{wake: make(chan struct{}, 1)} }

// put queues an entry; false if there is no connection or no room.
func (q *queue) put(e entry, r priority) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := q.waiting[r].len()
	if !q.open || n > 0 && (n >= countMax(r) || q.bytes[r]+e.size > queueBytesMax) {
		return false
	}
	q.add(e, r)
	return true
}

// force queues an entry without a bound: the caller has one.
func (q *queue) force(e entry, r priority) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.open {
		q.add(e, r)
	}
}

func (q *queue) add(e entry, r priority) {
	q.waiting[r].push(e)
	q.bytes[r] += e.size
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take appends what to write next to batch, and removes it from the queue.
func (q *queue) take(batch []entry) []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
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

// bytesBefore counts the waiting bytes of higher ranks.
func (q *queue) bytesBefore(r priority) (n int) {
	for before := range r {
		n += q.bytes[before]
	}
	return n
}

// write moves entries of a rank to batch, and counts their bytes for the lower ranks.
func (q *queue) write(batch []entry, r priority, count int) []entry {
	before := q.bytes[r]
	batch = q.move(batch, r, count)
	for behind := r + 1; behind < priorities; behind++ {
		q.overtaken[behind] += before - q.bytes[r]
	}
	return batch
}

func (q *queue) move(batch []entry, r priority, count int) []entry {
	w, size := &q.waiting[r], 0
	for n := 0; w.len() > 0 && n < count && (n == 0 || size+w.first().size <= batchBytesMax); n++ {
		e := w.pop()
		size += e.size
		batch = append(batch, e)
	}
	q.bytes[r] -= size
	return batch
}

// reopen empties the queue. From now on it takes entries if open is true.
func (q *queue) reopen(open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.open, q.waiting, q.bytes, q.overtaken = open, [priorities]ring{}, [priorities]int{}, [priorities]int{}
}
