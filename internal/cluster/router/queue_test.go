package router

import (
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	queuestate "galgo/internal/partition/queue"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr/membership"
)

// heldPeers keep each question until the test answers it.
type heldPeers struct {
	asked chan held
}

type held struct {
	to      membership.NodeID
	channel peer.Channel
	request uint64
	attempt uint64
	answer  func([]byte, error)
}

func (p *heldPeers) Call(to membership.NodeID, channel peer.Channel, subject uint8, head, body []byte, done func([]byte, error)) func() {
	h := held{to: to, channel: channel, answer: done}
	_, attempt, rest, _ := cutAttempt(slices.Concat(head, body))
	h.attempt = attempt
	if subject == peer.SubjectSend {
		req, _, _ := decodeSend(rest)
		h.request = req.Request
	} else {
		req, _, _ := decodeWrite(peer.SubjectStoreOffset, rest)
		h.request = req.Request
	}
	p.asked <- h
	return func() {}
}

// withHeldPeers is a router of node 0 that leads nothing, and whose questions the test answers.
func withHeldPeers(leader ...int) (*Router, *heldPeers, *fakeNode) {
	p := &heldPeers{asked: make(chan held, 1000)}
	n := &fakeNode{codes: []galgo.Code{refused}, leader: leader, told: map[uint64]uint64{}}
	return newRouter(n, 0, p), p, n
}

var stored = appendSendReply(nil, &partition.SendReply{Op: 1})

// The writes of a client to a group are forwarded at once, in order. When some are refused,
// they go again, in order. Writes of other clients or to other groups do not wait for them.
//
// It fails without this: a new attempt begins only when all answers of the last one are there.
func TestWritesOfAClientKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p, _ := withHeldPeers(1)
		onResponse := make(chan uint64, 10)
		send := func(client byte, group, request uint64) {
			r.Send(partition.SendRequest{Client: galgo.ClientID{client}, Group: group, Request: request}, func(partition.SendReply) { onResponse <- request })
		}
		send(1, 5, 1)
		send(1, 5, 2)
		r.Write(partition.WriteHeader{Client: galgo.ClientID{1}, Group: 5, Request: 3}, partition.StoreOffset{}, func(partition.OffsetReply) { onResponse <- 3 })
		first, second, third := <-p.asked, <-p.asked, <-p.asked
		for i, h := range []held{first, second, third} {
			if h.request != uint64(i+1) || h.attempt != first.attempt || h.channel != peer.Bulk {
				t.Fatalf("asked %+v, want %d in the attempt of the first, %d", h, i+1, first.attempt)
			}
		}
		send(2, 5, 9)
		send(1, 6, 8)
		if a, b := <-p.asked, <-p.asked; a.request != 9 || b.request != 8 {
			t.Errorf("asked %d and %d: others wait", a.request, b.request)
		}
		first.answer(stored, nil)
		send(1, 5, 4)
		fourth := <-p.asked
		third.answer(nil, nil)
		time.Sleep(time.Minute / 60)
		if len(p.asked) > 0 {
			t.Errorf("asked %+v again while one before it is under way", <-p.asked)
		}
		fourth.answer(nil, nil)
		second.answer(nil, nil)
		var again []held
		for len(again) < 3 {
			h := <-p.asked
			again = append(again, h)
			h.answer(stored, nil) // of an offset this is malformed: its outcome is open
		}
		if again[0].request != 2 || again[1].request != 3 || again[2].request != 4 || again[0].attempt <= first.attempt {
			t.Errorf("asked again: %+v", again)
		}
		for want := uint64(1); want <= 4; want++ {
			if got := <-onResponse; got != want {
				t.Errorf("%d was answered, want %d", got, want)
			}
		}
		synctest.Wait()
		left := 0
		for i := range r.queues {
			left += len(r.queues[i].all)
		}
		if left != 2 {
			t.Errorf("%d queues are left, want the 2 with requests in them", left)
		}
	})
}

// A busy leader is asked again after longer and longer pauses, until the request times out. A new
// leader is asked at once.
func TestBusyLeaderIsSpared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p, n := withHeldPeers(1)
		var onResponse atomic.Uint32
		code := func() galgo.Code { return galgo.Code(onResponse.Load()) }
		asks := 0
		ask := func(answer []byte, until func() bool) {
			onResponse.Store(99)
			r.Send(partition.SendRequest{Client: galgo.ClientID{1}, Group: 5}, func(v partition.SendReply) { onResponse.Store(uint32(v.Code)) })
			for asks = 0; !until(); {
				select {
				case h := <-p.asked:
					asks++
					h.answer(answer, nil)
				case <-time.After(time.Millisecond):
				}
			}
		}
		began := time.Now()
		ask([]byte{reasonBusy}, func() bool { return code() != 99 })
		if took := time.Since(began); code() != refused || asks < 5 || asks > 20 || took < retryTimeout || took > retryTimeout+time.Second {
			t.Errorf("code %d after %d sends and %v", code(), asks, took)
		}
		ask(nil, func() bool { return code() != 99 })
		if code() != refused || asks < 20 || asks > 70 {
			t.Errorf("who does not lead is asked %d times, code %d", asks, code())
		}
		began = time.Now()
		ask([]byte{reasonBusy}, func() bool { return time.Since(began) > 5*time.Second })
		n.mu.Lock()
		n.leader = []int{2}
		n.mu.Unlock()
		began = time.Now()
		for h := (held{}); h.to != 2; {
			if h = <-p.asked; h.to == 2 {
				h.answer(stored, nil)
			} else {
				h.answer([]byte{reasonBusy}, nil)
			}
		}
		if took := time.Since(began); took > 3*pauseMax/2 {
			t.Errorf("the new leader is asked after %v", took)
		}
	})
}

// A refusal says whether the node leads and is busy, or does not lead.
func TestRefusalsSayWhy(t *testing.T) {
	for leader, want := range map[int]outcome{1: outcomeBusy, 0: outcomeNotLeader, -1: outcomeNotLeader} {
		n := &fakeNode{codes: []galgo.Code{refused}, leader: []int{leader}}
		b := newRouter(n, 1, nil)
		var got []outcome
		answer := func(a []byte) { got = append(got, refusalOf(a)) }
		b.HandleCall(0, peer.SubjectSend, append(appendSend(appendAttempt(nil, 1, 1), &partition.SendRequest{Group: 5}, 0), oneMessage()...), answer)
		b.HandleCall(0, peer.SubjectStoreOffset, appendWrite(appendAttempt(nil, 1, 1), &partition.WriteHeader{Group: 5}, partition.StoreOffset{}), answer)
		b.HandleCall(0, peer.SubjectMetadata, appendMetadata(nil, &metadata.Request{}), answer)
		if !slices.Equal(got, []outcome{want, want, want}) {
			t.Errorf("the leader is %d: refused with %v, want %d", leader, got, want)
		}
	}
}

// A node that refuses a forwarded write refuses the later ones of the same client, group and
// attempt. Writes of a new attempt are admitted.
//
// It fails without this: the number of queues that are remembered as refused is bounded.
func TestGuestsDoNotOvertake(t *testing.T) {
	var all remoteOrder
	at := func(process uint64, client byte, attempt uint64) *remoteWrite {
		return &remoteWrite{order: &all, from: 1, process: process, key: queueKey{galgo.ClientID{client}, 5}, attempt: attempt}
	}
	admits := func(w *remoteWrite, want bool, what string) {
		t.Helper()
		if w.Admit() != want {
			t.Errorf("%s: admitted is %v", what, !want)
		}
	}
	at(7, 1, 3).refuse()
	admits(at(7, 1, 3), false, "one behind it")
	admits(at(7, 2, 3), true, "another queue")
	admits(at(7, 1, 4), true, "the next attempt")
	admits(at(7, 1, 4), true, "one behind that")
	if len(all.nodes[1].refused) != 0 {
		t.Error("an attempt that is over is remembered")
	}
	for i := range refusedMax + 1 {
		w := at(7, 1, 10)
		w.key.group = uint64(i)
		w.refuse()
	}
	if n := len(all.nodes[1].refused); n > refusedMax {
		t.Errorf("%d queues are remembered", n)
	}
	admits(at(7, 1, 10), false, "an attempt as old as those that are not remembered")
	admits(at(7, 1, 11), true, "a later attempt")
	admits(at(8, 1, 2), true, "another process")
	if w := (&remoteWrite{order: &all, from: 2, process: 7, key: queueKey{galgo.ClientID{1}, 5}, attempt: 3}); !w.Admit() {
		t.Error("another node is refused")
	}
}

// lossy is three nodes, one of which leads a group, with links that lose questions and answers.
type lossy struct {
	mu      sync.Mutex // guards rng, inboxes and inFlight: the pauses of routers end beside the test
	rng     *rand.Rand
	leader  int
	log     []uint64 // the sends in order; one that came twice is there once
	known   map[uint64]bool
	nodes   [3]*lossyNode
	wires   [3][3]*link
	refusal int // number of the next sends that are refused
}

func (c *lossy) draw(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

type lossyNode struct {
	*fakeNode
	net    *lossy
	self   int
	router *Router
	inbox  []func()
}

// link is the connection from one node to another: first in, first out, until it breaks.
type link struct {
	to       *lossyNode
	from     membership.NodeID
	life     int
	inFlight []*question
}

type question struct {
	subject uint8
	bytes   []byte // nil: delivered, and not answered yet
	done    func([]byte, error)
}

// post has the node call f in one of its next steps.
func (n *lossyNode) post(f func()) {
	n.net.mu.Lock()
	n.inbox = append(n.inbox, f)
	n.net.mu.Unlock()
}

// next takes the first function from the inbox; nil if there is none.
func (n *lossyNode) next() func() {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	if len(n.inbox) == 0 {
		return nil
	}
	f := n.inbox[0]
	n.inbox = n.inbox[1:]
	return f
}

func (n *lossyNode) SendAll(sends []partition.Send) { eachSend(sends, n.Send) }

func (n *lossyNode) Send(req partition.SendRequest, done func(partition.SendReply)) {
	n.post(func() {
		c := n.net
		switch {
		case c.leader != n.self:
			done(partition.SendReply{Code: refused})
		case c.known[req.Request]:
			done(partition.SendReply{Op: 1})
		case c.refusal > 0:
			c.refusal--
			done(partition.SendReply{Code: refused})
		case req.Gate != nil && !req.Gate.Admit():
			done(partition.SendReply{Code: refused})
		default:
			c.log = append(c.log, req.Request)
			c.known[req.Request] = true
			done(partition.SendReply{Op: 1})
		}
	})
}

func (n *lossyNode) Leader(_ uint64, done func(membership.NodeID, bool)) {
	n.post(func() {
		if n.net.draw(5) == 0 {
			done(0, false)
		} else {
			done(membership.NodeID(n.net.leader), true)
		}
	})
}

// peersOf are the links of one node to the others.
type peersOf struct {
	net  *lossy
	self int
}

func (p *peersOf) Call(to membership.NodeID, _ peer.Channel, subject uint8, head, body []byte, done func([]byte, error)) func() {
	if p.net.draw(20) == 0 {
		done(nil, peer.ErrNotSent)
		return func() {}
	}
	w := p.net.wires[p.self][to]
	p.net.mu.Lock()
	w.inFlight = append(w.inFlight, &question{subject, slices.Concat(head, body), done})
	p.net.mu.Unlock()
	return func() {}
}

// step makes one thing happen: a node works, a link delivers or breaks, the leader changes.
func (c *lossy) step() {
	a, b, what := c.draw(3), c.draw(3), c.draw(600)
	if what%3 > 0 {
		if f := c.nodes[a].next(); f != nil {
			f()
			return
		}
	}
	switch {
	case a != b && c.wires[a][b].step(c):
	case what < 3:
		c.leader = c.draw(3)
	case what < 9:
		c.refusal = c.draw(4)
	}
}

// step delivers the first question on a link, or breaks the link. It reports false if no
// question was on it.
func (w *link) step(c *lossy) bool {
	c.mu.Lock()
	if len(w.inFlight) == 0 {
		c.mu.Unlock()
		return false
	}
	if c.rng.IntN(30) == 0 {
		over := w.inFlight
		w.inFlight, w.life = nil, w.life+1
		c.mu.Unlock()
		for _, f := range over {
			f.done(nil, peer.ErrLost)
		}
		return true
	}
	i := slices.IndexFunc(w.inFlight, func(f *question) bool { return f.bytes != nil })
	if w.inFlight[0].bytes == nil || i < 0 {
		c.mu.Unlock()
		return true // the first one waits for its answer; those behind it are delivered after that
	}
	f, life := w.inFlight[i], w.life
	bytes := f.bytes
	f.bytes = nil
	c.mu.Unlock()
	w.to.router.HandleCall(w.from, f.subject, bytes, func(answer []byte) {
		c.mu.Lock()
		here := w.life == life
		if here {
			w.inFlight = slices.DeleteFunc(w.inFlight, func(o *question) bool { return o == f })
		}
		c.mu.Unlock()
		if here {
			f.done(answer, nil)
		}
	})
	return true
}

// The numbered sends of a client are stored once each, in order, whatever is lost or refused on
// the way and whoever leads.
//
// It fails without this: this node, too, refuses the writes that follow a refused one in the
// same attempt.
func TestOrderOverLinksThatLose(t *testing.T) {
	for seed := range testenv.Rounds(uint64(300)) {
		synctest.Test(t, func(t *testing.T) {
			c := &lossy{rng: rand.New(rand.NewPCG(seed, 1)), leader: int(seed % 3), known: map[uint64]bool{}}
			for i := range c.nodes {
				n := &lossyNode{fakeNode: &fakeNode{told: map[uint64]uint64{}}, net: c, self: i}
				n.router = newRouter(n, membership.NodeID(i), &peersOf{c, i})
				c.nodes[i] = n
			}
			for i := range c.wires {
				for j := range c.wires[i] {
					c.wires[i][j] = &link{to: c.nodes[j], from: membership.NodeID(i)}
				}
			}
			const each = 30
			sent := [2]uint64{}
			var onResponse, failed atomic.Int64
			for deadline := time.Now().Add(retryTimeout / 2); onResponse.Load() < 2*each && time.Now().Before(deadline); {
				for client := range uint64(2) {
					if sent[client] < each && c.draw(4) == 0 {
						sent[client]++
						id := client*1000 + sent[client]
						c.nodes[client].router.Send(partition.SendRequest{
							Client: galgo.ClientID{byte(client + 1)}, Group: 5, Request: id, Idempotent: true, Batch: oneMessage(),
						}, func(v partition.SendReply) {
							onResponse.Add(1)
							if v.Code != accepted && v.Code != refused && v.Code != open {
								failed.Add(1)
							}
						})
					}
				}
				for range 5 {
					c.step()
				}
				if c.draw(4) == 0 {
					time.Sleep(time.Millisecond)
					synctest.Wait()
				}
			}
			if n := onResponse.Load(); n < 2*each {
				t.Errorf("seed %d: %d of %d are answered", seed, n, 2*each)
			}
			if n := failed.Load(); n > 0 {
				t.Errorf("seed %d: %d are answered with codes that no send has", seed, n)
			}
			last := [2]uint64{}
			for _, id := range c.log {
				if client := id / 1000; id <= last[client] {
					t.Errorf("seed %d: %d comes after %d", seed, id, last[client])
				} else {
					last[client] = id
				}
			}
			for _, n := range c.nodes {
				n.router.Stop()
			}
			time.Sleep(time.Minute) // requests in flight end
			synctest.Wait()
		})
	}
}

// When the first request of a queue times out, all behind it fail too. Otherwise they would
// overtake it.
func TestWhoGivesUpIsNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p, _ := withHeldPeers(1)
		var over []time.Duration
		began := time.Now()
		send := func() {
			r.Send(partition.SendRequest{Client: galgo.ClientID{1}, Group: 5}, func(partition.SendReply) { over = append(over, time.Since(began)) })
		}
		send()
		second := false
		for time.Since(began) < 2*retryTimeout {
			select {
			case h := <-p.asked:
				h.answer([]byte{reasonBusy}, nil)
			case <-time.After(time.Millisecond):
			}
			if !second && time.Since(began) > retryTimeout/2 {
				second = true
				send()
			}
		}
		synctest.Wait() // A timer has appended, and the passing of time alone orders nothing.
		if len(over) != 2 || over[0] != over[1] {
			t.Errorf("given up after %v", over)
		}
	})
}

// slowPeers block in Ask for request 1 until the test releases it.
type slowPeers struct {
	entered, release chan struct{}
	mu               sync.Mutex
	asked            []uint64
}

func (p *slowPeers) Call(_ membership.NodeID, _ peer.Channel, _ uint8, head, body []byte, done func([]byte, error)) func() {
	_, _, rest, _ := cutAttempt(slices.Concat(head, body))
	req, _, _ := decodeSend(rest)
	if req.Request == 1 {
		close(p.entered)
		<-p.release
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = append(p.asked, req.Request)
	return func() {}
}

// One goroutine at a time sends from a queue. Two would reorder the requests.
func TestOneAsksForALine(t *testing.T) {
	p := &slowPeers{entered: make(chan struct{}), release: make(chan struct{})}
	r := newRouter(&fakeNode{codes: []galgo.Code{refused}, leader: []int{1}}, 0, p)
	send := func(request uint64) {
		r.Send(partition.SendRequest{Client: galgo.ClientID{1}, Group: 5, Request: request}, func(partition.SendReply) {})
	}
	over := make(chan struct{})
	go func() { send(1); close(over) }()
	<-p.entered
	send(2)
	close(p.release)
	<-over
	if !slices.Equal(p.asked, []uint64{1, 2}) {
		t.Errorf("asked in the order %v", p.asked)
	}
}

// openRequest stays in flight until the test records its outcome.
type openRequest struct {
	n     uint64
	until time.Time
	sent  bool
}

func (r *openRequest) send(membership.NodeID, uint64) { r.sent = true }
func (r *openRequest) fail()                          {}
func (r *openRequest) number() uint64                 { return r.n }
func (r *openRequest) deadline() *time.Time           { return &r.until }

// Two requests of a queue end at the same moment. The first goroutine removes the empty queue,
// and a new one takes its place. The second goroutine must not remove the new one: a third
// queue would begin beside it, and writes would overtake each other.
func TestForgottenLineForgetsNoOther(t *testing.T) {
	r := newRouter(&fakeNode{leader: []int{1}}, 0, nil)
	key := queueKey{galgo.ClientID{1}, 5}
	var first, second, third *queue
	a, b, c, d := &openRequest{n: 1}, &openRequest{n: 2}, &openRequest{n: 3}, &openRequest{n: 4}
	r.enqueue(key, a, &first)
	r.enqueue(key, b, &first)
	first.sendWaiting()
	first.record(a, outcomeDone) // on two goroutines, at the same moment
	first.record(b, outcomeDone)
	first.sendWaiting() // the first goroutine
	r.enqueue(key, c, &second)
	second.sendWaiting()
	first.sendWaiting() // the second
	r.enqueue(key, d, &third)
	third.sendWaiting()
	if !c.sent || !d.sent {
		t.Fatal("a write is not sent")
	}
	if third != second {
		t.Error("one client has two queues to one group at a time")
	}
}

// queuingNode takes sends, and leaves their admission to the test.
type queuingNode struct {
	*fakeNode
	gates   []partition.Gate
	replies []func(partition.SendReply)
}

func (n *queuingNode) SendAll(sends []partition.Send) { eachSend(sends, n.Send) }

func (n *queuingNode) Send(req partition.SendRequest, done func(partition.SendReply)) {
	n.gates, n.replies = append(n.gates, req.Gate), append(n.replies, done)
}

// A shard refuses the end of a burst while its beginning still waits in the queue.
func TestALocalRefusalStopsOnlyLaterWrites(t *testing.T) {
	n := &queuingNode{fakeNode: &fakeNode{leader: []int{0}}}
	r := newRouter(n, 0, nil)
	for range 3 {
		r.Send(partition.SendRequest{Client: galgo.ClientID{1}, Group: 5}, func(partition.SendReply) {})
	}
	n.replies[1](partition.SendReply{Code: refused})
	if earlier, later := n.gates[0].Admit(), n.gates[2].Admit(); !earlier || later {
		t.Errorf("the earlier write is admitted: %t; the later one: %t", earlier, later)
	}
}

func TestARemoteRefusalStopsOnlyLaterWrites(t *testing.T) {
	var all remoteOrder
	at := func(arrival uint64) *remoteWrite {
		return &remoteWrite{order: &all, process: 7, attempt: 3, arrival: arrival}
	}
	for _, arrival := range []uint64{4, 2, 5} {
		at(arrival).refuse()
	}
	if earlier, later := at(1).Admit(), at(3).Admit(); !earlier || later {
		t.Errorf("the earlier write is admitted: %t; the later one: %t", earlier, later)
	}
}

// lossyPeers lose the response to the first op of a queue.
type lossyPeers struct{ repeated []bool }

func (p *lossyPeers) Call(_ membership.NodeID, _ peer.Channel, subject uint8, head, _ []byte, done func([]byte, error)) func() {
	_, _, rest, _ := cutAttempt(head)
	_, body, _ := decodeWrite(subject, rest)
	if p.repeated = append(p.repeated, body.(partition.QueueOp).Repeated); len(p.repeated) == 1 {
		done(nil, io.EOF)
	} else {
		done(appendOffsetReply(nil, &partition.OffsetReply{Op: 1}), nil)
	}
	return func() {}
}

func TestTheRetryOfAQueueOpSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, done := new(lossyPeers), make(chan struct{})
		r := newRouter(&fakeNode{codes: []galgo.Code{refused}, leader: []int{1}, told: map[uint64]uint64{}}, 0, p)
		r.Write(partition.WriteHeader{Group: 5}, partition.QueueOp{Op: new(queuestate.Op)}, func(partition.OffsetReply) { close(done) })
		if <-done; !slices.Equal(p.repeated, []bool{false, true}) {
			t.Errorf("the attempts are marked %v", p.repeated)
		}
	})
}
