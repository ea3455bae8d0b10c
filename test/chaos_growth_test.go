//go:build linux

package test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo/client"
)

// growingSlots is the most nodes of the cluster. Node 0 is never removed, so that a client can check that its reads never go back.
const growingSlots = 7

// growingChaos is a cluster whose nodes come and go.
type growingChaos struct {
	*chaos
	admin    client.Admin
	kafka    []string           // the addresses of the nodes
	present  [growingSlots]bool // It has a data directory, and runs unless it has a fault.
	mayLeave [growingSlots]bool // Its removal was requested.
	lost     int                // a node whose disk is gone, until its replicas are replaced; -1: none
	done     map[string]int
}

// Clients of both protocols lose nothing while nodes join, drain, die and get new disks, amid lost power, pauses and cut links.
func TestChaosWithGrowth(t *testing.T) {
	if os.Getenv(chaosDuration) == "" {
		t.Skip("make chaos CHAOSMODE=grow runs it")
	}
	seed, duration, clients := chaosInput(t)
	t.Logf("make chaos CHAOSMODE=grow CHAOSSEED=%d CHAOSTIME=%v CHAOSCLIENTS=%d", seed, duration, clients)
	c := newGrowingChaos(t, seed)
	defer c.report()
	c.present[0] = true
	c.f[0].start()
	admin := c.pinned(0)
	c.admin = admin.Admin()
	c.join(1)
	c.join(2)
	c.awaitRest()

	l := newChaosLoad(t, seed)
	defer l.leave()
	l.prepare(admin)
	c.load(l, clients)
	watcher := c.pinned(0)
	l.readers.Go(func() { l.watch(watcher, 0) })
	checks := []func(*client.Client){c.loadWithKafka(l, admin), c.loadWithIggy()}
	for loaded := time.Now(); time.Since(loaded) < duration && !t.Failed(); {
		c.step()
	}
	for len(c.active) > 0 {
		c.mendOne(0)
	}
	c.say("the faults end")
	c.awaitRest()
	l.finish(admin)
	if t.Failed() {
		t.FailNow()
	}
	c.verifyNodes(l)
	for _, check := range checks {
		check(admin)
	}
	l.verifyHistory()
	t.Logf("%v; %s; at most %d MiB in memory", c.done, l.summary(), c.peak>>10)
	if duration >= 10*diskLossInterval && (c.done["removals"] == 0 || c.done["new disks"]+c.done["deaths"] == 0) {
		t.Error("no node was removed, or none has lost its disk")
	}
	c.stopAndVerify()
}

// verifyNodes compares what each node serves with the acknowledgements.
func (c *growingChaos) verifyNodes(l *chaosLoad) {
	for i := range c.f {
		if c.present[i] {
			l.verifyTable(c.pinned(i), i)
			l.verify(c.pinned(i), i)
		}
	}
}

// stopAndVerify stops the nodes, and compares their directories.
func (c *growingChaos) stopAndVerify() {
	var left fleet
	for i, s := range c.f {
		if !c.present[i] {
			continue
		}
		left = append(left, s)
		if status := s.stop(); status != 0 {
			c.t.Errorf("%s ends with status %d", s.address, status)
		}
	}
	left.killAndVerify(c.t)
}

func newGrowingChaos(t *testing.T, seed uint64) *growingChaos {
	e, n := newElastic(t, growingSlots), mustNetwork(t, growingSlots)
	c := &growingChaos{chaos: &chaos{t: t, rng: rand.New(rand.NewPCG(seed, 1)), began: time.Now(), f: e.nodes}, lost: -1, done: map[string]int{}}
	for i, s := range c.f {
		kafka := freeAddress(t)
		if n != nil {
			s.host = n.hosts[i]
			s.address, e.peers[i], kafka = s.host.ip+":8090", s.host.ip+":9090", s.host.ip+":9092"
		}
		c.logs, c.kafka = append(c.logs, new(bytes.Buffer)), append(c.kafka, kafka)
		s.device, s.tee = &device{seed: seed*8 + uint64(i)}, c.logs[i]
		s.env = append(e.link(i).env, "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+kafka, "GALGO_CLUSTER_REBALANCE_REPLACE_AFTER=8s",
			"GALGO_CLUSTER_HEARTBEAT_TIMEOUT=2s", "GALGO_CLUSTER_VIEW_CHANGE_STATUS_TIMEOUT=2s", "GALGO_CONSUMER_GROUP_REBALANCING_TIMEOUT=2s",
			"GALGO_HEARTBEAT_INTERVAL=3s", "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=250ms", "GALGO_METADATA_JOURNAL_SLOTS=256",
			"GALGO_SYSTEM_MEMORY_BUDGET=128 MiB", "GALGO_PARTITION_TAIL_BYTES=1 MiB", fmt.Sprint("GALGO_SYSTEM_SHARDS=", 1+c.rng.IntN(2)))
		if i > 0 {
			s.env = append(s.env, "GALGO_CLUSTER_JOIN="+e.peers[0])
		}
		if keep := os.Getenv(chaosKeep); keep != "" {
			s.dir = filepath.Join(keep, fmt.Sprintf("seed-%d", seed), fmt.Sprint("n", i))
			c.must(errors.Join(os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o700)))
		}
	}
	e.quiet = true
	return c
}

// dial connects a client that knows all addresses, to one of the first three nodes.
func (c *growingChaos) dial() *client.Client {
	var all []string
	for _, s := range c.f {
		all = append(all, s.address)
	}
	return c.signIn(c.rng.IntN(3), client.WithAddresses(all...))
}

func (c *growingChaos) load(l *chaosLoad, clients int) {
	l.acked = make([][chaosPartitions]int, clients)
	for i := range clients {
		producer, member := c.dial(), c.dial()
		l.writers.Go(func() { l.produce(producer, i) })
		l.readers.Go(func() { l.consume(member, i) })
	}
	for _, i := range []int{0, 1, 3} {
		l.writers.Go(func() { l.produceRaw(c.f[i], i) })
	}
	changer, single := c.dial(), c.dial()
	l.writers.Go(func() { l.change(changer, 0) })
	l.writers.Go(func() { l.storeOffsets(single) })
	for p := range uint32(chaosTablePartitions) {
		writer := c.dial()
		l.writers.Go(func() { l.changeTable(writer, p) })
	}
}

func (c *growingChaos) connect(ctx context.Context, _, address string) (net.Conn, error) {
	return c.f[0].connect(ctx, address)
}

func (c *growingChaos) count(what string, node int) {
	c.done[what]++
	c.say("%s: node %d", what, node)
}

// step begins or heals a fault, or changes the nodes, and lets some time pass.
func (c *growingChaos) step() {
	switch i := c.rng.IntN(growingSlots); {
	case c.lost < 0 && time.Since(c.began)-c.filledAt > diskLossInterval/3:
		c.seekDiskLoss(max(i, 1))
	case c.rng.IntN(2) == 0:
		c.change(max(i, 1))
	case len(c.active) > c.rng.IntN(3)/2:
		c.mendOne(c.rng.IntN(len(c.active)))
	case c.present[i] && c.f[i].cmd != nil && c.healthy(i):
		c.begin(c.newFault(i))
	}
	time.Sleep(c.between(20*time.Millisecond, 2*time.Second)) // how long a fault lasts; there is no event to wait for
	c.review()
}

func (c *growingChaos) newFault(i int) *fault {
	s := c.f[i]
	switch n := c.rng.IntN(8); {
	case n == 0:
		for k := range c.f {
			c.down(k)
		}
		return &fault{"all nodes lose power", -1, func() {}} // review starts them.
	case n == 1:
		cmd := s.cmd
		cmd.Process.Signal(syscall.SIGSTOP)
		return &fault{fmt.Sprintf("node %d stands still", i), i, func() { cmd.Process.Signal(syscall.SIGCONT) }}
	case n == 2 && s.host != nil:
		return c.unplug(i)
	case n == 3 && s.host != nil:
		return c.cutLink(i, (i+1+c.rng.IntN(growingSlots-1))%growingSlots, c.rng.IntN(2))
	}
	c.down(i)
	return &fault{fmt.Sprintf("node %d loses power", i), i, func() {}}
}

func (c *growingChaos) join(i int) {
	c.must(os.RemoveAll(c.f[i].dir))
	c.present[i], c.mayLeave[i] = true, false
	c.f[i].launch()
	c.count("joins", i)
}

// change does what an operator may do with a node. A request may be refused, or have an unknown outcome.
func (c *growingChaos) change(i int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
	defer cancel()
	name := fmt.Sprint("n", i)
	switch n := c.rng.IntN(10); {
	case i == c.lost || !c.healthy(i):
	case !c.present[i]:
		if n < 5 {
			c.join(i)
		}
	case n < 6:
		c.mayLeave[i] = true
		if c.admin.RemoveNode(ctx, client.NodeRemoval{Name: name}) == nil {
			c.count("drains", i)
		}
	case n < 8 && c.mayLeave[i]:
		if c.admin.KeepNode(ctx, name) == nil {
			c.count("keeps", i)
		}
	default:
		change := client.BalanceChange{Paused: new(c.rng.IntN(5) == 0), RateLimit: new(uint64(c.rng.IntN(4)) * 20e6)}
		if b, err := c.admin.SetBalance(ctx, change); err == nil {
			c.say("balance: %+v", b)
		}
	}
}

// seekDiskLoss ends the other faults, and adds nodes, until one can lose its disk. That hardly ever happens by chance.
func (c *growingChaos) seekDiskLoss(i int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
	defer cancel()
	switch {
	case len(c.active) > 0:
		c.mendOne(0)
	case !c.present[i]:
		c.join(i)
	case c.mayLoseDisk(ctx, fmt.Sprint("n", i)):
		c.down(i)
		c.must(os.RemoveAll(c.f[i].dir))
		c.lost, c.f[i].args, c.present[i] = i, []string{"--replace"}, c.rng.IntN(2) == 0
		if c.present[i] {
			c.count("new disks", i)
		} else { // reviewLost removes it.
			c.count("deaths", i)
		}
	default: // Paused moves may be what keeps the cluster from being healthy.
		c.admin.SetBalance(ctx, client.BalanceChange{Paused: new(false)})
	}
}

// mayLoseDisk reports whether the cluster promises to survive that, and keeps three nodes without this one.
func (c *growingChaos) mayLoseDisk(ctx context.Context, name string) bool {
	list, _ := c.admin.Nodes(ctx)
	active := slices.DeleteFunc(list.Nodes, func(n client.ListedNode) bool { return !n.Up || n.State != "active" })
	if len(active) < 4 || !slices.ContainsFunc(active, func(n client.ListedNode) bool { return n.Name == name }) {
		return false
	}
	check, _ := c.admin.CheckStop(ctx, name)
	return check.CanStop && len(check.Silent) == 0
}

// review starts the nodes whose faults have ended, and fails the test if one has ended without having been removed.
func (c *growingChaos) review() {
	for i, s := range c.f {
		if s.cmd == nil {
			if c.present[i] && c.healthy(i) {
				s.launch()
			}
			continue
		}
		c.measure(s)
		select {
		case <-s.cmd.Done():
			err := s.cmd.Wait()
			s.cmd, c.present[i] = nil, false
			if !c.mayLeave[i] || !strings.Contains(s.output.String(), "was removed") {
				c.t.Errorf("node %d ended by itself: %v\n%s", i, err, s.output)
			}
			c.count("removals", i)
		default:
		}
	}
	if c.lost >= 0 {
		c.reviewLost()
	}
}

// reviewLost removes a dead node, and notes when no group counts on the lost disk any more.
func (c *growingChaos) reviewLost() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
	defer cancel()
	name := fmt.Sprint("n", c.lost)
	list, err := c.admin.Nodes(ctx)
	at := slices.IndexFunc(list.Nodes, func(n client.ListedNode) bool { return n.Name == name })
	switch {
	case err != nil:
		return
	case at >= 0 && !c.present[c.lost]:
		c.admin.RemoveNode(ctx, client.NodeRemoval{Name: name, Dead: true})
		return
	case at >= 0:
		moves, err := c.admin.Moves(ctx)
		if err != nil || !list.Nodes[at].Up || moves.UnderReplicated > 0 || slices.ContainsFunc(moves.Moves, func(m client.Move) bool { return m.Group == 0 }) {
			return
		}
	}
	c.say("the disk of node %d is replaced", c.lost)
	c.f[c.lost].args, c.lost, c.filledAt = nil, -1, time.Since(c.began)
}

// awaitRest lifts the limits of the moves, and waits until the nodes that run are those of the cluster, and nothing moves.
// After a long run that takes a while.
func (c *growingChaos) awaitRest() {
	for began := time.Now(); !c.t.Failed(); time.Sleep(300 * time.Millisecond) {
		c.review()
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		list, _ := c.admin.Nodes(ctx)
		moves, err := c.admin.Moves(ctx)
		if moves.Paused || moves.RateLimit > 0 {
			c.admin.SetBalance(ctx, client.BalanceChange{Paused: new(false), RateLimit: new(uint64(0))})
		}
		cancel()
		var listed [growingSlots]bool
		for _, n := range list.Nodes {
			listed[n.Name[1]-'0'] = n.Up && n.State == "active"
		}
		if err == nil && c.lost < 0 && listed == c.present && moves.Total+moves.UnderReplicated == 0 {
			return
		}
		if time.Since(began) > 2*time.Minute+began.Sub(c.began)/4 {
			c.t.Errorf("the cluster does not come to rest: %v\n%+v\n%+v", err, list, moves)
		}
	}
	c.t.FailNow()
}
