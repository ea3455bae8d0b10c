package groups

import (
	"context"
	"time"

	"galgo/internal/sys/clock"
)

// A host has no task of its own. Whoever finds it free takes a turn: a caller of Run runs its own request, and a ticker the
// timeouts. Requests that arrive meanwhile are queued, and a new task runs them when the turn ends.

// pace says how often a group ticks: more often while it collects joins.
type pace int

const (
	stable pace = iota
	rebalancing
	paces
)

var tickIntervals = [paces]time.Duration{stable: 500 * time.Millisecond, rebalancing: 50 * time.Millisecond}

// Call is a request to a host. It may be used again after Coordinator.Run has returned without a refusal.
type Call[M Membership] struct {
	// Run is called in a turn of the host. It, or a later request or tick, calls Host.Respond once.
	Run func(*Host[M])

	// The lock of the coordinator guards these.
	done      clock.Signal // nil unless the caller waits
	responded bool
	abandoned bool
}

// Run runs a request on the host of a group and waits for the response. The caller has checked the user's permission.
//
// The response is held back until everything that the group has decided so far is committed, so no member ever sees state
// that a failover could lose. If the host ends first, Run returns its refusal, and aborted is true: the request may or may
// not have taken effect.
//
// ctx does not interrupt a write in the caller's own turn, because other requests depend on it.
func (c *Coordinator[M]) Run(ctx context.Context, name string, request *Call[M]) (_ Refusal, aborted bool) {
	*request = Call[M]{Run: request.Run}
	c.mu.Lock()
	h := c.hostOf(name)
	if h == nil {
		c.mu.Unlock()
		return Unavailable, false
	}
	h.queue = append(h.queue, request)
	free := h.beginTurn()
	c.mu.Unlock()
	if free {
		h.serve()
	}
	switch responded, ended := h.await(ctx, request); {
	case responded:
		return 0, false
	case ended:
		return h.refusal, true
	}
	return NotCoordinator, false
}

// Respond ends a request with the current batch.
func (h *Host[M]) Respond(request *Call[M]) { h.responses = append(h.responses, request) }

// Do is Coordinator.Run for a request whose response is a value.
func Do[M Membership, T any](ctx context.Context, c *Coordinator[M], name string, run func(h *Host[M], respond func(T))) (none T, _ Refusal, aborted bool) {
	var request struct {
		Call[M]
		response T
	}
	request.Run = func(h *Host[M]) {
		run(h, func(r T) {
			request.response = r
			h.Respond(&request.Call)
		})
	}
	refusal, aborted := c.Run(ctx, name, &request.Call)
	if refusal != 0 {
		return none, refusal, aborted
	}
	return request.response, 0, false
}

// await returns when the request has its response, the host has ended, or ctx has.
func (h *Host[M]) await(ctx context.Context, request *Call[M]) (responded, ended bool) {
	c := h.coordinator
	c.mu.Lock()
	if !request.responded && !h.ended {
		request.done = clock.NewSignal()
		waiting := h.waiting.PushBack(request)
		c.mu.Unlock()
		c.service.cfg.Clock.Wait(ctx, request.done, time.Time{})
		c.mu.Lock()
		h.waiting.Remove(waiting)
	}
	defer c.mu.Unlock()
	request.abandoned = true
	return request.responded, h.ended
}

// beginTurn reports whether the host was free. It is called with the lock of the coordinator held.
func (h *Host[M]) beginTurn() bool {
	free := !h.busy
	h.busy = true
	return free
}

// serve runs a batch of the queued requests, and ends the turn.
func (h *Host[M]) serve() {
	h.requested = true
	if h.beginBatch() {
		// Heartbeats may have queued up behind a slow write. They run before the tick, or their members would time out.
		if h.drainQueue() {
			h.group.Tick()
		}
		h.flush()
	}
	h.endTurn(false)
}

// tick applies the timeouts, and ends the turn. It leaves a write to another task, because other hosts wait for their ticks.
func (h *Host[M]) tick() {
	quiet := !h.requested
	h.requested = false
	if h.beginBatch() {
		if quiet {
			h.shedLoad()
		}
		if h.group.Tick(); h.group.Changed() || len(h.responses) > 0 {
			h.coordinator.tasks.Go(h.coordinator.service.cfg.Clock, h.serve)
			return
		}
	}
	h.endTurn(quiet)
}

// endTurn ends a host that has failed, or is quiet and idle. That of a group which is not stored need not be quiet, because no
// quota limits those. Any other gets its next turn from a new task or from a ticker.
func (h *Host[M]) endTurn(quiet bool) {
	c := h.coordinator
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx != h.ctx || h.refusal == 0 && (quiet || !h.Exists()) && h.group.Idle() && len(h.queue)+h.waiting.Len() == 0 {
		h.refusal = NotCoordinator
	}
	h.countExpecting()
	switch {
	case h.refusal != 0: // It stays busy, so it gets no further turn.
		h.ended = true
		delete(c.hosts, h.name)
		for e := h.waiting.Front(); e != nil; e = e.Next() {
			e.Value.(*Call[M]).done.Notify()
		}
	case len(h.queue) > 0:
		c.tasks.Go(c.service.cfg.Clock, h.serve)
	case h.group.Rebalancing():
		h.awaitTick(rebalancing)
	default:
		h.awaitTick(stable)
	}
}

// awaitTick frees the host. It is called with the lock of the coordinator held.
func (h *Host[M]) awaitTick(p pace) {
	h.busy, h.view = false, nil // Each host would keep another state of the metadata in memory.
	if h.due[p] {
		return
	}
	c, t := h.coordinator, &h.coordinator.tickers[p]
	h.due[p], t.due = true, append(t.due, h)
	if !t.running {
		t.running = true
		c.tasks.Go(c.service.cfg.Clock, func() { c.runTicker(h.ctx, p) })
	}
}

// ticker holds the hosts that wait for the next tick of one pace.
type ticker[M Membership] struct {
	due     []*Host[M]
	running bool
}

// smallGroupMax is the number of members up to which the ticker itself runs the timeouts of a group.
const smallGroupMax = 16

// runTicker runs until no host is due. When ctx has ended it ticks at once, which ends the hosts.
func (c *Coordinator[M]) runTicker(ctx context.Context, p pace) {
	for t := &c.tickers[p]; ; {
		clock.Sleep(ctx, c.service.cfg.Clock, tickIntervals[p])
		c.mu.Lock()
		due := t.due
		t.due, t.running = nil, len(due) > 0
		c.mu.Unlock()
		if len(due) == 0 {
			return
		}
		for _, h := range due {
			c.mu.Lock()
			h.due[p] = false
			free := h.beginTurn()
			c.mu.Unlock()
			if free && h.restored && h.members() <= smallGroupMax {
				h.tick()
			} else if free { // A restore or an assignment would delay the ticks of all others.
				c.tasks.Go(c.service.cfg.Clock, h.tick)
			}
		}
	}
}

// next returns the oldest queued request whose caller still waits, or nil.
func (h *Host[M]) next() *Call[M] {
	h.coordinator.mu.Lock()
	defer h.coordinator.mu.Unlock()
	for len(h.queue) > 0 {
		request := h.queue[0]
		if h.queue[0] = nil; len(h.queue) == 1 {
			h.queue = h.queue[:0] // The next request needs no allocation.
		} else {
			h.queue = h.queue[1:]
		}
		if !request.abandoned {
			return request
		}
	}
	return nil
}

// release wakes the callers whose responses are now committed.
func (c *Coordinator[M]) release(responses []*Call[M]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, request := range responses {
		request.responded = true
		request.done.Notify()
	}
}
