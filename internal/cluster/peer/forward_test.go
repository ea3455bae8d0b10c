package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// leading is a node that leads a group. Each request is a send: it becomes a prepare, and is
// answered when the peer has acknowledged that. So it is for two nodes of three when the third is
// away.
type leading struct {
	recorder
	links   *Links
	self    membership.NodeID
	mu      sync.Mutex
	op      vsr.Op
	pending map[vsr.Op]func([]byte)
}

func (h *leading) Deliver(frames []membership.Frame, done func()) {
	for _, m := range frames {
		h.step(m)
	}
	done()
}

func (h *leading) step(m membership.Frame) {
	switch m.Kind {
	case vsr.MessagePrepare:
		h.links.Send(membership.NewFrame(h.self, m.From(), vsr.Message{Kind: vsr.MessagePrepareOk, Op: m.Op}))
	case vsr.MessagePrepareOk:
		h.mu.Lock()
		respond := h.pending[m.Op]
		delete(h.pending, m.Op)
		h.mu.Unlock()
		respond([]byte("stored"))
	}
}

func (h *leading) HandleCall(_ membership.NodeID, _ uint8, request []byte, respond func([]byte)) {
	h.mu.Lock()
	h.op++
	p := &vsr.Prepare{Header: vsr.Header{Group: 7, Op: h.op, Timestamp: uint64(h.op)}, Body: request}
	h.pending[h.op] = respond
	h.mu.Unlock()
	p.Finalize()
	h.links.Send(membership.NewFrame(h.self, 1-h.self, vsr.Message{Kind: vsr.MessagePrepare, Op: p.Op, Identity: p.Identity, Prepare: p}))
}

// Two nodes ask each other more than the bound on requests allows, and each response waits for a
// frame from the asker. There is no deadlock, since requests beyond the bound do not stop a
// connection from being read.
func TestForwardingBothWaysDoesNotStopFrames(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	var hs [2]*leading
	for i, l := range []net.Listener{la, lb} {
		h := &leading{self: membership.NodeID(i), pending: map[vsr.Op]func([]byte){}}
		links, err := New(options(membership.NodeID(i), la.Addr().String(), lb.Addr().String()), h)
		if err != nil {
			t.Fatal(err)
		}
		h.links, hs[i] = links, h
		links.SetState(100, 100, Joined)
		n := node{Links: links, recorder: &h.recorder}
		n.begin(t, l)
	}
	for i, h := range hs {
		node{Links: h.links, recorder: &h.recorder}.await(t, membership.NodeID(1-i))
	}
	body := bytes.Repeat([]byte{7}, 1<<20)
	var all sync.WaitGroup
	for i := range hs {
		for range 2 * requestBytesMax >> 20 {
			all.Go(func() {
				for {
					outcome := make(chan error, 1)
					hs[i].links.Call(membership.NodeID(1-i), Bulk, 2, nil, body, func(_ []byte, err error) { outcome <- err })
					err := <-outcome
					if err == nil {
						return
					}
					if !errors.Is(err, ErrNotSent) {
						t.Errorf("a request ends with %v", err)
						return
					}
					time.Sleep(time.Millisecond)
				}
			})
		}
	}
	all.Wait()
	for _, h := range hs {
		h.recorder.mu.Lock()
		if len(h.down) > 0 {
			t.Error("a connection broke")
		}
		h.recorder.mu.Unlock()
	}
}

// silent never responds.
type silent struct {
	recorder
	asked int
}

func (h *silent) HandleCall(membership.NodeID, uint8, []byte, func([]byte)) { h.asked++ }

// A request beyond the bound gets an empty response, and the records behind it are read.
func TestRequestsBeyondTheBoundGetEmptyResponses(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	h := &silent{}
	links, err := New(options(0, la.Addr().String(), lb.Addr().String()), h)
	if err != nil {
		t.Fatal(err)
	}
	links.SetState(100, 100, Joined)
	a := node{Links: links, recorder: &h.recorder}
	a.begin(t, la)
	b := run(t, options(1, la.Addr().String(), lb.Addr().String()), lb)
	a.await(t, 1)
	b.await(t, 0)
	got := make(chan []byte, 1)
	id, _ := b.calls.begin(0, 1, func(response []byte, _ error) { got <- response })
	put := func(id uint64, size int) {
		head := append(binary.LittleEndian.AppendUint64(nil, id), 1)
		b.peers[0].out[Bulk].queue.put(dataEntry(recordCall, head, make([]byte, size)), priorityRequest)
	}
	put(id+1, requestBytesMax)
	put(id, shortBody)
	if response := <-got; len(response) != 0 {
		t.Errorf("answered with %q", response)
	}
	b.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageCommit, From: 1, To: 0}})
	a.holds(t, "what follows is read", func() bool { return len(a.frames) == 1 })
	if h.asked != 1 {
		t.Errorf("asked %d times", h.asked)
	}
}

// ordered records the order of requests, which begin with their number.
type ordered struct {
	recorder
	seen []uint32
}

func (h *ordered) HandleCall(_ membership.NodeID, _ uint8, request []byte, respond func([]byte)) {
	h.seen = append(h.seen, binary.LittleEndian.Uint32(request))
	respond([]byte{1})
}

// Requests on one channel arrive in the order in which they were asked, whatever their length.
func TestRequestsKeepTheirOrder(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	a := run(t, options(0, la.Addr().String(), lb.Addr().String()), la)
	h := &ordered{}
	links, err := New(options(1, la.Addr().String(), lb.Addr().String()), h)
	if err != nil {
		t.Fatal(err)
	}
	links.SetState(100, 100, Joined)
	b := node{Links: links, recorder: &h.recorder}
	b.begin(t, lb)
	a.await(t, 1)
	b.await(t, 0)
	var all sync.WaitGroup
	for i := range uint32(100) {
		size := 100
		if i%2 == 0 {
			size = 200 << 10
		}
		all.Add(1)
		a.Call(1, Bulk, 2, binary.LittleEndian.AppendUint32(nil, i), make([]byte, size), func([]byte, error) { all.Done() })
	}
	all.Wait()
	b.stop()
	if len(h.seen) != 100 || !slices.IsSorted(h.seen) {
		t.Errorf("%d requests came in the order %v", len(h.seen), h.seen)
	}
}
