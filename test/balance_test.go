//go:build linux

package test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// balanced is a cluster with a client at each node, which counts its primaries.
type balanced struct {
	fleet
	t          testing.TB
	clients    []*client.Client
	partitions int
}

// topicPartitionsMax is the most partitions that one request creates.
const topicPartitionsMax = 1000

func newBalanced(t testing.TB, size, partitions int, env ...string) *balanced {
	b := &balanced{fleet: newFleet(t, size, env...), t: t, partitions: partitions}
	for _, s := range b.fleet {
		s.binary = otherBinary
	}
	b.start()
	for _, s := range b.fleet {
		b.clients = append(b.clients, s.dial())
	}
	stream, _ := createTopic(t, b.clients[0], uint32(min(partitions, topicPartitionsMax)))
	for made := topicPartitionsMax; made < partitions; made += topicPartitionsMax {
		if _, err := b.clients[0].CreateTopic(t.Context(), stream, client.TopicSpec{Name: fmt.Sprint("t", made), Partitions: uint32(min(partitions-made, topicPartitionsMax))}); err != nil {
			t.Fatal(err)
		}
	}
	b.awaitEven()
	return b
}

// shares waits until each partition has a primary, and returns how many each running node has.
func (b *balanced) shares() (shares []int) {
	b.t.Helper()
	until(b.t, "all partitions have primaries", func() bool {
		total := 0
		shares = nil
		for i, c := range b.clients {
			if b.fleet[i].cmd == nil {
				continue
			}
			all, err := c.Groups(b.t.Context())
			if err != nil {
				b.t.Fatal(err)
			}
			// The flag GroupPrimary would be missing after each pause of an overloaded machine.
			led := slices.DeleteFunc(all.Groups, func(g client.GroupStatus) bool {
				return g.Group == 0 || g.State != client.GroupNormal || g.Leader != all.Replica
			})
			shares, total = append(shares, len(led)), total+len(led)
		}
		time.Sleep(time.Duration(b.partitions) * 20 * time.Microsecond) // Long lists are a load of their own.
		return total == b.partitions
	})
	return shares
}

// isEven allows for the groups beyond the last whole cycle of rankings.
func isEven(shares []int) bool { return slices.Max(shares)-slices.Min(shares) <= 2 }

func (b *balanced) awaitEven() {
	b.t.Helper()
	until(b.t, "the nodes have even shares", func() bool { return isEven(b.shares()) })
}

// The survivors share the primaries of a killed node, and it gets its share back. With five nodes, two are killed in a
// row. Only elections can have moved the primaries at first, because they stay where they are for an hour.
func TestSurvivorsSharePrimaries(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			b := newBalanced(t, size, 60, "GALGO_CLUSTER_REBALANCE_SETTLED=1h")
			for victim := range size / 2 {
				b.fleet[victim].kill()
				if shares := b.shares(); !isEven(shares) {
					t.Fatalf("node %d is killed: the survivors lead %v", victim, shares)
				}
				until(t, "the survivors have noticed", func() bool {
					return !slices.ContainsFunc(b.clients[victim+1:], func(c *client.Client) bool {
						m, err := c.ClusterMetadata(t.Context())
						return err != nil || m.Nodes[victim].Status != client.NodeUnreachable
					})
				})
			}
		})
	}
}

func TestNodeThatIsBackGetsItsShare(t *testing.T) {
	t.Parallel()
	b := newBalanced(t, 3, 300, "GALGO_CLUSTER_REBALANCE_SETTLED=1s")
	b.fleet[0].kill()
	b.shares()
	b.fleet[0].start()
	b.awaitEven()
}

// BenchmarkRebalance kills one node of three with 10,000 partitions, and starts it again. It prints the shares of the
// primaries, how long they take to even out, and what producers feel meanwhile.
func BenchmarkRebalance(t *testing.B) {
	b := newBalanced(t, 3, 10_000)
	var (
		mu        sync.Mutex
		latencies []time.Duration
		producers sync.WaitGroup
	)
	ctx, stop := context.WithCancel(t.Context())
	defer producers.Wait()
	defer stop()
	for partition := range uint32(30) {
		c := b.clients[1+partition%2]
		producers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				began := time.Now()
				if _, err := c.SendMessages(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), galgo.ToPartition(partition), []galgo.Message{{Payload: []byte("m")}}); err != nil {
					t.Error(err)
				}
				mu.Lock()
				latencies = append(latencies, time.Since(began))
				mu.Unlock()
			}
		})
	}
	measure := func(what string, do func()) {
		began := time.Now()
		do()
		shares := b.shares()
		took := time.Since(began)
		time.Sleep(time.Second) // Sends that were held up end too.
		mu.Lock()
		defer mu.Unlock()
		slices.Sort(latencies)
		if n := len(latencies); n > 0 {
			fmt.Printf("%-22s %5.1f s  primaries %v  sends: p99 %v, longest %v\n", what, took.Seconds(), shares, latencies[n*99/100].Round(time.Millisecond), latencies[n-1].Round(time.Millisecond))
		}
		latencies = nil
	}
	measure("after the creation", func() { time.Sleep(15 * time.Second) })
	measure("no fault", func() { time.Sleep(10 * time.Second) })
	measure("a node is killed", b.fleet[0].kill)
	measure("it starts, catches up", func() { b.fleet[0].start(); time.Sleep(10 * time.Second) })
	measure("it gets its share", b.awaitEven)
}
