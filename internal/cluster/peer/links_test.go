package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"galgo/internal/sys/buffer"
	"galgo/internal/sys/freeport"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// recorder is a handler that records its calls. It answers a request with the subject and the
// request itself, and never answers subject 0.
type recorder struct {
	mu       sync.Mutex
	frames   []vsr.Message
	down     []membership.NodeID
	asked    int
	outlived uint64
}

func (r *recorder) Deliver(frames []membership.Frame, done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range frames {
		if f.Prepare != nil {
			f.Prepare.Memory.Hold()
		}
		r.frames = append(r.frames, f.Message)
	}
	done()
}

func frameEntry(m vsr.Message) entry {
	return entry{kind: recordFrame, message: m, size: frameSize(&m)}
}

func (r *recorder) HandleCall(_ membership.NodeID, subject uint8, request []byte, respond func([]byte)) {
	r.mu.Lock()
	r.asked++
	r.mu.Unlock()
	if subject != 0 {
		respond(append([]byte{subject}, request...))
	}
}

func (r *recorder) StatusChanged(membership.NodeID) {}

func (r *recorder) LinkDown(replica membership.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = append(r.down, replica)
}

func (r *recorder) NewerBootSeen(boot uint64, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outlived = max(r.outlived, boot)
}

// holds waits until a condition on what was recorded holds.
func (r *recorder) holds(t *testing.T, what string, f func() bool) {
	t.Helper()
	for start := time.Now(); ; time.Sleep(time.Millisecond) {
		r.mu.Lock()
		ok := f()
		r.mu.Unlock()
		if ok {
			return
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("it never came to this: %s", what)
		}
	}
}

// node is the links of a node, with what they have delivered.
type node struct {
	*Links
	*recorder
	stop func()
}

func options(self membership.NodeID, addresses ...string) Options {
	o := Options{Cluster: [16]byte{1}, ClusterName: "c", Self: self, Log: slog.New(slog.DiscardHandler)}
	for i, a := range addresses {
		o.Nodes = append(o.Nodes, Node{fmt.Sprint("n", i), a})
	}
	return o
}

func mustNew(t *testing.T, o Options) node {
	t.Helper()
	r := &recorder{}
	l, err := New(o, r)
	if err != nil {
		t.Fatal(err)
	}
	l.SetState(100, 100, Joined)
	return node{Links: l, recorder: r}
}

func run(t *testing.T, o Options, listener net.Listener) node {
	t.Helper()
	n := mustNew(t, o)
	n.begin(t, listener)
	return n
}

// begin runs a node.
func (n *node) begin(t *testing.T, listener net.Listener) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx, listener) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	t.Cleanup(n.stop)
}

func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// pair runs two nodes that are connected.
func pair(t *testing.T, change func(*Options)) (a, b node) {
	t.Helper()
	ports, err := freeport.Take(2) // a node that restarts listens on the same port
	if err != nil {
		t.Fatal(err)
	}
	la, lb := listen(t, freeport.Loopback(ports[0])), listen(t, freeport.Loopback(ports[1]))
	oa, ob := options(0, la.Addr().String(), lb.Addr().String()), options(1, la.Addr().String(), lb.Addr().String())
	if change != nil {
		change(&oa)
		change(&ob)
	}
	a, b = run(t, oa, la), run(t, ob, lb)
	a.await(t, 1)
	b.await(t, 0)
	return a, b
}

// await waits until all channels to a peer take frames.
func (n node) await(t *testing.T, peer membership.NodeID) {
	t.Helper()
	n.holds(t, fmt.Sprintf("connected to %d", peer), func() bool {
		return !slices.ContainsFunc(n.peers[peer].out, func(o *outgoing) bool { return !o.queue.isOpen() }) && n.Status(peer).Connected
	})
}

func prepare(op vsr.Op, size int) *vsr.Prepare {
	p := &vsr.Prepare{Header: vsr.Header{Group: 7, Op: op, Timestamp: uint64(op)}, Body: slices.Repeat([]byte{byte(op)}, size)}
	p.Finalize()
	return p
}

// Frames arrive unchanged, and in order on each channel.
func TestFrames(t *testing.T) {
	a, b := pair(t, nil)
	sizes := []int{0, 100, bodyCopied, bodyCopied + 1, 16 << 10, bodyCopiedTLS + 1, readBuffer, allocFirst, 5 << 20}
	for i, size := range sizes {
		p := prepare(vsr.Op(i+1), size)
		a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, To: 1, Op: p.Op, Identity: p.Identity, Prepare: p}})
		a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageCommit, To: 1, Op: p.Op, Beat: uint64(i + 1)}})
	}
	b.holds(t, "all frames are there", func() bool { return len(b.frames) == 2*len(sizes) })
	var beat uint64
	var op vsr.Op
	for _, m := range b.frames {
		switch m.Kind {
		case vsr.MessageCommit:
			beat++
			if m.Beat != beat || m.From != 0 {
				t.Errorf("beat %d of %d, want %d", m.Beat, m.From, beat)
			}
		case vsr.MessagePrepare:
			op++
			if m.Op != op || len(m.Prepare.Body) != sizes[op-1] {
				t.Errorf("op %d with %d bytes, want %d", m.Op, len(m.Prepare.Body), op)
			}
		}
	}
}

// Tests poison memory at its last release.
func TestMemoryOfAPrepareIsReleasedOnBothSides(t *testing.T) {
	a, b := pair(t, nil)
	p := prepare(1, 16<<10)
	p.Body, p.Memory = buffer.Join(p.Body)
	p.Memory.Hold()
	a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, To: 1, Op: p.Op, Identity: p.Identity, Prepare: p}})
	b.holds(t, "the prepare is there", func() bool { return len(b.frames) == 1 })
	a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageChunk, To: 1, Rest: &vsr.Rest{}}})
	b.holds(t, "the next frame of its channel is there", func() bool { return len(b.frames) == 2 })
	for side, p := range map[string]*vsr.Prepare{"sent": p, "received": b.frames[0].Prepare} {
		held := p.CheckBody(p.Body)
		p.Memory.Release()
		if released := p.CheckBody(p.Body); held != nil || released == nil {
			t.Errorf("the %s body: %v while the test holds it, and %v afterwards", side, held, released)
		}
	}
}

// A short frame is decoded in the buffer of the connection, which the next ones overwrite.
func TestShortFramesKeepTheirData(t *testing.T) {
	a, b := pair(t, nil)
	const sizes = 2 * shortFrameMax
	data := func(i int) []byte { return slices.Repeat([]byte{byte(i)}, 1+i%sizes) }
	for i := range 2 * sizes {
		a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageChunk, To: 1, Rest: &vsr.Rest{Data: data(i)}}})
		if i%64 == 0 || i == 2*sizes-1 { // A full queue would drop frames.
			b.holds(t, "the frames are there", func() bool { return len(b.frames) == i+1 })
		}
	}
	for i, m := range b.frames {
		if !slices.Equal(m.Data, data(i)) {
			t.Fatalf("frame %d has the data %x", i, m.Data)
		}
	}
}

// Requests of any length are answered, and those to a peer that is gone end.
//
// It fails without this: when a connection breaks, the requests to that peer end, and the core is
// told.
func TestRequests(t *testing.T) {
	a, b := pair(t, nil)
	type outcome struct {
		response []byte
		err      error
	}
	ask := func(to membership.NodeID, subject uint8, head, body []byte) chan outcome {
		c := make(chan outcome, 2)
		a.Call(to, Channel(len(body)%2), subject, head, body, func(response []byte, err error) { c <- outcome{response, err} })
		return c
	}
	for _, size := range []int{0, 10, shortBody, 3 << 20} {
		body := slices.Repeat([]byte{9}, size)
		got := <-ask(1, 5, []byte("head"), body)
		if want := "\x05head" + string(body); string(got.response) != want || got.err != nil {
			t.Errorf("a request of %d bytes is answered with %d, %v", size, len(got.response), got.err)
		}
	}
	if got := <-ask(0, 1, nil, nil); !errors.Is(got.err, ErrNotSent) {
		t.Errorf("asking oneself: %v", got.err)
	}
	open := ask(1, 0, nil, nil)
	b.stop()
	if got := <-open; !errors.Is(got.err, ErrLost) {
		t.Errorf("the one that was asked is gone: %v", got.err)
	}
	a.holds(t, "told that the link is down", func() bool { return slices.Contains(a.down, 1) })
	for {
		if got := <-ask(1, 1, nil, nil); errors.Is(got.err, ErrNotSent) {
			break
		}
	}
	if n := len(a.calls.pending); n != 0 {
		t.Errorf("%d requests are kept", n)
	}
}

// A response counts once, and only from the peer that was asked.
//
// It fails without any of these:
//   - the numbers of requests begin at random, so no two processes use the same
//   - requests that wait for responses are bounded in number, and in bytes for each peer
func TestResponsesThatNobodyWaitsFor(t *testing.T) {
	c := newCalls()
	told := 0
	id, _ := c.begin(1, 10, func([]byte, error) { told++ })
	c.complete(2, id, nil)
	if told != 0 || len(c.pending) != 1 {
		t.Error("another replica answered")
	}
	c.complete(1, id, nil)
	c.complete(1, id, nil)
	c.failAll(1)
	if told != 1 || c.bytes[1] != 0 {
		t.Errorf("told %d times, %d bytes are under way", told, c.bytes[1])
	}
	if _, ok := c.begin(2, requestBytesMax+1, nil); !ok {
		t.Error("a long request is never sent")
	}
	if _, ok := c.begin(2, 1, nil); ok {
		t.Error("the bytes of requests are not bounded")
	}
	if _, ok := c.begin(3, requestBytesMax-requestOverhead, nil); !ok {
		t.Error("a node has too much to answer, and another is not asked")
	}
	if a, b := newCalls(), newCalls(); a.next == b.next {
		t.Error("two processes use the same request IDs")
	}
	c.next = 5
	for len(c.pending) < requestsMax {
		c.pending[uint64(len(c.pending)+10)] = call{}
	}
	if _, ok := c.begin(1, 1, nil); ok {
		t.Error("requests are not bounded")
	}
}

// prepareFrame returns a prepare from node 0 to node 1.
func prepareFrame(group vsr.GroupID, op vsr.Op) membership.Frame {
	p := &vsr.Prepare{Header: vsr.Header{Group: group, Op: op}, Body: []byte{1}}
	p.Finalize()
	return membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, Group: group, To: 1, Op: op, Identity: p.Identity, Prepare: p}}
}

// Each bulk channel has its own reader: while one is stopped, the others deliver the prepares of their groups, in order.
func TestBulkChannelsAreIndependent(t *testing.T) {
	a, b := pair(t, func(o *Options) { o.BulkChannels = 3 })
	var stopped *incoming
	b.holds(t, "the channel is accepted", func() bool {
		b.peers[0].mu.Lock()
		defer b.peers[0].mu.Unlock()
		stopped = b.peers[0].in[Bulk+1]
		return stopped != nil
	})
	const groups, ops = 2 * bulkChannelsMax, 50
	stopped.delivering.Lock()
	resume := sync.OnceFunc(stopped.delivering.Unlock)
	defer resume()
	for op := range vsr.Op(ops) {
		for group := range vsr.GroupID(groups) {
			a.Send(prepareFrame(group+1, op+1))
		}
	}
	b.holds(t, "the other channels have delivered", func() bool { return len(b.frames) == (groups-2)*ops })
	resume()
	b.holds(t, "all have delivered", func() bool { return len(b.frames) == groups*ops })
	last := map[vsr.GroupID]vsr.Op{}
	for _, m := range b.frames {
		if last[m.Group]++; m.Op != last[m.Group] {
			t.Fatalf("group %d has op %d, want %d", m.Group, m.Op, last[m.Group])
		}
	}
}

func TestBulkChannelsShareTheLimitOnPrepares(t *testing.T) {
	o := options(0, "a:1", "b:1")
	o.BulkChannels = bulkChannelsMax
	n := mustNew(t, o)
	for _, out := range n.peers[1].out {
		out.queue.reopen(true)
	}
	body := make([]byte, 1<<20)
	for group := range vsr.GroupID(400) {
		n.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, Group: group + 1, To: 1, Prepare: &vsr.Prepare{Body: body}}})
	}
	if got := n.queued.Load(); got > queueBytesMax || got < queueBytesMax/2 {
		t.Errorf("%d bytes are queued, want nearly %d", got, queueBytesMax)
	}
}

// A node that restarts is connected again, with its new phase and boot number.
func TestReconnect(t *testing.T) {
	a, b := pair(t, nil)
	b.stop()
	a.holds(t, "told that the link is down", func() bool { return slices.Contains(a.down, 1) && !a.Status(1).Connected })
	again := mustNew(t, b.o)
	again.SetState(200, 100, Formatted)
	again.begin(t, listen(t, b.o.Nodes[1].Address))
	a.await(t, 1)
	a.holds(t, "the phase is heard", func() bool { return a.Status(1).Phase == Formatted })
	again.SetState(201, 100, Joined)
	a.holds(t, "the change is heard", func() bool {
		return a.Status(1) == Status{Connected: true, Phase: Joined, Boot: 201, Accepted: true}
	})
}

// When two processes run as the same replica, the earlier one is told, and nothing from it is
// delivered any more.
func TestHigherBootReplacesLower(t *testing.T) {
	a, b := pair(t, nil)
	o := b.o
	o.Nodes = slices.Clone(o.Nodes)
	o.Nodes[1].Address = "127.0.0.1:0" // of no use: both run at once
	later := mustNew(t, o)
	later.SetState(300, 200, Joined)
	later.begin(t, listen(t, "127.0.0.1:0"))
	b.holds(t, "the earlier process learns of the later", func() bool { return b.outlived == 300 })
	a.holds(t, "the later process is connected", func() bool { return a.Status(1).Connected && a.Status(1).Boot == 300 })
	var first vsr.Message
	a.holds(t, "the later process is heard", func() bool {
		later.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageSuspect, From: 1, To: 0, View: 77}})
		b.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageSuspect, From: 1, To: 0, View: 66}})
		if len(a.frames) > 0 {
			first = a.frames[0]
		}
		return len(a.frames) > 0
	})
	if first.View != 77 {
		t.Errorf("heard view %d, from the earlier process", first.View)
	}
}

// When a peer connects with another boot number, its earlier connections are closed on both
// channels.
func TestConnectionsOfOtherBootsAreClosed(t *testing.T) {
	n := mustNew(t, options(0, "a:1", "b:1"))
	k := n.peers[1]
	old, other := net.Pipe()
	k.connected(newIncoming(k, Bulk, 100, old), Joined)
	k.connected(newIncoming(k, Control, 90, nil), Empty)
	other.SetReadDeadline(time.Now().Add(time.Second))
	if _, err := other.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the connection of another boot number: %v", err)
	}
	if k.in[Bulk] != nil || k.seen.Boot != 100 {
		t.Errorf("it still counts; highest boot number %d", k.seen.Boot)
	}
}

// A process that has not joined does not replace a connected one that has, of the same replica.
func TestUnjoinedProcessReplacesNoJoinedOne(t *testing.T) {
	n := mustNew(t, options(0, "a:1", "b:1"))
	k := n.peers[1]
	live, _ := net.Pipe()
	other, _ := net.Pipe()
	if !k.connected(newIncoming(k, Control, 100, live), Joined) {
		t.Fatal("not connected")
	}
	for _, channel := range []Channel{Control, Bulk} {
		for _, phase := range []Phase{Empty, Formatted} {
			if k.connected(newIncoming(k, channel, 200, other), phase) || n.Status(1) != (Status{Connected: true, Phase: Joined, Boot: 100}) {
				t.Errorf("one that is %v took the place over %v: %+v", phase, channel, n.Status(1))
			}
		}
	}
	k.disconnected(k.in[Control])
	if !k.connected(newIncoming(k, Control, 200, other), Empty) {
		t.Error("not connected, although the one that ran is gone")
	}
}

// A record that does not belong on a connection ends it, and nothing behind it is delivered.
//
// It fails without any of these:
//   - a frame must come from the replica of the handshake
//   - a frame must be for this replica
//   - a frame must be of the connection's channel
//   - a record must match its checksum
func TestRecordsThatEndAConnection(t *testing.T) {
	frame := func(m vsr.Message) entry { return frameEntry(m) }
	commit := vsr.Message{Kind: vsr.MessageCommit, From: 1, To: 0}
	p := prepare(1, 10)
	torn := dataEntry(recordState, make([]byte, stateSize), nil)
	for _, c := range []struct {
		name  string
		entry entry
		spoil func([]byte)
	}{
		{"of another replica", frame(vsr.Message{Kind: vsr.MessageCommit, From: 2, To: 0}), nil},
		{"for another replica", frame(vsr.Message{Kind: vsr.MessageCommit, From: 1, To: 2}), nil},
		{"of a process that has not joined", frame(vsr.Message{Kind: vsr.MessageCommit, From: 1, To: 0, Boot: 101}), nil},
		{"on the wrong channel", frame(vsr.Message{Kind: vsr.MessagePrepare, From: 1, To: 0, Op: 1, Identity: p.Identity, Prepare: p}), nil},
		{"a torn frame", frame(commit), func(b []byte) { b[len(b)-1]++ }},
		{"a torn record", torn, func(b []byte) { b[len(b)-1]++ }},
		{"an unknown kind", torn, func(b []byte) { b[4] = byte(recordKinds) }},
		{"too long", torn, func(b []byte) { b[3] = 0xff }},
		{"too short", torn, func(b []byte) { b[0]-- }},
		{"something where zeros belong", torn, func(b []byte) { b[6] = 1 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			la := listen(t, "127.0.0.1:0")
			a := run(t, options(0, la.Addr().String(), "127.0.0.1:1", "127.0.0.1:1"), la)
			b := mustNew(t, options(1, la.Addr().String(), "127.0.0.1:1", "127.0.0.1:1"))
			conn, err := net.Dial("tcp", la.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := b.dialerHandshake(conn, 0, Control); err != nil {
				t.Fatal(err)
			}
			head, body := appendRecord(nil, &c.entry)
			bytes := append(head, body...)
			if c.spoil != nil {
				c.spoil(bytes)
			}
			good := frameEntry(vsr.Message{Kind: vsr.MessageSuspect, From: 1, To: 0})
			head, _ = appendRecord(nil, &good)
			conn.Write(append(bytes, head...)) // nothing that follows is heard
			a.holds(t, "the connection is ended", func() bool { return slices.Contains(a.down, 1) })
			a.stop()
			if len(a.frames) > 0 {
				t.Errorf("delivered %v", a.frames)
			}
		})
	}
}

// A reader waits while too much of what it read is not handled.
//
// It fails without any of these:
//   - what was read and is not handled yet is bounded
//   - closing the window ends the wait for room
func TestWindow(t *testing.T) {
	w := newWindow(10)
	if !w.acquire(20) {
		t.Fatal("nothing is under way, and a long record has no room")
	}
	if w.tryAcquire(1) {
		t.Error("taken beyond the window")
	}
	got := make(chan bool)
	go func() { got <- w.acquire(10) }()
	w.release(20)
	if !<-got {
		t.Error("no room after it was given back")
	}
	go func() { got <- w.acquire(10) }()
	w.close()
	if <-got {
		t.Error("taken although the window was closed")
	}
}
