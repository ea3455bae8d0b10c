package sim

import (
	"fmt"
	"math/rand/v2"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// workPlan describes the workload of the clients.
type workPlan struct {
	think        int64 // µs between two requests of a client
	timeout      int64 // µs until a request times out
	latency      int64 // µs between client and node
	window       int   // concurrent sends of a client
	batchMax     int   // messages in a send
	payloadMax   int   // bytes in a message
	big          int   // one message in this many has up to 300 KiB
	saved        uint32
	bundles      bool // clients send several changes in one request
	forwarded    bool // the primary handles changes as if another node had forwarded them
	compression  bool // see world.compresses
	compaction   compactionPlan
	transactions transactionPlan
	rebalances   rebalancePlan
	queues       queuePlan
	expiry       uint64 // µs, of all topics; 0: never
	maxSize      uint64 // of all topics; 0: none
	producers    int    // producers that a partition tracks before it evicts one; 0: enough for all
	streams      int
	topics       int
	partitions   int
	weights      [works]int
	memory       int   // one topic in this many has durability memory
	twins        int   // during one request in this many, a second client logs in with the same ID; 0: never
	apps         int   // applications that use only the broker
	sharedApps   int   // applications with shared sessions
	heartbeat    int64 // µs between a broker's checks for members that have timed out
	replyTimeout int64 // µs that a broker waits for its backend
	hangUp       int   // one response in this many is lost with its connection
}

// work is a kind of client action.
type work int

const (
	workSend work = iota
	workSendIdempotent
	workPoll
	workStore
	workDelete
	workOffset
	workCreate
	workRemove
	workGrow
	workShrink
	workPurge
	workRename
	workGroup
	workLogin
	workLogout
	workUser
	workSweep
	workJoin
	workLeave
	workMemberPoll
	workSegments
	workRetain
	workCoordinate
	workTier
	works
)

func drawWork(rng *rand.Rand) workPlan {
	p := workPlan{
		think: between(rng, millisecond, 60*millisecond), timeout: between(rng, 300*millisecond, 5*second),
		latency: between(rng, 20, 2*millisecond), window: 1 + rng.IntN(8), batchMax: 1 + rng.IntN(12),
		payloadMax: 1 << rng.IntN(12), big: pick(rng, 0, 0, 20, 100), saved: uint32(1 + rng.IntN(60)),
		streams: 1 + rng.IntN(3), topics: 1 + rng.IntN(3), partitions: 1 + rng.IntN(3), hangUp: 20 + rng.IntN(200),
	}
	p.weights = [works]int{
		workSend: 20 + rng.IntN(40), workSendIdempotent: 20 + rng.IntN(60), workPoll: 10 + rng.IntN(40), workStore: rng.IntN(20),
		workDelete: rng.IntN(4), workOffset: rng.IntN(15), workCreate: 6 + rng.IntN(8), workRemove: rng.IntN(4), workGrow: rng.IntN(4),
		workShrink: rng.IntN(3), workPurge: rng.IntN(4), workRename: rng.IntN(3), workGroup: rng.IntN(5),
		workLogin: rng.IntN(4), workLogout: rng.IntN(2), workUser: 3 + rng.IntN(3), workSweep: rng.IntN(2),
		workJoin: 3 + rng.IntN(12), workLeave: rng.IntN(3), workMemberPoll: 10 + rng.IntN(40), workSegments: rng.IntN(5), workRetain: rng.IntN(4),
	}
	p.weights[workCoordinate] = p.weights[workOffset]
	p.expiry = pick(rng, 0, 0, uint64(100*millisecond), uint64(5*second))
	return p
}

// clientSet holds all clients and a record of every batch that they have sent.
type clientSet struct {
	w       *world
	clients []*client
	sends   []*sendRecord // by serial - 1
	twins   *rand.Rand

	producers   []*client // idempotent Kafka producers
	apps        []*client // See appConn and sharedConn.
	transactors []*client
	copier      *copier // nil unless the run makes backups
}

// client simulates one client program. It uses one node at a time, and moves to another when a
// request fails.
type client struct {
	w         *world
	clientSet *clientSet
	index     int
	id        galgo.ClientID
	rng       *rand.Rand
	node      *node
	session   session
	aim       vsr.GroupID // if not 0, the partition that its change is for
	changes   int         // pending metadata operations: at most one
	sending   []*sendRecord
	open      int            // pending requests
	guest     bool           // its user has no permissions
	actor     schema.Actor   // the user that it has logged in as
	fences    *groups.Fences // for its current node
}

func newClientSet(w *world) *clientSet {
	c := &clientSet{w: w, twins: stream(w.seed, partTwins)}
	for i := range w.plan.clients {
		rng := stream(w.seed, partClients<<32+part(i))
		cl := &client{w: w, clientSet: c, fences: new(groups.Fences), index: i, rng: rng, node: w.nodes[rng.IntN(len(w.nodes))], guest: i == 1 && w.seed%2 == 1}
		cl.id[0], cl.id[1] = byte(i+1), 0xC1
		c.clients = append(c.clients, cl)
	}
	return c
}

func (c *clientSet) begin() {
	for _, cl := range c.clients {
		cl.keepActing()
	}
}

// beginPrograms starts the clients that go through the broker.
func (c *clientSet) beginPrograms() {
	if c.w.mirrors == nil { // They would wait for the promotion.
		c.beginProducers()
	}
	c.beginApps()
	c.beginSharedApps()
	c.beginTransactors()
	c.w.rebalances.begin()
}

func (c *client) keepActing() {
	c.w.after(between(c.rng, 1, 2*c.w.plan.work.think), func() {
		if c.w.loadEnded {
			return
		}
		if c.mayAct() {
			c.act()
		}
		c.keepActing()
	})
}

// allowsRequests is false while a fault scenario needs the clients to be quiet.
func (n *nemesis) allowsRequests() bool {
	return n.scenario == nil || !n.scenario.noRequests && !n.scenario.onlyReads
}

func (c *client) mayAct() bool { return c.w.nemesis.allowsRequests() }

// act starts a random action.
func (c *client) act() {
	total := 0
	for _, weight := range c.w.plan.work.weights {
		total += weight
	}
	n := c.rng.IntN(total)
	for kind := range works {
		n -= c.w.plan.work.weights[kind]
		if n < 0 {
			c.do(kind)
			return
		}
	}
}

func (c *client) do(kind work) {
	if (kind == workCoordinate || kind == workTier) && !c.w.level().IsServed() { // The broker knows no earlier level.
		return
	}
	switch kind {
	case workSend, workSendIdempotent:
		c.send(kind == workSendIdempotent)
	case workPoll:
		c.poll()
	case workStore, workDelete:
		c.writeOffset(kind == workDelete)
	case workOffset:
		c.readOffset()
		if c.w.plan.isSpread() {
			c.describe()
		}
	case workMemberPoll:
		c.pollAsMember()
	case workCoordinate:
		c.coordinate()
	case workRetain:
		c.node.retain()
	case workLogin:
		c.login()
	case workLogout:
		c.logout()
	case workSweep:
		c.sweep()
	default:
		c.change(kind)
	}
}

// move switches to another node.
func (c *client) move() {
	if n := len(c.w.nodes); n > 1 {
		c.moveTo(c.w.nodes[(int(c.node.id)+1+c.rng.IntN(n-1))%n])
	}
}

// aimAt mostly switches to the primary of a group, if partitions are spread. A client that calls the engine would
// otherwise spend the run on looking for it.
func (c *client) aimAt(group vsr.GroupID) {
	if !c.w.plan.isSpread() || oneIn(c.rng, 4) {
		return
	}
	if n := c.w.primaryOf(group); n != nil && n != c.node {
		c.moveTo(n)
	}
}

// leader returns the primary of the metadata, as the node of the client knows it.
func (c *client) leader() (*node, bool) {
	if c.node.engine == nil {
		return nil, false
	}
	leader, known := c.node.engine.MetadataLeader()
	if !known {
		return nil, false
	}
	return c.w.nodes[leader], true
}

func (c *client) moveTo(n *node) { c.node, c.fences = n, new(groups.Fences) }

// backoff returns the delay before a retry.
func (c *client) backoff() int64 { return between(c.rng, millisecond, 100*millisecond) }

// attemptResult is how an attempt ended, as the client sees it.
type attemptResult uint8

const (
	responded      attemptResult = iota
	unsent                       // The node was down.
	unknownOutcome               // No response: the request may have been executed, or may be later.
)

// attempts are the requests that wait for a response from one process.
type attempts struct{ waiting []*attempt }

// attempt is one request to one node.
type attempt struct {
	over bool
	lost func()
}

// lose fails all pending attempts, as when their connections break.
func (a *attempts) lose(w *world) {
	waiting := a.waiting
	a.waiting = nil
	for _, at := range waiting {
		if !at.over {
			w.after(millisecond, at.lost)
		}
	}
}

func (a *attempts) add(at *attempt) {
	kept := a.waiting[:0]
	for _, old := range a.waiting {
		if !old.over {
			kept = append(kept, old)
		}
	}
	clear(a.waiting[len(kept):])
	a.waiting = append(kept, at)
}

// try sends one request to the client's node. It calls end once: with the response, or after a
// timeout or a lost connection. A second response to the same request fails the run. what is part
// of the trace hash.
func try[R any](c *client, what string, call func(*engine.Engine, func(R)), end func(R, attemptResult)) {
	w, n, p := c.w, c.node, &c.w.plan.work
	var none R
	at := &attempt{}
	finish := func(r R, f attemptResult) {
		if !at.over {
			at.over = true
			end(r, f)
		}
	}
	at.lost = func() {
		if !at.over {
			w.cover.ConnectionsLost++
			finish(none, unknownOutcome)
		}
	}
	w.after(between(c.rng, 1, p.latency), func() {
		if !n.open {
			finish(none, unsent)
			return
		}
		n.attempts.add(at)
		responses := 0
		call(n.engine, func(r R) {
			responses++
			if responses > 1 {
				w.fail("answers", "node %d responds twice: %s of client %d", n.id, what, c.index)
			}
			w.mark(markResponse, uint64(c.index), markText(what))
			if w.plan.faults[faultClient] && !w.faultsEnded && oneIn(c.rng, p.hangUp) {
				w.after(between(c.rng, 1, p.latency), at.lost)
				return
			}
			w.after(between(c.rng, 1, p.latency), func() { finish(r, responded) })
		})
	})
	w.after(p.timeout, func() {
		if !at.over {
			w.cover.TimeOuts++
			w.logf("client %d times out on n%d: %s", c.index, n.id, what)
			finish(none, unknownOutcome)
		}
	})
}

// begun and done count the pending requests.
func (c *client) begun() { c.open++ }

func (c *client) done() { c.open-- }

func (c *client) String() string { return fmt.Sprintf("client %d", c.index) }
