package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/vsr/membership"
)

// fakeAddr is an address in a network that exists in the test only.
type fakeAddr string

func (p fakeAddr) Network() string { return "tcp" }
func (p fakeAddr) String() string  { return string(p) }

// slow is an end of a pipe with a remote address, whose reads take 3 ms.
type slow struct {
	net.Conn
	from fakeAddr
}

func (c *slow) RemoteAddr() net.Addr { return c.from }

func (c *slow) Read(b []byte) (int, error) {
	time.Sleep(3 * time.Millisecond)
	return c.Conn.Read(b)
}

// fakeListener is a listener that tests connect to.
type fakeListener struct {
	at     fakeAddr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newDoor(at fakeAddr) *fakeListener {
	return &fakeListener{at: at, conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (d *fakeListener) Accept() (net.Conn, error) {
	select {
	case c := <-d.conns:
		return c, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

func (d *fakeListener) Close() error {
	d.once.Do(func() { close(d.closed) })
	return nil
}

func (d *fakeListener) Addr() net.Addr { return d.at }

// connect connects from an address.
func (d *fakeListener) connect(ctx context.Context, from fakeAddr) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case d.conns <- &slow{there, from}:
		return &slow{here, d.at}, nil
	case <-d.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Nodes connect to each other while unknown clients open connections all the time and say nothing.
//
// It fails without any of these:
//   - connections without a handshake are bounded, and the oldest is closed for a new one
//   - those from one source are bounded, and an IPv6 network is one source
//   - sources where nodes were seen have slots of their own
func TestIdleConnectionsDoNotKeepNodesOut(t *testing.T) {
	for _, c := range []struct {
		name      string
		addresses [2]string            // of the membership
		from      func(n int) fakeAddr // of the strangers
		each      time.Duration        // between two of them
		peer      fakeAddr             // where the other node comes from
	}{
		{"from everywhere, to a node that is known by its address", [2]string{"10.0.0.1:1", "10.0.0.2:1"},
			func(n int) fakeAddr { return fakeAddr(fmt.Sprintf("11.%d.%d.%d:9", n>>16&255, n>>8&255, n&255)) }, 100 * time.Microsecond, "10.0.0.2:5"},
		{"from one place, to a node that has a name only", [2]string{"a.example:1", "b.example:1"},
			func(n int) fakeAddr { return "11.0.0.1:9" }, 100 * time.Microsecond, "10.0.0.2:5"},
		{"from one network", [2]string{"a.example:1", "b.example:1"},
			func(n int) fakeAddr { return fakeAddr(fmt.Sprintf("[2001:db8::%x]:9", n&0xffff)) }, 100 * time.Microsecond, "10.0.0.2:5"},
		{"from where the node is", [2]string{"10.0.0.1:1", "10.0.0.2:1"},
			func(n int) fakeAddr { return fakeAddr(fmt.Sprint("10.0.0.2:", n&0x7fff)) }, 2 * time.Millisecond, "10.0.0.2:5"},
		{"from everywhere, but not faster than a node speaks", [2]string{"a.example:1", "b.example:1"},
			func(n int) fakeAddr { return fakeAddr(fmt.Sprintf("11.%d.%d.%d:9", n>>16&255, n>>8&255, n&255)) }, time.Millisecond, "10.0.0.2:5"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				doors := [2]*fakeListener{newDoor(fakeAddr(c.addresses[0])), newDoor(fakeAddr(c.addresses[1]))}
				at := [2]fakeAddr{"10.0.0.1:5", c.peer}
				var nodes [2]node
				ctx, cancel := context.WithCancel(t.Context())
				var unknown sync.WaitGroup
				unknown.Go(func() {
					for n := 0; ctx.Err() == nil; n++ {
						if conn, err := doors[0].connect(ctx, c.from(n)); err == nil {
							unknown.Go(func() {
								io.Copy(io.Discard, conn)
								conn.Close()
							})
						}
						time.Sleep(c.each)
					}
				})
				time.Sleep(time.Second)
				for i := range nodes {
					o := options(membership.NodeID(i), c.addresses[0], c.addresses[1])
					o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return doors[1-i].connect(ctx, at[i]) }
					nodes[i] = run(t, o, doors[i])
				}
				time.Sleep(time.Second)
				for i, n := range nodes {
					if s := n.Status(membership.NodeID(1 - i)); !s.Connected || !s.Accepted {
						t.Errorf("node %d after a second: %+v", i, s)
					}
				}
				nodes[0].handshakes.mu.Lock()
				if n := len(nodes[0].handshakes.waiting); n > unknownSourcesMax+sourceMax {
					t.Errorf("%d strangers are kept", n)
				}
				nodes[0].handshakes.mu.Unlock()
				cancel()
				for _, n := range nodes {
					n.stop()
				}
				unknown.Wait()
			})
		})
	}
}

// Each refusal is logged once, and the number of different ones is bounded.
func TestRefusalLogIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c refusalLog
		told := 0
		for n := range 10 * refusalsMax {
			key := fmt.Sprint(n / 2)
			if c.isNew(key) {
				told++
			}
		}
		if told != refusalsMax {
			t.Errorf("told %d times, want %d", told, refusalsMax)
		}
		time.Sleep(refusalsInterval)
		if !c.isNew("later") || c.isNew("later") {
			t.Error("nothing is told any more, or twice")
		}
	})
}

// When the listener fails, the connections that it accepted are closed, and Run returns.
func TestListenerThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDoor("10.0.0.1:1")
		a := mustNew(t, options(0, "10.0.0.1:1", "10.0.0.2:1"))
		a.o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return nil, errors.New("nobody") }
		over := make(chan error, 1)
		go func() { over <- a.Run(t.Context(), d) }()
		b := mustNew(t, options(1, "10.0.0.1:1", "10.0.0.2:1"))
		conn, err := d.connect(t.Context(), "10.0.0.2:5")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.dialerHandshake(conn, 0, Control); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !a.Status(1).Connected {
			t.Fatal("not connected")
		}
		d.Close()
		time.Sleep(time.Second)
		select {
		case err := <-over:
			if !errors.Is(err, net.ErrClosed) {
				t.Errorf("ended with %v", err)
			}
		default:
			t.Error("it waits for a connection that nobody ends")
			conn.Close()
		}
	})
}

// A handshake has a deadline on both sides: a silent end keeps neither a slot nor a dialer.
func TestSilenceEndsAHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := restarted{fakeListener: newDoor("10.0.0.1:1"), peer: newDoor("10.0.0.2:1")}
		o := options(0, "10.0.0.1:1", "10.0.0.2:1")
		o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return r.peer.connect(ctx, "10.0.0.1:5") }
		r.node = run(t, o, r.fakeListener)
		silent, err := r.fakeListener.connect(t.Context(), "10.0.0.9:1")
		if err != nil {
			t.Fatal(err)
		}
		dialed := <-r.peer.conns
		<-r.peer.conns
		for who, conn := range map[string]net.Conn{"who dials and is silent": silent, "who accepts and is silent": dialed} {
			if _, err := io.Copy(io.Discard, conn); err != nil && !errors.Is(err, io.EOF) {
				t.Errorf("%s: %v", who, err)
			}
			conn.Close()
		}
		r.handshakes.mu.Lock()
		if len(r.handshakes.waiting) > 0 {
			t.Error("a place is kept")
		}
		r.handshakes.mu.Unlock()
		r.stop()
	})
}
