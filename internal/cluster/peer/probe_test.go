package peer

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/vsr/membership"
)

// keeping responds only to probes.
type keeping struct {
	recorder
	kept atomic.Int64
}

func (h *keeping) HandleCall(_ membership.NodeID, subject uint8, _ []byte, respond func([]byte)) {
	if subject == SubjectProbe {
		respond([]byte("report"))
	} else {
		h.kept.Add(1)
	}
}

func probe(l *Links, to membership.NodeID) (response string, err error) {
	done := make(chan struct{})
	l.Probe(to, func(b []byte, e error) { response, err = string(b), e; close(done) })
	<-done
	return response, err
}

// A probe gets through while requests fill the limits of both nodes, and Reset fails those requests.
func TestProbeBesideAFullWindow(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	var nodes [2]node
	var handlers [2]keeping
	for i, l := range []net.Listener{la, lb} {
		links, err := New(options(membership.NodeID(i), la.Addr().String(), lb.Addr().String()), &handlers[i])
		if err != nil {
			t.Fatal(err)
		}
		links.SetState(100, 100, Joined)
		nodes[i] = node{Links: links, recorder: &handlers[i].recorder}
		nodes[i].begin(t, l)
	}
	nodes[0].await(t, 1)
	nodes[1].await(t, 0)
	failed := make(chan error, 1)
	nodes[0].Call(1, Bulk, 1, nil, make([]byte, requestBytesMax), func(_ []byte, err error) { failed <- err })
	for handlers[1].kept.Load() == 0 && len(failed) == 0 {
		time.Sleep(time.Millisecond)
	}
	if response, err := probe(nodes[0].Links, 1); response != "report" {
		t.Errorf("the probe gets %q, %v", response, err)
	}
	nodes[0].Reset(1)
	if err := <-failed; !errors.Is(err, ErrLost) {
		t.Errorf("the request ends with %v", err)
	}
}

func TestProbeOfAStoppedNode(t *testing.T) {
	own, closed := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	closed.Close()
	var h keeping
	links, err := New(options(0, own.Addr().String(), closed.Addr().String()), &h)
	if err != nil {
		t.Fatal(err)
	}
	n := node{Links: links, recorder: &h.recorder}
	n.begin(t, own)
	for !errors.Is(err, ErrStopped) {
		time.Sleep(time.Millisecond)
		if _, err = probe(links, 1); !errors.Is(err, ErrNotSent) {
			t.Fatalf("the probe ends with %v", err)
		}
	}
}
