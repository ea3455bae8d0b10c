//go:build linux

package test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/memnet"
	"galgo/internal/testutil/testenv"
)

// gaps measures the longest time between two acknowledgements of each producer.
type gaps struct {
	mu      sync.Mutex
	last    []time.Time
	longest []time.Duration
}

func (g *gaps) answered(i int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.last[i].IsZero() {
		g.longest[i] = max(g.longest[i], now.Sub(g.last[i]))
	}
	g.last[i] = now
}

// takeLongest returns the longest gaps since the last call.
func (g *gaps) takeLongest() (longest []time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	longest = append(longest, g.longest...)
	clear(g.longest)
	return longest
}

// produce sends one message after another until the context ends.
func (g *gaps) produce(ctx context.Context, t testing.TB, c *client.Client, i int) {
	for n := 0; ctx.Err() == nil; n++ {
		m := []galgo.Message{{Payload: fmt.Appendf(nil, "gap %d %d", i, n)}}
		if _, err := c.SendMessages(context.Background(), galgo.NamedID("s"), galgo.NamedID("t"), galgo.ToPartition(uint32(i)), m); err != nil {
			t.Errorf("producer %d, message %d: %v", i, n, err)
			return
		}
		g.answered(i)
	}
}

// The longest gaps that are allowed with the default settings. The time is virtual, so they do not
// depend on the machine.
const (
	gapOfAKill    = 600 * time.Millisecond
	gapOfARestart = time.Second
)

// Producers wait at most gapOfAKill when a primary is killed. After all nodes lost power, a new client
// waits at most gapOfARestart: replicas that have all restarted do not wait for each other.
func TestGapsInVirtualTime(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(2) {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t, 4*seed, 3)
			for i := range v.nodes {
				v.start(i)
			}
			for i := range v.nodes {
				v.serves(i)
			}
			admin := v.dial(0)
			createTopic(t, admin, 3)
			admin.Close()
			g := &gaps{last: make([]time.Time, 3), longest: make([]time.Duration, 3)}
			ctx, stop := context.WithCancel(context.Background())
			var all sync.WaitGroup
			for i := range 3 {
				c := v.dial(i)
				all.Go(func() { g.produce(ctx, t, c, i); c.Close() })
			}
			time.Sleep(3 * time.Second)
			g.takeLongest()
			for i := range v.nodes {
				v.down(i, (*memdisk.Disk).Kill)
				time.Sleep(3 * time.Second)
				killed := g.takeLongest()
				v.start(i)
				v.serves(i)
				time.Sleep(5 * time.Second)
				back := g.takeLongest()
				t.Logf("seed %d, node %d is killed: producers at nodes 0, 1, 2 wait %v; while it comes back %v", seed, i, killed, back)
				if most := slices.Max(slices.Concat(killed, back)); most > gapOfAKill {
					t.Errorf("seed %d, node %d is killed: a producer waits %v, want at most %v", seed, i, most, gapOfAKill)
				}
			}
			for k := range v.nodes {
				v.nodes[k].host.Down()
				v.nodes[k].disk = v.nodes[k].disk.PowerLoss(v.rng)
			}
			for k, n := range v.nodes {
				v.end(n)
				v.start(k)
			}
			began := time.Now()
			for k := range v.nodes {
				v.serves(k)
			}
			serving := time.Since(began)
			fresh := v.dial(0)
			if _, err := fresh.SendMessages(ctx, galgo.NamedID("s"), galgo.NamedID("t"), galgo.ToPartition(0), []galgo.Message{{Payload: []byte("fresh")}}); err != nil {
				t.Error(err)
			}
			took := time.Since(began)
			fresh.Close()
			time.Sleep(15 * time.Second)
			t.Logf("seed %d, all nodes lose power: clients can connect after %v, a new one is answered after %v; producers wait %v", seed, serving, took, g.takeLongest())
			if took > gapOfARestart {
				t.Errorf("seed %d, all nodes lost power: a client is answered after %v, want at most %v", seed, took, gapOfARestart)
			}
			stop()
			all.Wait()
			for _, n := range v.nodes {
				v.end(n)
			}
		})
	}
}

// A node answers a change when it has applied it. With a network and disks that take no time, none waits for a tick.
func TestChangeAtAnyNodeWaitsForNoTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t, 0, 3)
		v.net = memnet.New(0)
		for i, n := range v.nodes {
			n.host = v.net.Host(n.name)
			v.start(i)
		}
		for i := range v.nodes {
			v.serves(i)
		}
		time.Sleep(time.Second) // all links are up
		for i := range v.nodes {
			began := time.Now()
			c := v.dial(i)
			if _, err := c.CreateStream(t.Context(), fmt.Sprint("s", i)); err != nil || time.Since(began) > 0 {
				t.Errorf("a sign-in and a change at node %d take %v: %v", i, time.Since(began), err)
			}
			c.Close()
		}
		for i := range v.nodes {
			v.leave(i)
		}
	})
}
