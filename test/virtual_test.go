//go:build linux

package test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/inprocess"
	"galgo/internal/testutil/memnet"
	"galgo/internal/testutil/testenv"
)

// The tests of this file run whole nodes and their clients in virtual time, on a network and disks in
// memory. A seed decides the faults, but not the order in which goroutines run, so the same seed may
// end differently. For runs that a seed reproduces exactly, use galgo sim.

// virtualSeeds is the number of seeds that a test runs; virtualSeed is the first.
var virtualSeeds, virtualSeed = fromEnv("GALGO_VIRTUAL_SEEDS", 3), fromEnv("GALGO_VIRTUAL_SEED", int(testenv.Seed()))

func fromEnv(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

// virtual is a cluster in virtual time (a synctest bubble).
type virtual struct {
	t     *testing.T
	rng   *rand.Rand
	net   *memnet.Network
	nodes []*virtualNode
	log   []string // the faults, and when they came
	began time.Time
	// doomed is the only node that may lose its disk. If two did, there might be no copy left.
	doomed int
	extras node.Extras
}

type virtualNode struct {
	cfg     config.Config
	host    *memnet.Host
	network node.Network // if set, a wrapper of host
	name    string
	disk    *memdisk.Disk
	running *inprocess.Node // nil while it is down
}

func newVirtual(t *testing.T, seed uint64, size int) *virtual {
	v := &virtual{t: t, rng: rand.New(rand.NewPCG(seed, 7)), net: memnet.New(time.Duration(4+seed%7) * time.Millisecond), began: time.Now()}
	c := config.Default()
	c.WAL.FileSize, c.WAL.Limit = 256<<10, 1<<20
	c.Metadata.JournalSlots, c.Metadata.CheckpointMargin = 64, 8
	c.Root = config.Root{Username: "iggy", Password: "iggy"}
	c.Cluster.Enabled = size > 1
	c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled = false, false, false
	v.doomed = v.rng.IntN(size)
	for i := range size {
		name := fmt.Sprint("n", i)
		c.Cluster.Nodes = append(c.Cluster.Nodes, config.Node{Name: name, IP: name, ReplicaID: i, Ports: config.Ports{TCP: 8090, TCPReplica: 9090}})
	}
	for i := range size {
		n := &virtualNode{cfg: c, name: fmt.Sprint("n", i), disk: memdisk.New(memdisk.Options{})}
		n.cfg.Cluster.ReplicaID = i
		n.cfg.TCP.Address = n.name + ":8090"
		n.host = v.net.Host(n.name)
		v.nodes = append(v.nodes, n)
	}
	return v
}

func (v *virtual) say(format string, args ...any) {
	v.log = append(v.log, fmt.Sprintf("%8.3f s  ", time.Since(v.began).Seconds())+fmt.Sprintf(format, args...))
}

func (v *virtual) start(i int) {
	n := v.nodes[i]
	n.running = inprocess.Launch(node.Options{
		Config: n.cfg, Log: slog.New(slog.DiscardHandler), Disk: n.disk, Network: cmp.Or(n.network, node.Network(n.host)), PasswordCost: auth.CheapParams(), Version: "1.0.0",
		Extras: v.extras,
	})
}

// serves waits until clients can connect to a node.
func (v *virtual) serves(i int) {
	v.t.Helper()
	v.nodes[i].running.Await(v.t)
}

// down ends a node at once. The function next turns the current disk into the disk of the next start.
func (v *virtual) down(i int, next func(*memdisk.Disk) *memdisk.Disk) {
	n := v.nodes[i]
	n.host.Down()
	n.disk = next(n.disk)
	v.end(n)
}

// end stops a node, and waits until all its goroutines have ended.
func (v *virtual) end(n *virtualNode) error {
	err := n.running.Stop()
	n.host.Down() // again, for connections that it has opened meanwhile
	n.running = nil
	return err
}

func (v *virtual) leave(i int) {
	if err := v.end(v.nodes[i]); err != nil {
		v.t.Errorf("%s was to stop: %v", v.nodes[i].name, err)
	}
	v.nodes[i].disk = v.nodes[i].disk.Kill()
}

// dial connects a client to one node first. The client knows the others too.
func (v *virtual) dial(first int) *client.Client { return v.dialFrom("client", first) }

// dialFrom does the same from the machine with this name.
func (v *virtual) dialFrom(machine string, first int) *client.Client {
	v.t.Helper()
	address := func(i int) string { return v.nodes[i%len(v.nodes)].name + ":8090" }
	var others []string
	for i := range len(v.nodes) - 1 {
		others = append(others, address(first+1+i))
	}
	host := v.net.Host(machine)
	c, err := client.Dial(context.Background(), address(first), client.WithPassword("iggy", "iggy"), client.WithAddresses(others...),
		client.WithRetryBudget(10*time.Minute), client.WithDialer(func(ctx context.Context, to string) (net.Conn, error) { return host.Dial(ctx, "tcp", to) }))
	if err != nil {
		v.t.Fatal(err)
	}
	return c
}

// between draws a duration.
func (v *virtual) between(least, most time.Duration) time.Duration {
	return least + time.Duration(v.rng.Int64N(int64(most-least)))
}

// trouble injects one fault, and heals it.
func (v *virtual) trouble() {
	i := v.rng.IntN(len(v.nodes))
	j := (i + 1 + v.rng.IntN(max(1, len(v.nodes)-1))) % len(v.nodes)
	power := func(d *memdisk.Disk) *memdisk.Disk { return d.PowerLoss(v.rng) }
	for what := v.rng.IntN(8); ; what = 0 {
		switch what {
		case 0, 1:
			v.say("n%d is killed", i)
			v.down(i, (*memdisk.Disk).Kill)
		case 2:
			v.say("n%d loses power", i)
			v.down(i, power)
		case 3:
			v.say("all lose power")
			for k := range v.nodes {
				v.nodes[k].host.Down()
				v.nodes[k].disk = power(v.nodes[k].disk)
			}
			for k, n := range v.nodes {
				v.end(n)
				if k != i {
					v.start(k)
				}
			}
		case 4:
			v.say("n%d is stopped", i)
			v.leave(i)
		case 5:
			if len(v.nodes) == 1 {
				continue
			}
			v.replace(v.doomed)
			return
		case 6:
			v.fill(i)
			return
		case 7:
			if i == j {
				continue
			}
			both := v.rng.IntN(2) == 0
			v.say("n%d to n%d is cut, both ways: %v", i, j, both)
			v.net.Cut(v.nodes[i].name, v.nodes[j].name)
			if both {
				v.net.Cut(v.nodes[j].name, v.nodes[i].name)
			}
			time.Sleep(v.between(10*time.Millisecond, 5*time.Second))
			v.net.Heal(v.nodes[i].name, v.nodes[j].name)
			v.net.Heal(v.nodes[j].name, v.nodes[i].name)
			return
		}
		time.Sleep(v.between(time.Millisecond, 4*time.Second))
		v.start(i)
		return
	}
}

// replace gives a node an empty disk, and starts it with --replace.
func (v *virtual) replace(i int) {
	v.say("n%d loses its disk", i)
	v.down(i, func(*memdisk.Disk) *memdisk.Disk { return memdisk.New(memdisk.Options{}) })
	time.Sleep(v.between(time.Millisecond, 2*time.Second))
	n := v.nodes[i]
	n.cfg.Replace = true
	v.start(i)
	n.cfg.Replace = false
	v.serves(i) // if it stopped before that, it would need --replace again
}

// fill makes a disk full for a while.
func (v *virtual) fill(i int) {
	v.say("the disk of n%d is full", i)
	d := v.nodes[i].disk
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate | memdisk.OpMkdirAll, Times: memdisk.Forever})
	time.Sleep(v.between(time.Second, 10*time.Second))
	d.ClearFaults()
}

// group is a consumer group, with all messages that its members got.
type group struct {
	wg   sync.WaitGroup
	stop []context.CancelFunc

	mu   sync.Mutex
	seen map[string]int
}

// join adds a member. The test fails if it ends with an error.
func (g *group) join(t *testing.T, c *client.Client, stream, topic galgo.Identifier) {
	ref, err := c.FindTopicIn(t.Context(), stream, topic)
	check(t, err)
	k, err := client.NewReader(c, client.ReaderConfig{Topics: []string{ref.Name}, Group: "g"})
	check(t, err)
	ctx, stop := context.WithCancel(context.Background())
	g.stop = append(g.stop, stop)
	g.wg.Go(func() {
		defer k.Close(ctx)
		err := k.Run(ctx, func(_ context.Context, r *galgo.Record) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			if g.seen == nil {
				g.seen = map[string]int{}
			}
			g.seen[string(r.Value)]++
			return nil
		})
		if ctx.Err() == nil {
			t.Errorf("a consumer of the group ended: %v", err)
		}
	})
}

// awaitAll waits until the group has got every acknowledged message.
func (g *group) awaitAll(t *testing.T, l *load) {
	t.Helper()
	missing := ""
	for range 120 {
		g.mu.Lock()
		missing = ""
		for producer, n := range l.numbers {
			for i := range n {
				if payload := fmt.Sprintf("numbered %d %d", producer, i); g.seen[payload] == 0 {
					missing = payload
				}
			}
		}
		g.mu.Unlock()
		if missing == "" || t.Failed() {
			return
		}
		time.Sleep(time.Second)
	}
	t.Errorf("%q was acknowledged, and no consumer of the group was given it", missing)
}

func (g *group) leave() {
	for _, stop := range g.stop {
		stop()
	}
	g.wg.Wait()
}

// Clients of a cluster see pauses and no errors, whatever happens to nodes, disks and links. Every
// acknowledged message is on every node, once and in order.
func TestTroubleInVirtualTime(t *testing.T) {
	testenv.Long(t)
	for seed := virtualSeed; seed < virtualSeed+virtualSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { trouble(t, uint64(seed), []int{3, 3, 5, 1}[seed%4]) })
		})
	}
}

func trouble(t *testing.T, seed uint64, size int) {
	v := newVirtual(t, seed, size)
	defer func() {
		for _, n := range v.nodes {
			if n.running != nil {
				v.end(n)
			}
		}
		if t.Failed() {
			for _, line := range v.log {
				t.Log(line)
			}
		}
	}()
	for i := range v.nodes {
		v.start(i)
	}
	for i := range v.nodes {
		v.serves(i)
	}
	ctx := context.Background()
	admin := v.dial(0)
	defer admin.Close()
	stream, topic := createTopic(t, admin, 2)
	l := newLoad(t, nil)
	for i := range 3 {
		c := v.dial(i % size)
		defer c.Close()
		l.wg.Go(func() { l.produce(c, i) })
	}
	creator := v.dial(1 % size)
	defer creator.Close()
	l.wg.Go(func() { l.createStreams(creator) })
	var readers group
	for i := range 2 {
		c := v.dial((i + 2) % size)
		defer c.Close()
		readers.join(t, c, stream, topic)
	}
	defer readers.leave()
	for range 12 {
		time.Sleep(v.between(time.Millisecond, 3*time.Second))
		v.trouble()
	}
	l.awaitMore(50)
	l.end()
	v.say("the load ends")
	readers.awaitAll(t, l)
	time.Sleep(2 * time.Second) // longer than a node may be behind
	for i := range v.nodes {
		v.serves(i)
		c := v.dial(i)
		l.verify(ctx, c)
		l.verifyStreams(ctx, c)
		c.Close()
	}
	t.Logf("%d nodes, %.0f s of virtual time", size, time.Since(v.began).Seconds())
}

// A new token is valid on every node as soon as its creation is answered, and a deleted one on none as
// soon as its deletion is, even on nodes that are behind. The same holds for passwords.
func TestCredentialsOnEveryNodeAtOnce(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t, 1, 3)
		for i := range v.nodes {
			v.start(i)
			defer v.end(v.nodes[i])
		}
		for i := range v.nodes {
			v.serves(i)
		}
		ctx := context.Background()
		admin := v.dial(0)
		defer admin.Close()
		host := v.net.Host("client")
		signIn := func(node int, how client.Option) error {
			c, err := client.Dial(ctx, v.nodes[node].name+":8090", how, client.WithRetryBudget(time.Minute),
				client.WithDialer(func(ctx context.Context, to string) (net.Conn, error) { return host.Dial(ctx, "tcp", to) }))
			if err == nil {
				c.Close()
			}
			return err
		}
		everywhere := func(what string, how client.Option, holds bool) {
			t.Helper()
			for node := range v.nodes {
				if err := signIn(node, how); (err == nil) != holds {
					t.Errorf("%s at n%d: %v", what, node, err)
				}
			}
		}
		if _, err := admin.CreateUser(ctx, client.UserSpec{Name: "ann", Password: "pass 0"}); err != nil {
			t.Fatal(err)
		}
		everywhere("a new user", client.WithPassword("ann", "pass 0"), true)
		for round := range 5 {
			token, err := admin.CreateToken(ctx, "t", 0)
			if err != nil {
				t.Fatal(err)
			}
			everywhere("a new token", client.WithToken(token), true)
			if err := admin.DeleteToken(ctx, "t"); err != nil {
				t.Fatal(err)
			}
			everywhere("a deleted token", client.WithToken(token), false)
			old, replacement := fmt.Sprint("pass ", round), fmt.Sprint("pass ", round+1)
			if err := admin.ChangePassword(ctx, galgo.NamedID("ann"), old, replacement); err != nil {
				t.Fatal(err)
			}
			everywhere("a new password", client.WithPassword("ann", replacement), true)
			everywhere("a former password", client.WithPassword("ann", old), false)
		}
	})
}

// When a node dies, members of a consumer group that were connected to it and reconnect elsewhere keep
// their partitions. Those that do not reconnect lose theirs to the others, once the node has been
// silent for two election timeouts. The restart of the node changes nothing.
func TestMembersOfADeadNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t, 2, 3)
		for i := range v.nodes {
			v.start(i)
			defer func() {
				if v.nodes[i].running != nil {
					v.end(v.nodes[i])
				}
			}()
		}
		for i := range v.nodes {
			v.serves(i)
		}
		ctx := context.Background()
		admin := v.dial(0)
		defer admin.Close()
		stream, topic := createTopic(t, admin, 6)
		g := galgo.NamedID("g")
		members := func() int {
			d, err := admin.ConsumerGroup(ctx, stream, topic, g)
			if err != nil {
				t.Fatal(err)
			}
			owned := 0
			for _, m := range d.Members {
				owned += len(m.Partitions)
			}
			if len(d.Members) > 0 && owned != 6 {
				t.Errorf("%d of 6 partitions have an owner", owned)
			}
			return len(d.Members)
		}
		within := func(limit time.Duration, what string, want int) {
			t.Helper()
			for began := time.Now(); members() != want; time.Sleep(time.Second) {
				if time.Since(began) > limit {
					t.Fatalf("%s: %d members after %v, want %d", what, members(), limit, want)
				}
			}
		}
		var readers group
		for machine, node := range map[string]int{"stays": 0, "comes back": 1, "is lost": 1} {
			c := v.dialFrom(machine, node)
			defer c.Close()
			readers.join(t, c, stream, topic)
		}
		defer readers.leave()
		within(time.Minute, "all have joined", 3)
		for _, n := range v.nodes {
			v.net.Cut("is lost", n.name)
			defer v.net.Heal("is lost", n.name)
		}
		died := time.Now()
		v.down(1, (*memdisk.Disk).Kill)
		time.Sleep(time.Until(died.Add(2500 * time.Millisecond)))
		if n := members(); n != 3 {
			t.Errorf("%d members after %v, want 3", n, time.Since(died))
		}
		within(2*time.Second, "one is lost", 2)
		time.Sleep(2 * time.Minute)
		if n := members(); n != 2 {
			t.Errorf("%d members later, want 2", n)
		}
		v.start(1)
		v.serves(1)
	})
}
