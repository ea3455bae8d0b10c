package peer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"galgo/internal/vsr"
)

// Errors of a question.
var (
	// ErrNotSent: the question was never sent, so the peer has done nothing.
	ErrNotSent = errors.New("peer: there is no connection to the node, or too much waits for it")
	// ErrLost: the question was sent, and no answer will come. The peer may have handled it.
	ErrLost = errors.New("peer: the connection was lost before the answer came")
)

// requestsMax bounds the number of questions that wait for their answers.
const requestsMax = 1 << 16

// calls are the questions of this node that wait for their answers.
type calls struct {
	mu      sync.Mutex
	next    uint64 // begins at random, so that an answer to an earlier process matches nothing
	pending map[uint64]call
	bytes   [vsr.ReplicasMax]int // of the pending questions, by the peer that was asked
}

type call struct {
	to   uint8
	size int
	done func(answer []byte, err error)
}

func newCalls() *calls { return &calls{next: rand.Uint64(), pending: map[uint64]call{}} }

// begin registers a question and gives it a number; false if too many are pending.
func (c *calls) begin(to uint8, size int, done func([]byte, error)) (id uint64, ok bool) {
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

// remove is called under the lock.
func (c *calls) remove(id uint64, q call) {
	delete(c.pending, id)
	c.bytes[q.to] -= q.size
}

// end removes a question without calling done; false if done was called already.
func (c *calls) end(id uint64) (call, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q, ok := c.pending[id]
	if ok {
		c.remove(id, q)
	}
	return q, ok
}

// forget replaces done by nothing. The question still counts until it is answered or lost.
func (c *calls) forget(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q, ok := c.pending[id]; ok {
		q.done = func([]byte, error) {}
		c.pending[id] = q
	}
}

// complete ends a question with its answer. An answer from another peer than the one that was
// asked is ignored.
func (c *calls) complete(from uint8, id uint64, answer []byte) { c.finish(from, id, answer, nil) }

// fail ends a question whose answer will not come.
func (c *calls) fail(from uint8, id uint64) { c.finish(from, id, nil, ErrLost) }

func (c *calls) finish(from uint8, id uint64, answer []byte, err error) {
	c.mu.Lock()
	q, ok := c.pending[id]
	ok = ok && q.to == from
	if ok {
		c.remove(id, q)
	}
	c.mu.Unlock()
	if ok {
		q.done(answer, err)
	}
}

// failAll ends all questions to a peer with ErrLost, in the order in which they were asked.
func (c *calls) failAll(to uint8) {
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
	slices.SortFunc(ids, func(a, b uint64) int { return cmp.Compare(last-b, last-a) }) // the numbers wrap
	for _, id := range ids {
		over[id].done(nil, ErrLost)
	}
}

// shortBody is the largest answer, in bytes, that goes on the control lane.
const shortBody = 16 << 10

// Call sends a question to a peer. Questions on one lane arrive in the order in which they were
// asked. done is called once, from any goroutine, with the answer, ErrNotSent or ErrLost; it
// must not block. After cancel, done is not called any more, but the question still counts
// towards the bounds until it is answered or lost, as it does at the peer.
func (l *Links) Call(to uint8, channel Channel, subject uint8, head, body []byte, done func(answer []byte, err error)) (cancel func()) {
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

// respond sends the answer to a question of the peer. If the connection breaks the answer is
// lost, and the peer notices that. If there is no room for the answer, the peer is told that
// it is lost: the question may have been handled.
func (k *link) respond(id uint64, answer []byte) {
	head := binary.LittleEndian.AppendUint64(nil, id)
	e, channel := dataEntry(recordResponse, head, answer), Control
	if e.size > shortBody {
		channel = Bulk
	}
	if !k.out[channel].queue.put(e, priorityResponse) {
		k.out[Control].queue.force(dataEntry(recordLost, head, nil), priorityResponse)
	}
}
