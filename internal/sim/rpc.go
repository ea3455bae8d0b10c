package sim

import (
	"slices"

	"galgo/internal/cluster/peer"
	"galgo/internal/vsr/membership"
)

// rpc implements router.Peers for one process. As with peer.Links, the requests on one channel of a
// connection arrive in order and at most once. A request is lost only together with its
// connection, and then all requests that wait for a response on it fail.
type rpc struct {
	from   *node
	conns  map[membership.NodeID]*rpcConn // By the node at the other end. Only looked up.
	closed bool                           // The process has ended.
}

// rpcConn is a connection to one process of another node.
type rpcConn struct {
	to      *node
	process int
	broken  bool
	pending []*rpcCall
	queues  map[peer.Channel][]func() // Requests in transit. Only looked up.
}

type rpcCall struct {
	done func([]byte, error) // Nil once it has been called or the call is canceled.
}

func (c *rpcCall) finish(response []byte, err error) {
	if done := c.done; done != nil {
		c.done = nil
		done(response, err)
	}
}

// Call implements router.Peers.
func (r *rpc) Call(to membership.NodeID, channel peer.Channel, subject uint8, head, body []byte, done func([]byte, error)) (cancel func()) {
	w, call := r.from.w, &rpcCall{done}
	c := r.connect(to)
	if c == nil {
		call.finish(nil, peer.ErrNotSent)
		return func() {}
	}
	if subject != peer.SubjectProbe {
		w.cover.Forwarded++
	}
	request := slices.Concat(head, body)
	w.markBytes(markFrame, uint64(r.from.id)<<8|uint64(to), request)
	c.pending = append(slices.DeleteFunc(c.pending, func(c *rpcCall) bool { return c.done == nil }), call)
	c.queues[channel] = append(c.queues[channel], func() {
		if !r.carries(c, r.from, c.to) {
			return
		}
		c.to.handleCall(r.from.id, subject, request, func(response []byte) {
			response = slices.Clone(response)
			r.from.w.after(r.delay(), func() {
				if r.carries(c, c.to, r.from) {
					r.from.after(0, func() {
						if !r.closed { // The node may have been restarted meanwhile.
							call.finish(response, nil)
						}
					})
				}
			})
		})
	})
	// Each event delivers the oldest request, so the order holds whatever the delays are.
	c.to.after(r.delay(), func() {
		deliver := c.queues[channel][0]
		c.queues[channel] = c.queues[channel][1:]
		deliver()
	})
	return func() { call.done = nil }
}

// connect returns the connection to a node, or nil if there is none and none can be made.
func (r *rpc) connect(id membership.NodeID) *rpcConn {
	w := r.from.w
	if r.closed || int(id) >= len(w.nodes) || id == r.from.id {
		return nil
	}
	if c := r.conns[id]; c != nil {
		return c
	}
	to := w.nodes[id]
	if to.engine == nil || w.net.isCut(r.from, to) || w.net.isCut(to, r.from) {
		return nil
	}
	r.conns[id] = &rpcConn{to: to, process: to.process, queues: map[peer.Channel][]func(){}}
	return r.conns[id]
}

// carries reports whether a connection delivers the next message. If not, the connection breaks.
func (r *rpc) carries(c *rpcConn, from, to *node) bool {
	w := r.from.w
	switch {
	case c.to.process != c.process || !w.faultsEnded && oneIn(w.net.calls, 4*w.plan.network.loss):
		r.disconnect(c.to.id, c)
	case w.net.isCut(from, to) && (w.faultsEnded || oneIn(w.net.calls, 4)): // Only a timeout reveals that packets are dropped.
		r.disconnectAfter(linkTimeout, c.to.id, c)
	case w.net.isCut(from, to):
		r.disconnect(c.to.id, c)
	}
	return !c.broken
}

// disconnect breaks a connection. The sender notices the break only after a delay, and keeps
// sending until then.
func (r *rpc) disconnect(id membership.NodeID, c *rpcConn) {
	if c != nil && !c.broken {
		r.disconnectAfter(between(r.from.w.net.calls, 0, 200*millisecond), id, c)
	}
}

// linkTimeout is the silence after which peer.Links closes a connection.
const linkTimeout = 6 * second

func (r *rpc) disconnectAfter(delay int64, id membership.NodeID, c *rpcConn) {
	if c.broken {
		return
	}
	c.broken = true
	if r.closed {
		return
	}
	// A slow node notices the break late. But the timer is not shortened when the slowness ends, and must not outlast the
	// time in which the cluster has to converge.
	r.from.after(min(delay, convergeTimeout/2/r.from.slow), func() { r.close(id, c) })
}

// close ends a broken connection, and fails its requests.
func (r *rpc) close(id membership.NodeID, c *rpcConn) {
	if r.conns[id] != c {
		return
	}
	delete(r.conns, id)
	for _, call := range c.pending {
		if call.done != nil {
			r.from.w.cover.ForwardsLost++
		}
		call.finish(nil, peer.ErrLost)
	}
}

// closeBrokenConnections ends them without waiting for their timeouts. A node that was slow when one broke may not notice
// it for a minute, and is cut off until then, although the idle cluster has converged.
func (w *world) closeBrokenConnections() {
	for _, n := range w.nodes {
		for id := range membership.NodeID(len(w.nodes)) {
			if c := n.rpc.conns[id]; c != nil && c.broken {
				n.rpc.close(id, c)
			}
		}
	}
}

func (r *rpc) delay() int64 {
	w := r.from.w
	return between(w.net.calls, w.plan.network.delayMin, w.plan.network.delayMax)
}
