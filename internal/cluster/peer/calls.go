package peer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"galgo/internal/vsr/membership"
)

// Errors of Links.Call.
var (
	// ErrNotSent means that the request was never sent, so the peer has not executed it.
	ErrNotSent = errors.New("peer: request not sent: the node is not connected, or its queue is full")
	// ErrLost means that the request may have been sent, but no response will arrive. Its outcome
	// is unknown.
	ErrLost = errors.New("peer: the connection was lost before the response arrived; the outcome is unknown")
)

// requestsMax limits the number of pending requests to all peers together.
const requestsMax = 1 << 16

// calls tracks the requests of this node that are waiting for a response.
type calls struct {
	mu      sync.Mutex
	next    uint64 // Starts at a random value, so that a response to an earlier process matches no request.
	pending map[uint64]call
	bytes   [membership.NodesMax]int // Size of the pending requests, by peer.
}

type call struct {
	to   membership.NodeID
	size int
	done func(response []byte, err error)
}

func newCalls() *calls { return &calls{next: rand.Uint64(), pending: map[uint64]call{}} }

// begin registers a request and assigns its ID. It returns false if too many are pending.
func (c *calls) begin(to membership.NodeID, size int, done func([]byte, error)) (id uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size += requestOverhead
	if len(c.pending) >= requestsMax || c.bytes[to] > 0 && c.bytes[to]+size > requestBytesMax {
		return 0, false
	}
	c.next++
	c.pending[c.next] = call{to, size, done}
	c.bytes[to] += size
	return c.next, true
}

// beginUnlimited registers a request that counts towards no limit of bytes.
func (c *calls) beginUnlimited(to membership.NodeID, done func([]byte, error)) (id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next++
	c.pending[c.next] = call{to: to, done: done}
	return c.next
}

// remove deletes a pending request. The caller holds c.mu.
func (c *calls) remove(id uint64, q call) {
	delete(c.pending, id)
	c.bytes[q.to] -= q.size
}

// end removes a request without calling done. It returns false if the request has already
// completed.
func (c *calls) end(id uint64) (call, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q, ok := c.pending[id]
	if ok {
		c.remove(id, q)
	}
	return q, ok
}

// forget discards the callback of a request. The request counts towards the limits until it
// completes or fails.
func (c *calls) forget(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q, ok := c.pending[id]; ok {
		q.done = func([]byte, error) {}
		c.pending[id] = q
	}
}

// complete passes a response to the callback of its request. It ignores a response from any peer
// other than the one that the request was sent to.
func (c *calls) complete(from membership.NodeID, id uint64, response []byte) {
	c.finish(from, id, response, nil)
}

// fail completes a request with ErrLost.
func (c *calls) fail(from membership.NodeID, id uint64) { c.finish(from, id, nil, ErrLost) }

func (c *calls) finish(from membership.NodeID, id uint64, response []byte, err error) {
	c.mu.Lock()
	q, ok := c.pending[id]
	ok = ok && q.to == from
	if ok {
		c.remove(id, q)
	}
	c.mu.Unlock()
	if ok {
		q.done(response, err)
	}
}

// failAll completes all requests to a peer with ErrLost, in the order in which they were sent.
func (c *calls) failAll(to membership.NodeID) {
	var ids []uint64
	over := map[uint64]call{}
	c.mu.Lock()
	for id, q := range c.pending {
		if q.to == to {
			ids = append(ids, id)
			over[id] = q
			c.remove(id, q)
		}
	}
	last := c.next
	c.mu.Unlock()
	slices.SortFunc(ids, func(a, b uint64) int { return cmp.Compare(last-b, last-a) }) // IDs wrap around.
	for _, id := range ids {
		over[id].done(nil, ErrLost)
	}
}

// shortBody is the size in bytes of the largest response that uses the control channel.
const shortBody = 16 << 10

// Call sends a request to a peer. Requests on one channel arrive in the order in which they were
// sent. done is called once, on any goroutine, with the response, ErrNotSent or ErrLost, and must
// not block. After cancel, done is no longer called, but the request counts towards the limits
// until it completes or fails, as it does at the peer.
func (l *Links) Call(to membership.NodeID, channel Channel, subject uint8, head, body []byte, done func(response []byte, err error)) (cancel func()) {
	nothing := func() {}
	if int(to) >= len(l.peers) || to == l.o.Self {
		done(nil, ErrNotSent)
		return nothing
	}
	id, ok := l.calls.begin(to, callHeadSize+len(head)+len(body), done)
	if !ok {
		done(nil, ErrNotSent)
		return nothing
	}
	b := make([]byte, 0, callHeadSize+len(head))
	b = append(binary.LittleEndian.AppendUint64(b, id), subject)
	if !l.peers[to].out[channel].queue.put(dataEntry(recordCall, append(b, head...), body), priorityRequest) {
		if _, ok := l.calls.end(id); ok {
			done(nil, ErrNotSent)
		}
		return nothing
	}
	return func() { l.calls.forget(id) }
}

// respond queues the response to a peer's request. If the connection breaks, the response is lost
// and the peer fails its request. If the queue is full, respond sends a recordLost instead, which
// tells the peer that the outcome is unknown.
func (k *link) respond(id uint64, response []byte) {
	head := binary.LittleEndian.AppendUint64(nil, id)
	e, channel := dataEntry(recordResponse, head, response), Control
	if e.size > shortBody {
		channel = Bulk
	}
	if !k.out[channel].queue.put(e, priorityResponse) {
		k.out[Control].queue.force(dataEntry(recordLost, head, nil), priorityResponse)
	}
}
