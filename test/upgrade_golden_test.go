//go:build linux

package test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/sys/freeport"
	"galgo/internal/testutil/testenv"
)

// A golden is an archive in testdata with the data directories of a cluster, and from level 3 on with its backups. The
// stream "saved" is in the checkpoints, and "logged" in the logs of the killed nodes. From level 5 on, the store also has
// cold messages, and the directory "source" is the server that the mirrors follow. An archive is never written again.
type golden struct {
	level int
	name  string
	nodes int
}

var goldens = []golden{
	{2, "single", 1}, {2, "cluster", 3}, // of commit 752f789
	{3, "single", 1}, {3, "cluster", 3}, {4, "cluster", 3}, {4, "grown", 4}, // of commit 6c9edd1
	{5, "single", 1}, {5, "cluster", 3}, // of commit 918296be
}

func (g golden) String() string { return fmt.Sprintf("level-%d/%s", g.level, g.name) }

func (g golden) archiveIn(dir string) string { return filepath.Join(dir, g.String()+".tar.gz") }

// grown reports whether the cluster began as a single node, which the others have joined.
func (g golden) grown() bool { return g.name == "grown" }

// serversIn returns the servers for the archive's files in a directory.
func (g golden) serversIn(t *testing.T, root string) *release {
	var r *release
	if g.grown() {
		r = newGrownRelease(t, g.nodes)
	} else {
		r = newRelease(t, g.nodes)
	}
	for i, s := range r.fleet {
		s.dir = filepath.Join(root, fmt.Sprint("n", i))
		if g.level >= 5 { // The cold tier needs a schedule.
			s.env = append(s.env, storeIn(root).scheduled(forLevel3...)...)
		} else if g.level >= 3 {
			s.env = append(s.env, storeIn(root).onRequest(forLevel3...)...)
		}
	}
	if g.level >= 5 {
		r.source = g.sourceIn(t, root)
	}
	return r
}

// sourceIn has a fixed port, because a mirror keeps the address of its source.
func (g golden) sourceIn(t *testing.T, root string) *release {
	lock := sourceLockPort + 2*g.nodes
	holdPort(t, lock)
	r := newRelease(t, 1)
	s := r.fleet[0]
	r.kafka[0] = freeport.Loopback(lock + 1)
	s.dir, s.env = filepath.Join(root, "source"), append(s.env, "IGGY_KAFKA_ADDRESS="+r.kafka[0])
	return r
}

func storeIn(root string) testStore { return testStore{url: "file://" + filepath.Join(root, "store")} }

// The metadata has the addresses of a grown cluster's nodes and of a mirror's source, so their ports are fixed: they follow
// these, below those of package freeport.
const grownLockPort, sourceLockPort = 10170, 10190

// holdPort listens until the test ends, which keeps other runs on this machine from using the ports after that one.
func holdPort(t *testing.T, port int) {
	until(t, fmt.Sprintf("port %d is free", port), func() bool {
		lock, err := net.Listen("tcp", freeport.Loopback(port))
		if err == nil {
			t.Cleanup(func() { lock.Close() })
		}
		return err == nil
	})
}

func grownAddresses(node int) (peer, tcp, kafka string) {
	port := grownLockPort + 3*node
	return freeport.Loopback(port + 1), freeport.Loopback(port + 2), freeport.Loopback(port + 3)
}

func newGrownRelease(t *testing.T, size int) *release {
	holdPort(t, grownLockPort)
	c := newElastic(t, size)
	r := &release{t: t, fleet: c.nodes, kafka: make([]string, size)}
	for i, s := range c.nodes {
		c.peers[i], s.address, r.kafka[i] = grownAddresses(i)
		c.link(i)
		s.env = append(s.env, "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+r.kafka[i], fmt.Sprint("GALGO_CLUSTER_ZONE=z", i))
	}
	return r
}

func (g golden) wantFilled(r *release, earlierChecks int) {
	r.t.Helper()
	for _, stream := range []string{"saved", "logged"} {
		r.useLevel(g.level, stream, earlierChecks)
	}
}

func TestDataOfEachLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, g := range goldens {
		t.Run(g.String(), func(t *testing.T) {
			t.Parallel()
			root := unpack(t, g.archiveIn("testdata"))
			g.wantRestored(t, root, 0)
			r := g.serversIn(t, root)
			if r.source != nil {
				r.source.start()
			}
			const starts = 2 // The second replays the raise, and what this release has written.
			for start := range starts {
				r.start()
				r.awaitLevel(max(g.level, levelMax), "saved")
				if g.level >= 5 {
					r.awaitCold("saved")
					r.awaitCold("logged")
				}
				g.wantFilled(r, start)
				if g.level >= 3 {
					want, err := os.ReadFile(filepath.Join(root, layoutFile))
					r.check(err)
					if got := r.layout(g.level); got != string(want) {
						t.Errorf("the cluster is\n%s\nwant\n%s", got, want)
					}
					r.backUp()
				}
				r.killAndVerify(t)
			}
			g.wantRestored(t, root, starts)
		})
	}
}

// A cluster that has the store as its own takes over the cold messages where they are.
func TestColdDataOfABackupIsAdopted(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	g := golden{5, "cluster", 3}
	store, r := storeIn(unpack(t, g.archiveIn("testdata"))), newRelease(t, 1)
	r.fleet[0].env = append(r.fleet[0].env, store.scheduled(forLevel3...)...)
	r.start()
	verifyAndRestore(t, r.dial(0), store.url)
	r.awaitCold("saved")
	r.awaitCold("logged")
	g.wantFilled(r, 0)
	r.killAndVerify(t)
}

// layoutFile has the layout, as the release that wrote the archive has shown it.
const layoutFile = "layout.txt"

// layout returns the id of the cluster, its nodes, and those of one partition.
func (r *release) layout(level int) string {
	ctx, c, kafka := r.t.Context(), r.dial(0), r.kafkaAs("iggy", "iggy")
	defer c.Close()
	defer kafka.Close()
	cluster, err := kadm.NewClient(kafka).Metadata(ctx, "saved.ledger")
	r.check(err)
	replicas := cluster.Topics["saved.ledger"].Partitions[0].Replicas
	text := fmt.Sprintln("cluster", cluster.Cluster, "replicas", slices.Sorted(slices.Values(replicas)))
	if level < 4 || len(r.fleet) == 1 {
		return text
	}
	list, err := c.Admin().Nodes(ctx)
	r.check(err)
	for _, n := range list.Nodes {
		text += fmt.Sprintln("node", n.ID, n.Name, n.Zone, n.State, n.Voter)
	}
	return text
}

func (r *release) backUp() {
	c := r.dial(0)
	awaitBackup(r.t, c, requestBackup(r.t, c), true)
}

// wantRestored restores the last backup. All are of one series, so those of this release build on the archive's.
func (g golden) wantRestored(t *testing.T, root string, earlierChecks int) {
	if g.level < 3 {
		return
	}
	store := storeIn(root)
	if series, _ := filepath.Glob(filepath.Join(root, "store/*/manifests")); len(series) != 1 {
		t.Fatalf("the store has the series %v, want one", series)
	}
	r := newRelease(t, 1)
	r.fleet[0].env = append(r.fleet[0].env, forLevel3...)
	r.start()
	verifyAndRestore(t, r.dial(0), store.url)
	g.wantFilled(r, earlierChecks)
	r.killAndVerify(t)
}

// TestWriteDataOfTheEarlierRelease writes the archives of that release's levels into the directory TEST_WRITE_DATA:
//
//	TEST_WRITE_DATA=testdata TEST_EARLIER_RELEASE=$PWD/bin/earlier/918296be/galgo TEST_EARLIER_LEVEL=5 go test ./test -run WriteData
//
// It leaves out the store's record of where the directories were. With that, unpacked nodes would take themselves for a
// copy, and begin another series.
func TestWriteDataOfTheEarlierRelease(t *testing.T) {
	target := os.Getenv("TEST_WRITE_DATA")
	if target == "" || earlierRelease == "" {
		t.Skip("needs TEST_WRITE_DATA and TEST_EARLIER_RELEASE")
	}
	for _, g := range goldens {
		if g.level != earlierLevel && (g.level != 3 || earlierLevel != 4) { // Levels 3 and 4 came with one release.
			continue
		}
		t.Run(g.String(), func(t *testing.T) {
			root, archive := t.TempDir(), g.archiveIn(target)
			if _, err := os.Stat(archive); err == nil {
				t.Skipf("%s exists", archive)
			}
			g.write(g.serversIn(t, root), root)
			check(t, os.MkdirAll(filepath.Dir(archive), 0o755))
			pack := exec.Command("tar", "-czf", archive, "--owner=0", "--group=0", "--exclude=runtime", "--exclude=reserve", "--exclude=places", "-C", root, ".")
			if out, err := pack.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		})
	}
}

func (g golden) write(r *release, root string) {
	fill := func(stream string) {
		r.fillLevel(g.level, stream)
		if g.level >= 3 {
			r.backUp()
		}
	}
	if r.source != nil {
		r.source.fleet[0].binary = earlierRelease
		r.source.start()
		defer r.source.fleet[0].stop()
	}
	for _, s := range r.fleet {
		s.binary = earlierRelease
	}
	all, addresses := r.fleet, r.kafka
	if g.grown() {
		r.fleet, r.kafka = all[:1], addresses[:1]
	}
	r.start()
	if g.level == 3 || g.level == 4 {
		r.eventually(0, "cluster status", "level 3 of")
	}
	fill("saved")
	if g.grown() {
		r.raiseToLevel4()
		admin := r.dial(0)
		list, err := admin.Admin().Nodes(r.t.Context())
		r.check(err)
		for _, s := range all[1:] {
			startWith(s, "--join", list.Nodes[0].PeerAddress)
		}
		settles(r.t, admin, len(all), 3, 3*list.Nodes[0].Replicas)
		r.fleet, r.kafka = all, addresses
	}
	for _, s := range all {
		s.stop()
	}
	r.start()
	if g.grown() { // These ops are in the logs.
		r.eventually(0, "partition move saved.ledger 0 n3 n2 n1", "")
		until(r.t, "the partition has moved", func() bool { return strings.Contains(r.layout(g.level), "[1 2 3]") })
	} else if g.level == 4 {
		r.raiseToLevel4()
	}
	fill("logged")
	if g.level >= 3 {
		r.check(os.WriteFile(filepath.Join(root, layoutFile), []byte(r.layout(g.level)), 0o644))
	}
	for _, s := range all {
		s.kill()
	}
}
