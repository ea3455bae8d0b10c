package remote

import (
	"cmp"
	"sync"
	"time"

	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// windowBytes limits the batches that the polls in flight to one node may return. It is half of what a link queues.
	windowBytes = 32 << 20
	// A poll gets a quarter of what is free in the first half of the window, within these bounds. So polls get shorter as
	// more of them are in flight, and the other half is left for those of the least size.
	pollBytesMin = 32 << 10
	pollBytesMax = 4 << 20
	// requestsMax limits the requests with several reads that are in flight to one node. Further reads wait, and share the next.
	requestsMax = 2
	// controlBytesMax is the size of the largest request that uses the control channel.
	controlBytesMax = 16 << 10

	// checkInterval is how often a request checks whether its response can still be expected.
	checkInterval = 200 * time.Millisecond
	// A poll may have to wait for the disk and for a repair. Other reads wait for an event loop, or for arrivalWait.
	pollTimeout = 10 * time.Second
	readTimeout = arrivalWait + time.Second
)

// link holds the reads on their way to one node. Reader.mu guards it.
type link struct {
	waiting  []*read // that can share a request
	requests int     // in flight, or about to be sent
	granted  int     // of windowBytes
}

func (r *Reader) send(to membership.NodeID, q *read) {
	switch {
	case q.What.IsPoll():
		r.sendPoll(to, q)
	case isAlone(q.What):
		r.call(to, []*read{q}, readTimeout, func(bool) {})
	default:
		r.enqueue(to, q)
	}
}

// sendPoll treats a node whose window is full as one that has refused the poll.
func (r *Reader) sendPoll(to membership.NodeID, q *read) {
	l := &r.links[to]
	r.mu.Lock()
	free := windowBytes - l.granted
	granted := pollBytesMin
	if q.Count > 1 { // The first message is returned whatever its size.
		granted = max(granted, min((free-windowBytes/2)/4, cmp.Or(q.Bytes, pollBytesMax), pollBytesMax))
	}
	if granted <= free {
		l.granted += granted
	}
	r.mu.Unlock()
	if granted > free {
		q.responded = true
		r.attempt(q)
		return
	}
	q.granted = granted
	r.call(to, []*read{q}, pollTimeout, func(bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		l.granted -= granted
	})
}

// enqueue sends a read a moment later, so that those which the caller starts together share a request.
func (r *Reader) enqueue(to membership.NodeID, q *read) {
	l := &r.links[to]
	r.mu.Lock()
	defer r.mu.Unlock()
	l.waiting = append(l.waiting, q)
	if len(l.waiting) == 1 && l.requests < requestsMax {
		l.requests++
		r.o.Clock.AfterFunc(0, func() { r.flush(to, true) })
	}
}

// flush sends the next request with waiting reads, in place of one that has ended. If that got no response, they go to
// other members instead.
func (r *Reader) flush(to membership.NodeID, responded bool) {
	l := &r.links[to]
	r.mu.Lock()
	n := len(l.waiting)
	if responded {
		n = min(n, readsMax)
	}
	reads := l.waiting[:n:n]
	l.waiting = l.waiting[n:]
	if n == 0 || !responded {
		l.waiting, l.requests = nil, l.requests-1
	}
	r.mu.Unlock()
	if responded && n > 0 {
		r.call(to, reads, readTimeout, func(responded bool) { r.flush(to, responded) })
		return
	}
	for _, q := range reads {
		r.finish(q, to, nil)
	}
}

// call sends one request. It calls ended when that is over, and then finishes the attempt of each read.
func (r *Reader) call(to membership.NodeID, reads []*read, timeout time.Duration, ended func(responded bool)) {
	request := make([]byte, 0, len(reads)*readSize)
	for _, q := range reads {
		sent := q.Read
		sent.Bytes = min(cmp.Or(max(q.Bytes, 0), q.granted), q.granted)
		request = appendRead(request, &sent)
	}
	done := func(response []byte) {
		results := decodeResponse(response, reads)
		ended(results != nil)
		for i, q := range reads {
			if results == nil {
				r.finish(q, to, nil)
			} else {
				r.finish(q, to, &results[i])
			}
		}
	}
	if to == r.o.Self {
		r.server.HandleCall(to, request, done)
		return
	}
	(&pendingCall{reader: r, to: to, left: timeout, done: done}).start(request)
}

// decodeResponse returns nil for a response that is empty or malformed.
func decodeResponse(b []byte, reads []*read) []backend.ReadResult {
	results := make([]backend.ReadResult, len(reads))
	for i, q := range reads {
		var err error
		results[i], b, err = cutResult(b, q.What)
		if err != nil {
			return nil
		}
	}
	if len(b) > 0 {
		return nil
	}
	return results
}

// pendingCall is a request to another node. A node that is cut off or paused keeps its connections for seconds, so the
// wait for the response also ends when the node stops responding to probes.
type pendingCall struct {
	reader *Reader
	to     membership.NodeID
	done   func(response []byte)

	mu     sync.Mutex
	over   bool
	left   time.Duration
	timer  clock.Timer
	cancel func()
}

func (c *pendingCall) start(request []byte) {
	channel := peer.Control
	if len(request) > controlBytesMax {
		channel = peer.Bulk
	}
	cancel := c.reader.o.Peers.Call(c.to, channel, peer.SubjectReads, nil, request, func(response []byte, _ error) {
		if c.end() {
			c.done(response)
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.cancel, c.timer = cancel, c.reader.o.Clock.AfterFunc(checkInterval, c.check)
	}
}

// end ends the wait, and reports whether the caller is the first to do so.
func (c *pendingCall) end() (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, c.over = !c.over, true
	if c.timer != nil {
		c.timer.Stop()
	}
	return first
}

func (c *pendingCall) check() {
	c.mu.Lock()
	c.left -= checkInterval
	waits := !c.over && c.left > 0 && c.reader.o.Connectivity.Responsive(c.to) && !c.reader.stopped.Load()
	if waits {
		c.timer.Reset(checkInterval)
	}
	c.mu.Unlock()
	if !waits && c.end() {
		c.cancel()
		c.done(nil)
	}
}
