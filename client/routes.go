package client

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// The pause before the routes of a topic are read again doubles from the first value to the second, for as long as they
// stay the same. The first also precedes the first reading, so that a short-lived client opens no side connection.
const (
	routesPauseMin = time.Second
	routesPauseMax = 30 * time.Second
)

// route names the partition of a call that may go to its primary. The zero value keeps a call on the main connection.
type route struct {
	topic      topicKey
	partitions []uint32 // The first decides. A fetch has several, with the same primary unless it stays on the main connection.
}

// routes takes calls to the primaries of their partitions, on side connections. It does nothing until a server says that
// another node is the primary, which it does only while nodes lack partitions. No call waits for a route: it uses the
// main connection until there is a better one, and whenever that fails.
type routes struct {
	main   *connector
	calls  *dispatcher
	ctx    context.Context // ends when the client does
	active atomic.Bool
	tasks  sync.WaitGroup
	// catchingUp holds a token while the main connection's node is told of unseen.
	catchingUp chan struct{}

	mu     sync.Mutex
	off    bool // for ever
	topics map[topicKey]*topicRoutes
	sides  map[string]*side // by address
	// unseen has the partitions that were used on side connections since the last read on the main one.
	unseen map[topicKey]map[uint32]bool
}

type topicRoutes struct {
	primaries []string // addresses by partition; empty for the main connection
	due       time.Time
	pause     time.Duration
	reading   bool
}

func newRoutes(ctx context.Context, main *connector, calls *dispatcher) *routes {
	o := &main.opts
	return &routes{
		main: main, calls: calls, ctx: ctx, catchingUp: make(chan struct{}, 1), off: o.noRouting || o.dial != nil || !o.hasCredentials(),
		topics: map[topicKey]*topicRoutes{}, sides: map[string]*side{},
	}
}

// close waits for the goroutines, whose context must have ended.
func (r *routes) close() {
	r.disable()
	r.tasks.Wait()
}

func (r *routes) disable() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.off = true
}

// sideFor returns the open side connection to the primary of a partition, or nil. It begins to open a missing one.
func (r *routes) sideFor(topic topicKey, partition uint32) *side {
	if !r.active.Load() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.topics[topic]
	if r.off || t == nil || int64(partition) >= int64(len(t.primaries)) || t.primaries[partition] == "" {
		return nil
	}
	address := t.primaries[partition]
	s := r.sides[address]
	if s == nil {
		s = newSide(r, address)
		r.sides[address] = s
		r.tasks.Go(func() { r.keep(s, address) })
	}
	if !s.open.Load() {
		return nil
	}
	s.used.Store(true)
	return s
}

// keep runs a side connection, and keeps its place for a while after it has ended, which delays the next attempt.
func (r *routes) keep(s *side, address string) {
	if sleep(r.ctx, s.run(r, address)) == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.sides, address)
	}
}

// observe takes the result of an attempt of a call.
func (r *routes) observe(k *call, a *response) {
	elsewhere := a.header.Context == wire.ContextSpread
	if k.route.partitions == nil || k.side == nil && !elsewhere {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if k.side != nil {
		r.noteUnseen(k.route)
	}
	if r.off || !elsewhere {
		return
	}
	r.active.Store(true)
	topic, now := k.route.topic, time.Now()
	t := r.topics[topic]
	if t == nil {
		if len(r.topics) >= topicsCachedMax {
			clear(r.topics)
		}
		t = &topicRoutes{due: now.Add(routesPauseMin), pause: routesPauseMin}
		r.topics[topic] = t
	}
	if !t.reading && now.After(t.due) {
		t.reading = true
		r.tasks.Go(func() { r.read(topic, t) })
	}
}

// takeUnseen removes and returns the part of unseen that a read may concern. For a poll that is its partition id in every
// topic, because one topic has several keys.
func (r *routes) takeUnseen(read route) (taken map[topicKey]map[uint32]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if read.partitions == nil {
		taken, r.unseen = r.unseen, nil
		return taken
	}
	taken = map[topicKey]map[uint32]bool{}
	for topic, partitions := range r.unseen {
		if id := read.partitions[0]; partitions[id] {
			taken[topic] = map[uint32]bool{id: true}
			delete(partitions, id)
		}
	}
	return taken
}

// noteUnseen is called with the lock held. It forgets nothing that a client with up to topicsCachedMax topics has used.
func (r *routes) noteUnseen(used route) {
	if r.unseen[used.topic] == nil {
		if r.unseen == nil || len(r.unseen) >= topicsCachedMax {
			r.unseen = map[topicKey]map[uint32]bool{}
		}
		r.unseen[used.topic] = map[uint32]bool{}
	}
	for _, id := range used.partitions {
		r.unseen[used.topic][id] = true
	}
}

// topicNodes is what the routes need of the response to wire.CommandGetReplicas.
type topicNodes struct {
	Partitions []PartitionReplicas `json:"partitions"`
	Responding string              `json:"responding"`
	Nodes      []struct {
		Name      string `json:"name"`
		Address   string `json:"address"`
		TCP       uint16 `json:"tcp_port"`
		QUIC      uint16 `json:"quic_port"`
		WebSocket uint16 `json:"websocket_port"`
	} `json:"nodes"`
}

// primaries returns topicRoutes.primaries. Nodes behind one load balancer have the address of the responding one.
func (t *topicNodes) primaries(over Transport) (addresses []string) {
	of := map[string]string{}
	for _, n := range t.Nodes {
		if port := [...]uint16{TCP: n.TCP, QUIC: n.QUIC, WebSocket: n.WebSocket}[over]; port != 0 {
			of[n.Name] = net.JoinHostPort(n.Address, strconv.Itoa(int(port)))
		}
	}
	for _, p := range t.Partitions {
		address := of[p.Primary]
		if address == of[t.Responding] {
			address = ""
		}
		addresses = append(addresses, address)
	}
	return addresses
}

func (r *routes) read(topic topicKey, t *topicRoutes) {
	k := r.calls.newCall("get routes", wire.CommandGetReplicas, schema.TopicRequest{Stream: topic.stream, Topic: topic.topic})
	k.waits = true // It takes no slot from the program's calls.
	var nodes topicNodes
	if a, err := r.calls.do(r.ctx, k); err == nil {
		nodes, _ = decodeJSON[topicNodes](a.payload) // Without routes, calls use the main connection.
	}
	primaries := nodes.primaries(r.main.opts.transport)
	r.mu.Lock()
	defer r.mu.Unlock()
	t.pause = min(2*t.pause, routesPauseMax)
	if !slices.Equal(primaries, t.primaries) {
		t.pause = routesPauseMin
	}
	t.primaries, t.due, t.reading = primaries, time.Now().Add(t.pause), false
}

// catchUp precedes a call on the main connection. If that is a read, its node first learns what the client has written and
// read on side connections, so the client reads its writes, and its reads never go back. A fetch needs neither, because it
// names its offsets and is repeated.
func (r *routes) catchUp(ctx context.Context, k *call) {
	if command := k.header.Command; !r.active.Load() || k.waits || k.header.Operation != wire.OperationNonReplicated || command == wire.CommandPing || command == wire.CommandFetch {
		return
	}
	select {
	case r.catchingUp <- struct{}{}:
		defer func() { <-r.catchingUp }()
	case <-ctx.Done():
		return
	}
	for topic, partitions := range r.takeUnseen(k.route) {
		for part := range slices.Chunk(slices.Collect(maps.Keys(partitions)), wire.BarrierPartitionsMax) {
			barrier := r.calls.newCall("barrier", wire.CommandBarrier, wire.BarrierRequest{Stream: topic.stream, Topic: topic.topic, Partitions: part})
			barrier.waits = true // The caller may hold the last slot.
			if _, err := r.calls.do(ctx, barrier); err != nil && ctx.Err() != nil {
				r.mu.Lock()
				r.noteUnseen(route{topic, part}) // The next read tries again.
				r.mu.Unlock()
			}
		}
	}
}
