//go:build linux

package test

import (
	"context"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/testutil/subprocess"
)

// otherBinary replaces this release in a cuttable cluster, to compare the two.
var otherBinary = os.Getenv("TEST_OTHER_BINARY")

// cuttable is a cluster with all protocols, whose links between nodes can be cut while clients still reach
// every node. Its nodes are in network namespaces where the machine allows that. Elsewhere, or with
// TEST_NETWORK=proxy, they dial each other through proxies.
type cuttable struct {
	fleet
	t                  testing.TB
	net                *network          // nil with proxies
	valves             map[[2]int]*valve // by sender and receiver; nil with namespaces
	kafka, http, admin []string
}

func newCuttable(t testing.TB, size int, env ...string) *cuttable {
	if os.Getenv("TEST_NETWORK") == "proxy" {
		return newCuttableOn(t, nil, size, env...)
	}
	return newCuttableOn(t, mustNetwork(t, size), size, env...)
}

// newCuttableOn puts the nodes on the machines of a network, or on this one if n is nil.
func newCuttableOn(t testing.TB, n *network, size int, env ...string) *cuttable {
	c := &cuttable{t: t, net: n}
	c.fleet = newFleetOn(t, c.net, size, env...)
	var ports []string
	for i, s := range c.fleet {
		kafka, http, admin := freeAddress(t), freeAddress(t), freeAddress(t)
		if c.net != nil {
			kafka, http, admin = s.host.ip+":9092", s.host.ip+":3000", s.host.ip+":9600"
		}
		c.kafka, c.http, c.admin = append(c.kafka, kafka), append(c.http, http), append(c.admin, admin)
		ports = append(ports, subprocess.MemberSetting(i, "PORTS_KAFKA")+portOf(kafka), subprocess.MemberSetting(i, "PORTS_HTTP")+portOf(http))
	}
	for i, s := range c.fleet {
		s.binary = otherBinary
		s.env = append(append(s.env, ports...), "IGGY_KAFKA_ADDRESS="+c.kafka[i], "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+c.http[i], "GALGO_ADMIN_ADDRESS="+c.admin[i])
	}
	if c.net == nil {
		c.addProxies()
	}
	return c
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// addProxies gives each node the ports of proxies in place of those of its peers.
func (c *cuttable) addProxies() {
	c.valves = map[[2]int]*valve{}
	for from := range c.fleet {
		for to := range c.fleet {
			c.valves[[2]int{from, to}] = new(valve)
		}
	}
	for from, s := range c.fleet {
		for to := range c.fleet {
			setting := subprocess.MemberSetting(to, "PORTS_TCP_REPLICA")
			for i, v := range s.env {
				if port, ok := strings.CutPrefix(v, setting); ok && to != from {
					s.env[i] = setting + portOf(startProxy(c.t, "127.0.0.1:"+port, c.valves[[2]int{from, to}], c.valves[[2]int{to, from}]))
				}
			}
		}
	}
}

// cut drops what one node sends to another, and heal ends that.
func (c *cuttable) cut(from, to int)  { c.setLink(from, to, false, (*host).cutTo) }
func (c *cuttable) heal(from, to int) { c.setLink(from, to, true, (*host).healTo) }

func (c *cuttable) setLink(from, to int, open bool, change func(from, to *host) error) {
	c.t.Helper()
	if c.net == nil {
		c.valves[[2]int{from, to}].set(open)
	} else if err := change(c.net.hosts[from], c.net.hosts[to]); err != nil {
		c.t.Fatal(err)
	}
}

// connect opens a connection from the machine of the clients.
func (c *cuttable) connect(ctx context.Context, _, address string) (net.Conn, error) {
	return c.fleet[0].connect(ctx, address)
}

// startClient starts a program on the machine of the clients.
func (c *cuttable) startClient(cmd *exec.Cmd) error {
	if c.net == nil {
		return cmd.Start()
	}
	return c.net.clients.start(cmd)
}

// valve holds up the bytes of one direction of a link. As with dropped packets, neither end gets an error, and the
// bytes arrive once the link is healed. The zero value is open.
type valve struct {
	mu     sync.Mutex
	opened chan struct{} // nil while it is open
	rate   atomic.Int64  // bytes per second of each connection; 0 means no limit
}

func (v *valve) set(open bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.opened != nil && open {
		close(v.opened)
		v.opened = nil
	} else if v.opened == nil && !open {
		v.opened = make(chan struct{})
	}
}

// wait returns when the valve is open, or ctx ends.
func (v *valve) wait(ctx context.Context) {
	v.mu.Lock()
	opened := v.opened
	v.mu.Unlock()
	if opened != nil {
		select {
		case <-opened:
		case <-ctx.Done():
		}
	}
}

// startProxy passes connections on to a target until the test ends, and returns its own address.
func startProxy(t testing.TB, target string, forth, back *valve) string {
	l, err := net.Listen("tcp", freeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	var all sync.WaitGroup
	t.Cleanup(func() { l.Close(); all.Wait() })
	pass := func(from, to net.Conn, v *valve) {
		defer to.Close()
		defer context.AfterFunc(ctx, func() { from.Close() })()
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			v.wait(ctx)
			if rate := v.rate.Load(); rate > 0 {
				time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
			}
			if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	all.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", target)
			if err != nil {
				in.Close()
				continue
			}
			all.Go(func() { pass(in, out, forth) })
			all.Go(func() { pass(out, in, back) })
		}
	})
	return l.Addr().String()
}
