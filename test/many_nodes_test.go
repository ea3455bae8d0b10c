//go:build linux

package test

import (
	"context"
	encoding "encoding/binary"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/memnet"
	"galgo/internal/testutil/testenv"
)

// The size of the cluster of TestManyNodesInVirtualTime.
var manyNodes, manyPartitions = fromEnv("GALGO_VIRTUAL_NODES", 7), fromEnv("GALGO_VIRTUAL_PARTITIONS", 200)

// One node grows to many, whose partitions survive the loss of one, and one more gets its share. With -v the test
// prints its figures; docs/operate/sizing.md has the command.
func TestManyNodesInVirtualTime(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, func(t *testing.T) {
		m := newManyNodeCluster(t, manyNodes)
		empty := m.measureRest("without partitions")
		createPartitions(t, m.admin, manyPartitions)
		sendToEvery(t, m.admin, manyPartitions, 1)
		if full := m.measureRest(fmt.Sprint("with ", manyPartitions, " partitions")); full > 4*empty {
			t.Errorf("an idle node sends %.0f records a second, and %.0f without partitions", full, empty)
		}
		m.measureMetadata()
		m.addOne()
		m.awaitEvenPrimaries()
		m.measureFailover()
	})
}

// manyNodeCluster is a cluster in virtual time whose nodes have joined one founder.
type manyNodeCluster struct {
	*virtual
	admin *client.Client
	sent  []*traffic // by node
}

// newManyNodeCluster returns when all nodes are active.
func newManyNodeCluster(t *testing.T, nodes int) *manyNodeCluster {
	m := &manyNodeCluster{virtual: &virtual{t: t, net: memnet.New(250 * time.Microsecond), began: time.Now()}}
	t.Cleanup(m.endAll)
	m.join()
	m.serves(0)
	m.admin = m.dial(0)
	t.Cleanup(func() { m.admin.Close() })
	for range nodes - 1 {
		m.join()
	}
	m.settle()
	return m
}

// traffic is what a node has sent to the others.
type traffic struct{ records, bytes atomic.Int64 }

// countingHost counts the writes to the connections that a node dials, which carry all its records.
type countingHost struct {
	*memnet.Host
	sent *traffic
}

func (h countingHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := h.Host.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return countingConn{conn, h.sent}, nil
}

type countingConn struct {
	net.Conn
	sent *traffic
}

// Write counts the records of a write that begins with one. Only large bodies are written separately.
func (c countingConn) Write(b []byte) (int, error) {
	const headSize = 16
	c.sent.bytes.Add(int64(len(b)))
	for rest := b; len(rest) >= headSize; rest = rest[min(headSize+int(encoding.LittleEndian.Uint32(rest)), len(rest)):] {
		c.sent.records.Add(1)
	}
	return c.Conn.Write(b)
}

// join starts one more node, in one of three zones.
func (m *manyNodeCluster) join() {
	i := len(m.nodes)
	n := &virtualNode{cfg: config.Default(), name: fmt.Sprint("n", i), disk: memdisk.New(memdisk.Options{})}
	c := &n.cfg
	c.WAL.FileSize, c.WAL.Limit = 1<<20, 64<<20
	c.Root, c.TCP.Address, c.Metadata.PartitionsMax = config.Root{Username: "iggy", Password: "iggy"}, n.name+":8090", manyPartitions
	c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled, c.Kafka.Enabled = false, false, false, false
	c.Cluster.Enabled, c.Cluster.Zone, c.Cluster.Rebalance.Settled = true, fmt.Sprint("z", i%3), 2*time.Second
	c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: "a secret of the tests, which is long enough"}
	c.Cluster.Nodes = []config.Node{{Name: n.name, IP: n.name, Ports: config.Ports{TCP: 8090, TCPReplica: 9090}}}
	if i > 0 {
		c.Cluster.Join = []string{"n0:9090"}
	}
	n.host, m.sent = m.net.Host(n.name), append(m.sent, new(traffic))
	n.network, m.nodes = countingHost{n.host, m.sent[i]}, append(m.nodes, n)
	m.start(i)
}

func (m *manyNodeCluster) endAll() {
	for _, n := range m.nodes {
		n.host.Down()
		if n.running != nil {
			n.running.BeginStop()
		}
	}
	for _, n := range m.nodes {
		if n.running != nil {
			m.end(n)
		}
	}
}

func (m *manyNodeCluster) await(what string, holds func() bool) {
	m.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(time.Second) {
		if time.Since(began) > 5*time.Minute {
			m.t.Fatalf("not within five virtual minutes: %s", what)
		}
	}
}

// settle waits until all nodes are active and nothing moves.
func (m *manyNodeCluster) settle() (list client.NodeList) {
	m.t.Helper()
	began := time.Now()
	m.await("all nodes are active, and no replica moves", func() bool {
		list, _ = m.admin.Admin().Nodes(m.t.Context())
		if len(list.Nodes) < len(m.nodes) || slices.ContainsFunc(list.Nodes, func(n client.ListedNode) bool { return n.State != "active" || !n.Up }) {
			return false
		}
		moves, err := m.admin.Admin().Moves(m.t.Context())
		return err == nil && moves.Total == 0
	})
	m.t.Logf("%d nodes have settled after %v", len(m.nodes), time.Since(began).Round(time.Second))
	return list
}

// sentDuring returns the records and the bytes that each node has sent during a call.
func (m *manyNodeCluster) sentDuring(do func()) (records, bytes []float64) {
	for _, s := range m.sent {
		s.records.Store(0)
		s.bytes.Store(0)
	}
	do()
	for _, s := range m.sent {
		records, bytes = append(records, float64(s.records.Load())), append(bytes, float64(s.bytes.Load()))
	}
	return records, bytes
}

func mean(of []float64) (sum float64) {
	for _, n := range of {
		sum += n
	}
	return sum / float64(len(of))
}

func ownCPUTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// measureRest returns the records that an idle node sends in a second. The memory includes disks and connections.
func (m *manyNodeCluster) measureRest(state string) float64 {
	const seconds = 10
	time.Sleep(3 * time.Second)
	before := ownCPUTime()
	records, bytes := m.sentDuring(func() { time.Sleep(seconds * time.Second) })
	cpu := (ownCPUTime() - before).Seconds() / seconds / float64(len(m.nodes))
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	m.t.Logf("at rest %s, a node sends %.0f records and %.0f kB a second (the busiest %.0f and %.0f), takes %.1f %% of a CPU, and has %d MiB of live heap and stacks",
		state, mean(records)/seconds, mean(bytes)/seconds/1e3, slices.Max(records)/seconds, slices.Max(bytes)/seconds/1e3, 100*cpu, (s.HeapAlloc+s.StackInuse)/uint64(len(m.nodes))>>20)
	return mean(records) / seconds
}

// measureMetadata prints what the primary of the metadata sends for each op, which all nodes need.
func (m *manyNodeCluster) measureMetadata() {
	const ops = 200
	records, bytes := m.sentDuring(func() {
		for i := range ops {
			if _, err := m.admin.CreateStream(m.t.Context(), fmt.Sprint("stream ", i)); err != nil {
				m.t.Fatal(err)
			}
		}
	})
	m.t.Logf("for each op of the metadata, the busiest node sends %.0f records and %.1f kB", slices.Max(records)/ops, slices.Max(bytes)/ops/1e3)
}

func (m *manyNodeCluster) addOne() {
	before := m.settle()
	m.join()
	after := m.settle()
	got, share := after.Nodes[manyNodes].Replicas, 3*manyPartitions/len(m.nodes)
	m.t.Logf("the new node has %d replicas; the mean is %d", got, share)
	if got == 0 {
		m.t.Errorf("the new node has got no replica")
	}
	for i, n := range before.Nodes {
		if after.Nodes[i].Replicas > n.Replicas {
			m.t.Errorf("%s has got %d replicas, which only the new node needs", n.Name, after.Nodes[i].Replicas-n.Replicas)
		}
	}
}

// awaitEvenPrimaries waits until no node is further from the mean than twice what the allocator tolerates between two nodes.
func (m *manyNodeCluster) awaitEvenPrimaries() {
	share := manyPartitions / len(m.nodes)
	tolerated, counts := 2*max(share/10, 2), make([]int, len(m.nodes))
	m.await("the primaries are even", func() bool {
		for i, n := range m.settle().Nodes {
			counts[i] = n.Primaries
		}
		return slices.Min(counts) >= share-tolerated && slices.Max(counts) <= share+tolerated
	})
	m.t.Logf("the nodes lead %d to %d partitions", slices.Min(counts), slices.Max(counts))
}

// measureFailover kills a node, and sends to all partitions that it has led.
func (m *manyNodeCluster) measureFailover() {
	victim := m.dial(1)
	node, err := victim.Groups(m.t.Context())
	if victim.Close(); err != nil {
		m.t.Fatal(err)
	}
	led := slices.DeleteFunc(node.Groups, func(g client.GroupStatus) bool { return g.Group == 0 || g.Flags&client.GroupPrimary == 0 })
	began, sends := time.Now(), new(errgroup.Group)
	m.nodes[1].host.Down()
	sends.Go(func() error {
		m.down(1, (*memdisk.Disk).Kill)
		return nil
	})
	var took atomic.Int64
	for _, g := range led {
		sends.Go(func() error {
			_, err := m.admin.SendMessages(m.t.Context(), galgo.NumericID(g.Stream), galgo.NumericID(g.Topic), galgo.ToPartition(g.Partition), []galgo.Message{{Payload: []byte("m")}})
			took.Store(int64(time.Since(began)))
			return err
		})
	}
	if err := sends.Wait(); err != nil || len(led) == 0 {
		m.t.Fatalf("the node has led %d partitions: %v", len(led), err)
	}
	m.t.Logf("%v after the kill of a node, all %d partitions that it has led have taken a message", time.Duration(took.Load()).Round(time.Millisecond), len(led))
}
