//go:build linux

package test

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// linkCut is a way to cut links of a cluster of three. Its links are pairs of sender and receiver, counted from the
// node that suffers most.
type linkCut struct {
	name  string
	links [][2]int
}

var (
	isolations = []linkCut{
		{"cut off", [][2]int{{0, 1}, {0, 2}, {1, 0}, {2, 0}}},
		{"cannot send", [][2]int{{0, 1}, {0, 2}}},
		{"cannot receive", [][2]int{{1, 0}, {2, 0}}},
	}
	oneLink = linkCut{"one link cut", [][2]int{{0, 1}, {1, 0}}}
)

func (l linkCut) each(node int, do func(from, to int)) {
	for _, link := range l.links {
		do((node+link[0])%3, (node+link[1])%3)
	}
}

// metadataPrimary waits until the node of a client knows the primary of the metadata.
func metadataPrimary(t testing.TB, c *client.Client) (node int) {
	t.Helper()
	until(t, "somebody leads", func() bool { node = leader(t, c); return node >= 0 })
	return node
}

// awaitFlows waits until each flow has carried a new message through each partition.
func awaitFlows(t testing.TB, flows []*flow, when string) {
	t.Helper()
	now := time.Now()
	for _, f := range flows {
		until(t, fmt.Sprintf("%s writes and reads %s", f.name, when), func() bool { return f.passed(now) })
	}
}

// httpStatus requests a URL without its scheme as the root user.
func (c *cuttable) httpStatus(url string) int {
	c.t.Helper()
	transport := &http.Transport{DialContext: c.connect, DisableKeepAlives: true}
	request, _ := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+url, nil)
	request.SetBasicAuth("iggy", "iggy")
	response, err := transport.RoundTrip(request)
	if err != nil {
		c.t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// The primary of the metadata, which coordinates the consumer groups and leads a third of the partitions, is cut off
// from the others. Its clients still reach it. They must go on at the other nodes while the cut lasts.
func TestClientsLeaveANodeThatIsCutOff(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for i, cut := range isolations {
		t.Run(cut.name, func(t *testing.T) {
			t.Parallel()
			c := newCuttable(t, 3, "GALGO_KAFKA_ANONYMOUS_USER=iggy")
			c.start()
			node := metadataPrimary(t, c.dial(0))
			other := c.dial((node + 1) % 3)
			flows := c.startFlows(other, node, i%2 == 1)
			awaitFlows(t, flows, "before the cut")
			cut.each(node, c.cut)
			awaitFlows(t, flows, "during the cut")

			until(t, "the others send no client to the node", func() bool {
				m, err := other.ClusterMetadata(t.Context())
				return err == nil && m.Nodes[node].Status == client.NodeUnreachable && m.Nodes[node].Role == client.RoleFollower
			})
			for _, url := range []string{c.admin[node] + "/readyz", c.http[node] + "/v1/streams"} {
				until(t, "the node refuses "+url, func() bool { return c.httpStatus(url) == http.StatusServiceUnavailable })
			}
			cut.each(node, c.heal)
			until(t, "the node is ready again", func() bool { return c.httpStatus(c.admin[node]+"/readyz") == http.StatusOK })
			c.fleet[node].dial()
		})
	}
}

// Two nodes cannot reach each other, and one of them leads the metadata. Both reach the third, so the clients of all
// three must go on.
func TestOneLinkIsCut(t *testing.T) {
	t.Parallel()
	c := newCuttable(t, 3)
	c.start()
	admin := c.dial(0)
	node := metadataPrimary(t, admin)
	flows := append(c.startFlows(admin, node, true), c.newFlow(admin, "galgo-opposite").runGalgo((node+1)%3))
	awaitFlows(t, flows, "before the cut")
	oneLink.each(node, c.cut)
	awaitFlows(t, flows, "during the cut")
	for i := range c.fleet {
		until(t, fmt.Sprintf("node %d is ready", i), func() bool { return c.httpStatus(c.admin[i]+"/readyz") == http.StatusOK })
	}
}

// The other two nodes have stopped, so there is nowhere to go. The third keeps a request while they restart.
func TestRequestOutlastsAStoppedMajority(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, "GALGO_CLUSTER_HEARTBEAT_TIMEOUT=8s")
	f.start()
	f.dial(0)
	f[1].kill()
	f[2].kill()
	time.Sleep(8500 * time.Millisecond) // A node that is cut off would send its clients away by now.
	sent := make(chan error, 1)
	go func() {
		raw, err := dialRaw(f[0].address) // It does not retry its login.
		if err == nil {
			raw.conn.Close()
		}
		sent <- err
	}()
	f[1].start()
	if err := <-sent; err != nil {
		t.Error(err)
	}
}

// gapWindow is how long BenchmarkFailoverGaps lets a fault last.
const gapWindow = 15 * time.Second

// BenchmarkFailoverGaps prints for how long clients write and read nothing in some partition when the primary of the
// metadata fails. The client "galgo" is connected to that node, and "galgo-elsewhere" to another.
func BenchmarkFailoverGaps(b *testing.B) {
	type fault struct {
		name   string
		inject func(c *cuttable, node int)
	}
	faults := []fault{
		{"killed", func(c *cuttable, node int) { c.fleet[node].kill() }},
		{"silent", func(c *cuttable, node int) { c.fleet[node].cmd.Process.Signal(syscall.SIGSTOP) }},
	}
	for _, cut := range append(slices.Clone(isolations), oneLink) {
		faults = append(faults, fault{cut.name, func(c *cuttable, node int) { cut.each(node, c.cut) }})
	}
	for _, fault := range faults {
		b.Run(fault.name, func(b *testing.B) {
			c := newCuttable(b, 3)
			c.start()
			node := metadataPrimary(b, c.dial(0))
			other := c.dial((node + 2) % 3)
			flows := append(c.startFlows(other, node, true), c.newFlow(other, "galgo-elsewhere").runGalgo((node+1)%3))
			if classPath := javaClassPath(); classPath != "" {
				flows = append(flows, c.newFlow(other, "java").runJava(classPath))
			}
			awaitFlows(b, flows, "before the fault")
			began := time.Now()
			fault.inject(c, node)
			time.Sleep(gapWindow)
			ended := time.Now()
			for _, f := range flows {
				writes, reads := f.gaps(other, began, ended)
				fmt.Printf("%-15s %-16s writes %5.2f s  reads %5.2f s  of %v\n", fault.name, f.name, writes.Seconds(), reads.Seconds(), gapWindow)
			}
		})
	}
}
