package router

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"galgo"
)

// queueKey names a queue: a client and the group that it writes to.
type queueKey struct {
	client galgo.ClientID
	group  uint64
}

// outcome is how one attempt to send a request ended.
type outcome uint8

const (
	outcomeDone        outcome = iota // the client has its answer
	outcomeRefusedHere                // this node does not lead, or has too much to do
	outcomeNotSent                    // no connection to the leader, or too much waits for it
	outcomeNotLeader                  // the other node does not lead, or cannot judge the request yet
	outcomeBusy                       // the other node leads, and has too much to do
	outcomeLost                       // it was sent, and nobody knows whether it was executed
)

const (
	// inFlightMax bounds the requests of a queue that are in flight.
	inFlightMax = 256
	pauseMin    = 5 * time.Millisecond
	pauseMax    = 100 * time.Millisecond // between two looks at who leads
	// A node that refused is asked again after a pause that doubles up to these bounds. A
	// request may be long, and a busy node must not spend its time on refusing it.
	refusedPauseMax = 250 * time.Millisecond
	busyPauseMin    = 20 * time.Millisecond
	busyPauseMax    = time.Second
)

// queuedRequest is a request in a queue.
type queuedRequest interface {
	send(to uint8, attempt uint64) // asks a node, and later calls queue.finished
	fail()                         // gives up, and tells the client
	number() uint64                // in the order of arrival
	deadline() *time.Time          // zero until the first refusal
}

// queue holds the requests of one client to one group in the order in which they came.
//
// It sends them in attempts. In an attempt all requests go to one node, in order, without
// waiting for answers. When one is refused, that node refuses all later ones of the attempt
// too (Gate, remoteOrder). When nothing is in flight any more, the refused requests go again,
// in order, in a new attempt, to the node that leads then.
type queue struct {
	router *Router
	key    queueKey
	shard  *queueShard // nil: a queue for one request, which no other joins

	mu       *sync.Mutex
	waiting  []queuedRequest // in order
	inFlight int
	refused  []queuedRequest // in this attempt, in order
	reason   outcome         // of the first refusal; outcomeDone: there was none
	attempt  uint64
	to       uint8 // node that the attempt goes to
	window   int   // bounds inFlight
	sending  bool  // sendWaiting runs, on another goroutine or further up this stack
	paused   bool  // the leader is being looked for, or a timer runs

	refusedBy    uint8 // this node is not asked again before notBefore
	notBefore    time.Time
	refusedPause time.Duration // the last one
	lookPause    time.Duration // between the last two looks at who leads
}

// queueShards is the number of locks that the queues share.
const queueShards = 16

// queueShard holds the queues that are not empty.
type queueShard struct {
	mu  sync.Mutex
	all map[queueKey]*queue
}

func (r *Router) newQueue(key queueKey, shard *queueShard, mu *sync.Mutex) *queue {
	return &queue{
		router: r, key: key, shard: shard, mu: mu, to: r.self, window: inFlightMax, attempt: r.attempts.Add(1),
	}
}

// enqueue puts a request at the end of the queue of its key. It sets *in to that queue while
// it holds the lock, as another goroutine may send the request right after.
func (r *Router) enqueue(key queueKey, v queuedRequest, in **queue) {
	s := &r.queues[(key.client[0]^byte(key.group))%queueShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.all[key]
	if q == nil {
		if s.all == nil {
			s.all = map[queueKey]*queue{}
		}
		q = r.newQueue(key, s, &s.mu)
		s.all[key] = q
	}
	q.waiting = append(q.waiting, v)
	*in = q
}

// queueOfOne returns a queue for one request whose order among others does not matter.
func (r *Router) queueOfOne(group uint64, v queuedRequest) *queue {
	q := r.newQueue(queueKey{group: group}, nil, new(sync.Mutex))
	q.waiting = append(q.waiting, v)
	return q
}

// sendWaiting sends what may be sent now. Only one goroutine at a time does so, which keeps
// the order. It also sends what others add meanwhile.
func (q *queue) sendWaiting() {
	q.mu.Lock()
	if q.sending {
		q.mu.Unlock()
		return
	}
	q.sending = true
	for q.reason == outcomeDone && !q.paused && len(q.waiting) > 0 && q.inFlight < q.window {
		v := q.waiting[0]
		q.waiting[0] = nil
		q.waiting = q.waiting[1:]
		q.inFlight++
		to, attempt := q.to, q.attempt
		q.mu.Unlock()
		v.send(to, attempt)
		q.mu.Lock()
	}
	q.sending = false
	var next func()
	switch {
	case q.inFlight > 0 || q.paused:
	case q.reason != outcomeDone:
		next = q.nextAttempt()
	case len(q.waiting) == 0 && q.shard != nil && q.shard.all[q.key] == q: // else another has its place already
		delete(q.shard.all, q.key)
	}
	q.mu.Unlock()
	if next != nil {
		next()
	}
}

// nothingRefused reports whether no request of this attempt was refused yet. All requests in
// flight belong to this attempt.
func (q *queue) nothingRefused() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.reason == outcomeDone
}

// finished takes the outcome of a request that was in flight.
func (q *queue) finished(v queuedRequest, o outcome) {
	q.record(v, o)
	q.sendWaiting()
}

// record notes an outcome. On this node that has to happen before the group's loop looks at
// the next write, which asks nothingRefused.
func (q *queue) record(v queuedRequest, o outcome) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inFlight--
	if o == outcomeDone {
		q.window, q.lookPause = min(2*q.window, inFlightMax), 0
		return
	}
	if q.reason == outcomeDone {
		q.reason = o
	}
	at, _ := slices.BinarySearchFunc(q.refused, v.number(), func(b queuedRequest, n uint64) int {
		if b.number() < n {
			return -1
		}
		return 1
	})
	q.refused = slices.Insert(q.refused, at, v)
}

// nextAttempt puts the refused requests back to the front. It returns what to do next, to be
// called without the lock.
func (q *queue) nextAttempt() func() {
	now := time.Now()
	reason := q.reason
	q.waiting, q.refused, q.reason = append(q.refused, q.waiting...), nil, outcomeDone
	q.attempt, q.paused = q.router.attempts.Add(1), true
	for _, v := range q.waiting {
		if d := v.deadline(); d.IsZero() {
			*d = now.Add(patience)
		}
	}
	if reason == outcomeRefusedHere {
		return func() { q.findLeader(true) }
	}
	least, most := pauseMin, refusedPauseMax
	switch reason {
	case outcomeBusy:
		least, most = busyPauseMin, busyPauseMax
		q.window = 1
	case outcomeNotSent:
		q.window = max(1, q.window/2)
	default:
		q.window = 1
	}
	if q.refusedBy != q.to {
		q.refusedBy, q.refusedPause = q.to, 0
	}
	q.refusedPause = min(max(2*q.refusedPause, least), most)
	q.notBefore = now.Add(jittered(q.refusedPause))
	return func() { q.pauseThen(func() { q.findLeader(false) }) }
}

func jittered(d time.Duration) time.Duration { return d/2 + rand.N(d) }

// pauseThen runs next after a pause, on another goroutine. The queue stays paused meanwhile:
// nobody else sends from it.
func (q *queue) pauseThen(next func()) {
	q.lookPause = min(max(2*q.lookPause, pauseMin), pauseMax)
	time.AfterFunc(jittered(q.lookPause), next)
}

// findLeader asks this node who leads the group.
func (q *queue) findLeader(refusedHere bool) {
	q.router.Leader(q.key.group, func(leader uint8, known bool) { q.leaderIs(leader, known, refusedHere) })
}

// leaderIs goes on with the leader, looks again after a pause, or gives up.
func (q *queue) leaderIs(leader uint8, known, refusedHere bool) {
	now := time.Now()
	q.mu.Lock()
	self := known && leader == q.router.self
	switch {
	case self && refusedHere: // it has too much to do, or will lead in a moment
		q.failAll()
		return
	case q.router.stopped.Load() || now.After(*q.waiting[0].deadline()):
		q.failAll()
		return
	case !known:
		q.mu.Unlock()
		q.pauseThen(func() { q.resume(q.router.self) })
		return
	case !self && leader == q.refusedBy && now.Before(q.notBefore):
		q.mu.Unlock()
		q.pauseThen(func() { q.findLeader(false) })
		return
	}
	q.mu.Unlock()
	q.resume(leader)
}

// resume ends the pause and sends to this node.
func (q *queue) resume(to uint8) {
	q.mu.Lock()
	q.to, q.paused = to, false
	q.mu.Unlock()
	q.sendWaiting()
}

// failAll gives up on all that waits. If only the first request failed, the others would
// overtake it. It is called with the lock, and unlocks.
func (q *queue) failAll() {
	all := q.waiting
	q.waiting, q.paused = nil, false
	q.mu.Unlock()
	for _, v := range all {
		v.fail()
	}
	q.sendWaiting()
}
