package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/vsr"
)

// restarted is a node whose peer is replaced by a new process while the connections of the old one
// stay open.
type restarted struct {
	node
	fakeListener *fakeListener
	peer         *fakeListener
}

// linked runs a node, and a peer of this boot number that accepts its channels and reads nothing.
func linked(t *testing.T, boot uint64) (r restarted, conns []net.Conn) {
	t.Helper()
	r = restarted{fakeListener: newDoor("10.0.0.1:1"), peer: newDoor("10.0.0.2:1")}
	o := options(0, "10.0.0.1:1", "10.0.0.2:1")
	o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return r.peer.connect(ctx, "10.0.0.1:5") }
	r.node = run(t, o, r.fakeListener)
	return r, r.takeChannels(t, boot)
}

// takeChannels is a process of the peer that accepts both channels and does nothing else.
func (r *restarted) takeChannels(t *testing.T, boot uint64) (conns []net.Conn) {
	t.Helper()
	b := mustNew(t, options(1, "10.0.0.1:1", "10.0.0.2:1"))
	b.SetState(boot, boot-1, Joined)
	for range Bulk + 1 {
		conn := <-r.peer.conns
		if _, err := b.acceptorHandshake(conn); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	time.Sleep(time.Second) // of the bubble: the channels are open
	return conns
}

// introduce is a process of the peer that dials and does the handshake.
func (r *restarted) introduce(t *testing.T, boot uint64, channel Channel) net.Conn {
	t.Helper()
	conn, err := r.fakeListener.connect(t.Context(), "10.0.0.2:5")
	if err != nil {
		t.Fatal(err)
	}
	b := mustNew(t, options(1, "10.0.0.1:1", "10.0.0.2:1"))
	b.SetState(boot, boot-1, Joined)
	if _, err := b.dialerHandshake(conn, 0, channel); err != nil {
		t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond) // of the bubble
	return conn
}

func (r *restarted) ask() chan error {
	outcome := make(chan error, 2)
	r.Call(1, Control, 1, []byte("request"), nil, func(_ []byte, err error) { outcome <- err })
	return outcome
}

func outcomeOf(t *testing.T, c chan error) error {
	t.Helper()
	select {
	case err := <-c:
		return err
	default:
		return errors.New("none")
	}
}

// When a new process of the peer connects, requests to the old one end, although its connections
// still look open.
//
// It fails without this: connections that this node has dialed to the old process are cut.
func TestRequestsEndWithTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, old := linked(t, 200)
		c := r.introduce(t, 200, Control)
		outcome := r.ask()
		time.Sleep(time.Second)
		if len(outcome) > 0 {
			t.Fatalf("over while the peer may answer: %v", <-outcome)
		}
		next := r.introduce(t, 300, Control)
		if err := outcomeOf(t, outcome); !errors.Is(err, ErrLost) {
			t.Errorf("the outcome is %v, want %v", err, ErrLost)
		}
		r.recorder.mu.Lock()
		if !slices.Contains(r.down, 1) {
			t.Error("the core is not told that the process is gone")
		}
		r.recorder.mu.Unlock()
		again := r.takeChannels(t, 300)
		outcome = r.ask()
		later := r.introduce(t, 300, Bulk)
		if len(outcome) > 0 {
			t.Errorf("a request to the new process ends with %v", <-outcome)
		}
		// The same process dials once more: a response may have been lost on the way.
		last := r.introduce(t, 300, Control)
		if err := outcomeOf(t, outcome); !errors.Is(err, ErrLost) {
			t.Errorf("the outcome is %v, want %v", err, ErrLost)
		}
		r.stop()
		for _, conn := range slices.Concat(old, again, []net.Conn{c, next, later, last}) {
			conn.Close()
		}
	})
}

// A channel to an old process that opens after a newer one has connected is cut at once.
func TestChannelToAnEarlierProcessIsCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := mustNew(t, options(0, "a:1", "b:1"))
		k := n.peers[1]
		conn, _ := net.Pipe()
		k.connected(newIncoming(k, Control, 300, conn), Joined)
		var cause error
		k.opened(Bulk, 200, func(err error) { cause = err })
		if !errors.Is(cause, errReplaced) {
			t.Errorf("an earlier process: %v", cause)
		}
		cause = nil
		k.opened(Bulk, 300, func(err error) { cause = err })
		if cause != nil {
			t.Errorf("the same process: %v", cause)
		}
	})
}

// A record that was read from a connection, but not delivered before the connection was replaced,
// is dropped: it comes from an earlier process.
func TestRecordsOfAReplacedConnectionAreDropped(t *testing.T) {
	n := mustNew(t, options(0, "a:1", "b:1"))
	k := n.peers[1]
	old, _ := net.Pipe()
	in := newIncoming(k, Control, 100, old)
	k.connected(in, Joined)
	frame, _ := vsr.AppendFrame(nil, &vsr.Message{Kind: vsr.MessageSuspect, From: 1, To: 0})
	call := append(binary.LittleEndian.AppendUint64(nil, 7), 1, 'q')
	readFrame := func() error { return in.readFrame(bufio.NewReader(bytes.NewReader(frame)), len(frame)) }
	err := readFrame()
	in.deliverFrames()
	if err != nil || len(n.frames) != 1 {
		t.Fatalf("not delivered: %v", err)
	}
	err = readFrame()
	now, _ := net.Pipe()
	k.connected(newIncoming(k, Control, 200, now), Joined)
	in.deliverFrames()
	if err != nil || len(n.frames) != 1 {
		t.Errorf("a frame that was read before the new connection: %v, and %d were delivered", err, len(n.frames))
	}
	err = in.dispatch(recordCall, call)
	if !errors.Is(err, net.ErrClosed) {
		t.Errorf("a request: %v", err)
	}
	if len(n.frames) != 1 || n.asked != 0 {
		t.Errorf("%d frames, %d requests", len(n.frames), n.asked)
	}
}

// When there is no space in the queue for a response, the peer is told at once that it is lost.
func TestResponsesAreLostWhenTheQueueIsFull(t *testing.T) {
	n := mustNew(t, options(0, "a:1", "b:1"))
	for _, o := range n.peers[1].out {
		o.queue.reopen(true)
	}
	k := n.peers[1]
	k.respond(1, make([]byte, queueBytesMax))
	k.respond(2, make([]byte, shortBody))
	if n := k.out[Bulk].queue.waiting[priorityResponse].len(); n != 1 {
		t.Errorf("%d answers wait in the queue space of answers, want 1", n)
	}
	batch := k.out[Control].queue.take(nil)
	if len(batch) != 1 || batch[0].kind != recordLost || binary.LittleEndian.Uint64(batch[0].head) != 2 {
		t.Fatalf("instead of a response: %+v", batch)
	}
	outcome := make(chan error, 1)
	id, _ := n.calls.begin(1, 1, func(_ []byte, err error) { outcome <- err })
	in := newIncoming(k, Control, 100, nil)
	if err := in.dispatch(recordLost, binary.LittleEndian.AppendUint64(nil, id)); err != nil {
		t.Fatal(err)
	}
	if err := outcomeOf(t, outcome); !errors.Is(err, ErrLost) {
		t.Errorf("outcome %v", err)
	}
}

// Responses have a bound of their own: they do not take the queue space of frames and requests.
func TestResponsesHaveTheirOwnLimit(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	q.reopen(true)
	for q.put(sized(1), priorityResponse) {
	}
	if !q.put(sized(2), priorityConsensus) || !q.put(sized(3), priorityRequest) {
		t.Error("answers take the queue space of others")
	}
	batch := q.take(nil)
	if batch[0].size != 2 || q.waiting[priorityResponse].len() != requestBytesMax/requestOverhead || len(batch) != 1 {
		t.Errorf("first %d of %d; %d answers are left", batch[0].size, len(batch), q.waiting[priorityResponse].len())
	}
}

// The phase of a process never goes back. What it says in the handshake may arrive after a state
// that it sent a moment later. If the older phase were believed, nodes of a new cluster that start
// at the same time could wait for each other for ever.
func TestPhasesDoNotGoBack(t *testing.T) {
	n := mustNew(t, options(0, "127.0.0.1:1", "127.0.0.1:2"))
	k, in := n.Links.peers[1], &incoming{channel: Control, boot: 7}
	k.connected(in, Empty)
	for _, phase := range []Phase{Formatted, Empty, Joined, Formatted} {
		k.stateReceived(in, 7, phase)
	}
	if got := n.Status(1); got.Phase != Joined || got.Boot != 7 {
		t.Errorf("the peer counts as %v with boot number %d, it has joined with boot number 7", got.Phase, got.Boot)
	}
}
