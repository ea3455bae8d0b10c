package connectivity

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/vsr/membership"
)

// cluster runs the rounds of several monitors by hand.
type cluster struct {
	nodes []*testNode
	cut   map[[2]membership.NodeID]bool
	held  []func() // probes that wait for the end of a cut
}

type testNode struct {
	*Monitor
	c                      *cluster
	current, lagging, full bool
	response               []byte // replaces that of its monitor, unless it is nil
	stopped                bool
	resets                 int
	absent                 membership.NodeSet
	last                   State
}

func (n *testNode) Current() bool                      { return n.current }
func (n *testNode) DiskFull() bool                     { return n.full }
func (n *testNode) Lagging() bool                      { return n.lagging }
func (n *testNode) SetLiveness(membership.Liveness)    {}
func (n *testNode) SetAbsent(nodes membership.NodeSet) { n.absent = nodes }
func (n *testNode) AbandonRequests()                   {}
func (n *testNode) Reset(membership.NodeID)            { n.resets++ }

func (n *testNode) Probe(to membership.NodeID, done func([]byte, error)) func() {
	deliver := func() {
		if other := n.c.nodes[to]; other.stopped {
			done(nil, peer.ErrStopped)
		} else if other.response != nil {
			done(other.response, nil)
		} else {
			done(other.HandleProbe(n.o.Self), nil)
		}
	}
	if n.c.cut[[2]membership.NodeID{n.o.Self, to}] || n.c.cut[[2]membership.NodeID{to, n.o.Self}] {
		n.c.held = append(n.c.held, deliver)
	} else {
		deliver()
	}
	return func() {}
}

func newCluster(size int) *cluster {
	c := &cluster{cut: map[[2]membership.NodeID]bool{}}
	for i := range membership.NodeID(size) {
		n := &testNode{c: c, current: true}
		all := membership.All(size).Set()
		n.Monitor = New(Options{Self: i, Nodes: func() (_, _ membership.NodeSet) { return all, all }, Timeout: time.Second, Local: n, Peers: n, Note: func(string, ...any) {}})
		c.nodes = append(c.nodes, n)
	}
	c.run(3, nil)
	return c
}

func (c *cluster) run(rounds int, each func()) {
	for range rounds {
		for _, n := range c.nodes {
			for r := range membership.NodeID(len(c.nodes)) {
				n.probe(r)
			}
			n.last = n.endRound()
		}
		if each != nil {
			each()
		}
	}
}

func (c *cluster) sever(from membership.NodeID, to ...membership.NodeID) {
	for _, r := range to {
		c.cut[[2]membership.NodeID{from, r}] = true
	}
}

func (c *cluster) heal() {
	clear(c.cut)
	for _, deliver := range c.held {
		deliver()
	}
	c.held = nil
}

// Nobody takes the death of a node, or its being in a minority, for a cut link of its own.
func TestNodeInAMinority(t *testing.T) {
	for _, others := range [][]membership.NodeID{{1, 2, 3, 4}, {1, 2, 3}} {
		c := newCluster(5)
		c.sever(0, others...)
		c.nodes[0].current = false
		c.run(roundsPerTimeout-1, nil)
		if c.nodes[0].Isolated() {
			t.Error("isolated before the timeout")
		}
		c.run(4*roundsPerTimeout, func() {
			for i, n := range c.nodes[1:] {
				if n.Isolated() || !n.last.Better.Empty() || !n.last.Degraded.Without(0).Empty() {
					t.Fatalf("cut from %v: node %d: %+v", others, i+1, n.last)
				}
			}
		})
		if !c.nodes[0].Isolated() || c.nodes[0].resets != len(others) || !c.nodes[1].Unreachable(0) || !c.nodes[4].Unreachable(0) {
			t.Errorf("cut from %v: node 0 is not taken for isolated", others)
		}
		if c.heal(); c.nodes[0].Isolated() {
			t.Error("still isolated")
		}
	}
}

func TestCurrentMetadataDelaysIsolation(t *testing.T) {
	c := newCluster(3)
	c.sever(0, 1, 2)
	if c.run(2*roundsPerTimeout-1, nil); c.nodes[0].Isolated() {
		t.Error("isolated too early")
	}
	if c.run(2, nil); !c.nodes[0].Isolated() {
		t.Error("not isolated")
	}
}

// The peers may have stopped, or a firewall may reject the connections to them.
func TestRefusedConnectionsDelayIsolation(t *testing.T) {
	c := newCluster(3)
	n := c.nodes[0]
	n.current, c.nodes[1].stopped, c.nodes[2].stopped = false, true, true
	if c.run(3*roundsPerTimeout/2-2, nil); n.Isolated() || !n.Unreachable(1) {
		t.Errorf("before one and a half timeouts: %+v", n.last)
	}
	c.run(1, nil)
	c.run(4*roundsPerTimeout, func() {
		if !n.Isolated() {
			t.Fatal("not isolated")
		}
	})
	c.nodes[1].stopped, c.nodes[1].response = false, Starting()
	c.run(4*roundsPerTimeout, func() {
		if n.Isolated() {
			t.Fatal("isolated while a peer starts")
		}
	})
}

func TestFirstNodeToStartWaitsForTheOthers(t *testing.T) {
	c := newCluster(3)
	n := c.nodes[0]
	n.Monitor = New(n.o)
	n.current, c.nodes[1].stopped, c.nodes[2].stopped = false, true, true
	if c.run(startTimeouts*roundsPerTimeout, nil); n.Isolated() {
		t.Error("isolated too early")
	}
	if c.run(roundsPerTimeout, nil); !n.Isolated() {
		t.Error("not isolated")
	}
}

// A peer drops its responses until it has dialed this node.
func TestProbesGoOnAfterDroppedResponses(t *testing.T) {
	c := newCluster(3)
	c.sever(0, 1, 2)
	c.run(6*roundsPerTimeout, nil)
	c.held = nil
	c.heal()
	if c.run(1, nil); c.nodes[0].Isolated() || c.nodes[0].last.Responsive != membership.SetOf(0, 1, 2) {
		t.Errorf("%+v", c.nodes[0].last)
	}
}

func TestCutLink(t *testing.T) {
	c := newCluster(3)
	c.sever(0, 1)
	c.run(2*roundsPerTimeout, nil)
	for i, better := range []membership.NodeSet{membership.SetOf(2), membership.SetOf(2), {}} {
		if n := c.nodes[i]; n.Isolated() || n.last.Better != better {
			t.Errorf("node %d: %+v", i, n.last)
		}
	}
	if got := c.nodes[2].last.Degraded; got != membership.SetOf(0, 1) {
		t.Errorf("degraded: %03b", got)
	}
}

func TestNodeIsAbsentOnlyOnceItIsIsolated(t *testing.T) {
	for name, tt := range map[string]struct {
		cutFrom []membership.NodeID
		busy    []int // nodes that respond without a report
		want    membership.NodeSet
	}{
		"cut off":                     {cutFrom: []membership.NodeID{1, 2}, want: membership.SetOf(0)},
		"one link":                    {cutFrom: []membership.NodeID{1}},
		"one link beside a busy node": {cutFrom: []membership.NodeID{1}, busy: []int{2}},
	} {
		c := newCluster(3)
		for _, i := range tt.busy {
			c.nodes[i].response = []byte{}
		}
		c.run(1, nil)
		c.sever(0, tt.cutFrom...)
		c.run(2*roundsPerTimeout, func() {
			if !c.nodes[0].absent.Empty() || !c.nodes[1].absent.Empty() && !c.nodes[0].Isolated() {
				t.Errorf("%s: a node is absent too early", name)
			}
		})
		if c.run(2, nil); c.nodes[1].absent != tt.want || !c.nodes[0].absent.Empty() {
			t.Errorf("%s: absent are %03b, and for the node itself %03b", name, c.nodes[1].absent, c.nodes[0].absent)
		}
		if c.heal(); !c.nodes[1].absent.Empty() {
			t.Errorf("%s: still absent", name)
		}
	}
}

func TestLagCountsOnceItLasts(t *testing.T) {
	c := newCluster(3)
	c.nodes[0].lagging = true
	if c.run(roundsPerTimeout-1, nil); !c.nodes[1].last.Degraded.Empty() {
		t.Error("degraded too early")
	}
	if c.run(1, nil); c.nodes[1].last.Degraded != membership.SetOf(0) {
		t.Errorf("%+v", c.nodes[1].last)
	}
}

func TestNodeThatStaysBehindHandsOverItsPrimaries(t *testing.T) {
	for name, behind := range map[string]struct {
		lagging, current bool
		timeouts         int
	}{"a replica": {true, true, 2}, "the metadata": {false, false, 3}} {
		c := newCluster(5)
		n := c.nodes[0]
		n.lagging, n.current = behind.lagging, behind.current
		c.nodes[1].lagging, c.nodes[2].response = true, []byte{} // A node that is too busy does not report that it lags.
		if c.run(behind.timeouts*roundsPerTimeout-2, nil); !n.last.Better.Empty() {
			t.Errorf("%s is behind briefly: %+v", name, n.last)
		}
		if c.run(2, nil); n.last.Better != membership.SetOf(3, 4) || c.nodes[3].last.Degraded != membership.SetOf(0, 1) {
			t.Errorf("%s stays behind: %+v, and at another node %+v", name, n.last, c.nodes[3].last)
		}
		if n.CannotServe() == behind.current {
			t.Errorf("%s stays behind: the node sends its clients away: %t", name, n.CannotServe())
		}
		n.lagging, n.current = false, true
		if c.run(1, nil); !n.last.Better.Empty() || n.CannotServe() {
			t.Errorf("%s has caught up: %+v", name, n.last)
		}
	}
}

func TestPrimariesStayIfAllNodesAreBehind(t *testing.T) {
	c := newCluster(3)
	for _, current := range []bool{false, true} {
		for _, n := range c.nodes {
			n.current = current
			rounds := 1
			if n == c.nodes[2] {
				rounds = 5 * roundsPerTimeout
			}
			c.run(rounds, func() {
				for i, n := range c.nodes {
					if !n.last.Better.Empty() || n.CannotServe() {
						t.Fatalf("node %d: %+v", i, n.last)
					}
				}
			})
		}
	}
}

func TestNodeWithoutAReportIsUpAndAStartingNodeIsNot(t *testing.T) {
	c := newCluster(3)
	c.nodes[1].response, c.nodes[2].response = []byte{}, Starting()
	c.run(3*roundsPerTimeout, nil)
	if n := c.nodes[0]; n.Isolated() || n.last != (State{Liveness: membership.Liveness{Responsive: membership.SetOf(0, 1)}, Down: membership.SetOf(2)}) {
		t.Errorf("%+v", n.last)
	}
}

func TestReportBytes(t *testing.T) {
	r := report{reaches: membership.SetOf(0, 2), cut: membership.SetOf(1, 31), flags: flagLagging | flagIsolated}
	if got := hex.EncodeToString(r.append(nil)); got != "05000000020000800a" {
		t.Errorf("encoded as %s", got)
	}
	if got := decodeReport(append(r.append(nil), "of a later release"...), membership.Everyone); got != r {
		t.Errorf("decoded as %+v", got)
	}
	r.reaches, r.cut = r.reaches.With(32), r.cut.With(127)
	if got := hex.EncodeToString(r.append(nil)); got != "05000000020000800a"+"010000000000000000000000"+"000000000000000000000080" {
		t.Errorf("with more than 32 nodes encoded as %s", got)
	}
	if got := decodeReport(r.append(nil), membership.Everyone); got != r {
		t.Errorf("with more than 32 nodes decoded as %+v", got)
	}
}

func FuzzReport(f *testing.F) {
	f.Add(report{membership.SetOf(0, 1, 2), membership.SetOf(1), flagMinority}.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if again := decodeReport(b, membership.Everyone).append(nil); len(b) >= reportSize && !bytes.HasPrefix(b, again) {
			t.Errorf("%x comes back as %x", b, again)
		}
		c := newCluster(3)
		c.nodes[1].response = b
		c.run(2*roundsPerTimeout, nil)
		if s := c.nodes[0].last; !s.Responsive.Union(s.Degraded).Union(s.Down).Union(s.Better).Minus(membership.SetOf(0, 1, 2)).Empty() {
			t.Errorf("%x gives %+v", b, s)
		}
	})
}
