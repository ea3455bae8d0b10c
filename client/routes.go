package client

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/clock"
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
	main    *connector
	calls   *dispatcher
	ctx     context.Context // ends when the client does
	active  atomic.Bool
	tasks   sync.WaitGroup
	barrier readBarrier

	mu     sync.Mutex
	off    bool // for ever
	topics map[topicKey]*topicRoutes
	sides  map[string]*side // by address
}

type topicRoutes struct {
	primaries []string // addresses by partition; empty for the main connection
	due       time.Time
	pause     clock.Backoff
	reading   bool
}

func newRoutes(ctx context.Context, main *connector, calls *dispatcher) *routes {
	o := &main.opts
	return &routes{
		main: main, calls: calls, ctx: ctx, off: o.noRouting || o.dial != nil || !o.hasCredentials(),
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
	if k.side != nil {
		r.barrier.note(k.route)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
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
		t = new(topicRoutes)
		t.due = now.Add(t.pause.Next(routesPauseMin, routesPauseMax))
		r.topics[topic] = t
	}
	if !t.reading && now.After(t.due) {
		t.reading = true
		r.tasks.Go(func() { r.read(topic, t) })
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
	if !slices.Equal(primaries, t.primaries) {
		t.pause.Reset()
	}
	t.primaries, t.due, t.reading = primaries, time.Now().Add(t.pause.Next(routesPauseMin, routesPauseMax)), false
}
