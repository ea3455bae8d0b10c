//go:build linux

package test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"galgo/internal/testutil/subprocess"
)

// network is machines in network namespaces of their own. The clients have another one, with the
// switch that connects all. The namespaces have no names, so they end with the process.
type network struct {
	clients namespace
	hosts   []*host
}

// host is a machine that is connected to the switch.
type host struct {
	namespace
	net     *network
	ip      string
	port    string // its end at the switch
	noNetem bool   // the kernel has no netem
}

// namespace is an open file that holds a network namespace.
type namespace struct{ f *os.File }

// unusedMAC is a link address that no machine has. Packets to it are lost.
const unusedMAC = "02:00:00:00:00:99"

// newNetwork makes a network of this many machines. It fails where namespaces are not allowed.
func newNetwork(size int) (n *network, err error) {
	n = &network{}
	if n.clients, err = newNamespace(); err != nil {
		return n, err
	}
	err = n.clients.ip("link add br0 type bridge forward_delay 0", "link set br0 up", "addr add 10.77.0.100/24 dev br0", "link set lo up")
	for i := range size {
		if err != nil {
			return n, err
		}
		err = n.plug(i)
	}
	return n, err
}

// plug makes machine i and connects it to the switch.
func (n *network) plug(i int) (err error) {
	h := &host{net: n, ip: fmt.Sprintf("10.77.0.%d", i+1), port: fmt.Sprint("port", i)}
	if h.namespace, err = newNamespace(); err != nil {
		return err
	}
	n.hosts = append(n.hosts, h)
	err = n.clients.ip(fmt.Sprintf("link add %s type veth peer name eth0 netns %s", h.port, h.path()), "link set "+h.port+" master br0 up")
	if err != nil {
		return err
	}
	return h.namespace.ip("link set lo up", "addr add "+h.ip+"/24 dev eth0", "link set eth0 up")
}

func (n *network) close() {
	for _, h := range n.hosts {
		h.f.Close()
	}
	if n.clients.f != nil {
		n.clients.f.Close()
	}
}

// newNamespace makes an empty network namespace.
func newNamespace() (s namespace, err error) {
	anew := func() error { return unix.Unshare(unix.CLONE_NEWNET) }
	err = inOtherNamespace(anew, func() (err error) {
		s.f, err = os.Open(threadNamespace)
		return err
	})
	return s, err
}

// inside runs do in the namespace. Processes and sockets that do makes stay there.
func (s namespace) inside(do func() error) error {
	return inOtherNamespace(func() error { return unix.Setns(int(s.f.Fd()), unix.CLONE_NEWNET) }, do)
}

// start starts a process in the namespace, or in that of the test if s is nil.
func (s *namespace) start(cmd *exec.Cmd) error {
	if s == nil {
		return cmd.Start()
	}
	return s.inside(cmd.Start)
}

// launch is start for a process that the test watches and ends.
func (s *namespace) launch(t testing.TB, cmd *exec.Cmd) (p *subprocess.Process) {
	t.Helper()
	start := func() (err error) {
		p, err = subprocess.Start(cmd)
		return err
	}
	if s == nil {
		check(t, start())
	} else {
		check(t, s.inside(start))
	}
	return p
}

// output runs a process to its end, and returns all that it printed.
func (s *namespace) output(cmd *exec.Cmd) (string, error) {
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	err := s.start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	return out.String(), err
}

// threadNamespace is the network namespace of the thread that opens this file.
const threadNamespace = "/proc/thread-self/ns/net"

// inOtherNamespace calls enter, which changes the namespace of this thread, then do, and returns the
// thread to its namespace. It does not simply let the thread end: processes that were started from a
// thread may be killed with it (Pdeathsig).
func inOtherNamespace(enter, do func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open(threadNamespace)
	if err != nil {
		return err
	}
	defer home.Close()
	if err := enter(); err != nil {
		return fmt.Errorf("enter another network namespace: %w", err)
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other goroutines would run in the wrong namespace
		}
	}()
	return do()
}

func (s namespace) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), s.f.Fd()) }

// ip runs the program ip in the namespace, once for each command.
func (s namespace) ip(commands ...string) error { return s.tool("ip", commands...) }

func (s namespace) tool(name string, commands ...string) error {
	for _, c := range commands {
		if out, err := s.output(exec.Command(name, strings.Fields(c)...)); err != nil {
			return fmt.Errorf("%s %s: %w: %s", name, c, err, strings.TrimSpace(out))
		}
	}
	return nil
}

// dial connects from the namespace of the clients.
func (n *network) dial(ctx context.Context, address string) (conn net.Conn, err error) {
	err = n.clients.inside(func() error {
		var d net.Dialer
		conn, err = d.DialContext(ctx, "tcp", address)
		return err
	})
	return conn, err
}

// cutTo cuts the link in one direction: packets to the other machine are lost.
func (h *host) cutTo(to *host) error {
	return h.namespace.ip("neigh replace " + to.ip + " lladdr " + unusedMAC + " dev eth0 nud permanent")
}

// healTo ends what cutTo did.
func (h *host) healTo(to *host) error {
	return h.namespace.ip("neigh flush to " + to.ip + " dev eth0 nud permanent")
}

// unplug disconnects the machine from the switch, and replug connects it again.
func (h *host) unplug() error { return h.net.clients.ip("link set " + h.port + " down") }
func (h *host) replug() error { return h.net.clients.ip("link set " + h.port + " up") }

// slow delays the packets that the machine sends, and drops some. Where the kernel has no netem, it
// limits the bandwidth instead.
func (h *host) slow(delay time.Duration) error {
	if !h.noNetem {
		err := h.tool("tc", fmt.Sprintf("qdisc replace dev eth0 root netem delay %dms %dms loss 2%%", delay.Milliseconds(), delay.Milliseconds()/2))
		if err == nil {
			return nil
		}
		h.noNetem = true
	}
	return h.tool("tc", fmt.Sprintf("qdisc replace dev eth0 root tbf rate %dkbit burst 16kb latency %dms", max(400, 100_000/delay.Milliseconds()), delay.Milliseconds()))
}

func (h *host) fast() error { return h.tool("tc", "qdisc del dev eth0 root") }

// A link that is cut in one direction still works in the other, and works again when it is healed.
// Packets over a cut link are lost without an error.
func TestNetworkOfNamespaces(t *testing.T) {
	t.Parallel()
	n := networkOrSkip(t, 2)
	a, b := n.hosts[0], n.hosts[1]
	var heard net.PacketConn
	listen := func(h *host) net.PacketConn {
		t.Helper()
		must := h.inside(func() (err error) {
			heard, err = net.ListenPacket("udp", h.ip+":7")
			return err
		})
		if must != nil {
			t.Fatal(must)
		}
		t.Cleanup(func() { heard.Close() })
		return heard
	}
	at, bt := listen(a), listen(b)
	to := func(h *host) net.Addr { return &net.UDPAddr{IP: net.ParseIP(h.ip), Port: 7} }
	arrives := func(from, at net.PacketConn, h *host, word string) {
		t.Helper()
		until(t, word+" arrives", func() bool {
			if _, err := from.WriteTo([]byte(word), to(h)); err != nil {
				t.Fatal(err)
			}
			buf := make([]byte, 100)
			for {
				at.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
				n, _, err := at.ReadFrom(buf)
				if err != nil {
					return false
				}
				if string(buf[:n]) == word {
					return true
				}
				if string(buf[:n]) == "lost" {
					t.Fatal("a cut link lets something through")
				}
			}
		})
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	arrives(at, bt, b, "one")
	must(a.cutTo(b))
	if _, err := at.WriteTo([]byte("lost"), to(b)); err != nil {
		t.Fatal(err)
	}
	arrives(bt, at, a, "two")
	must(a.healTo(b))
	arrives(at, bt, b, "three")
	must(a.slow(20 * time.Millisecond))
	arrives(at, bt, b, "four")
	must(a.fast())
	must(b.unplug())
	must(b.replug())
	arrives(bt, at, a, "five")
}

// mustNetwork makes a network, or returns nil where that is not possible. With TEST_NETWORK=required
// the test fails instead.
func mustNetwork(t testing.TB, size int) *network {
	t.Helper()
	n, err := newNetwork(size)
	t.Cleanup(n.close)
	if err == nil {
		return n
	}
	if os.Getenv("TEST_NETWORK") == "required" {
		t.Fatal(err)
	}
	fmt.Fprintf(os.Stderr, "%s: no network namespaces: %v\n", t.Name(), err)
	t.Logf("no network namespaces: %v", err)
	return nil
}

// networkOrSkip is mustNetwork for a test that cannot do without one.
func networkOrSkip(t *testing.T, size int) *network {
	t.Helper()
	n := mustNetwork(t, size)
	if n == nil {
		t.Skip("no network namespaces here")
	}
	return n
}
