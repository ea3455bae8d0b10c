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
// stream "saved" is in the checkpoints, and "logged" in the logs of the killed nodes. An archive is never written again.
type golden struct {
	level int
	name  string
	nodes int
}

var goldens = []golden{
	{2, "single", 1}, {2, "cluster", 3}, // of commit 752f789
	{3, "single", 1}, {3, "cluster", 3}, {4, "cluster", 3}, {4, "grown", 4}, // of commit 6c9edd1
}

func (g golden) String() string { return fmt.Sprintf("level-%d/%s", g.level, g.name) }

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
		if g.level >= 3 {
			s.env = append(s.env, storeIn(root).onRequest(forLevel3...)...)
		}
	}
	return r
}

func storeIn(root string) testStore { return testStore{url: "file://" + filepath.Join(root, "store")} }

// The metadata of a grown cluster has the addresses of its nodes, so their ports are fixed: they follow this one, below
// those of package freeport. Listening on it keeps other runs on this machine from using them at the same time.
const grownLockPort = 10170

func grownAddresses(node int) (peer, tcp, kafka string) {
	port := grownLockPort + 3*node
	return freeport.Loopback(port + 1), freeport.Loopback(port + 2), freeport.Loopback(port + 3)
}

func newGrownRelease(t *testing.T, size int) *release {
	until(t, fmt.Sprintf("port %d is free", grownLockPort), func() bool {
		lock, err := net.Listen("tcp", freeport.Loopback(grownLockPort))
		if err == nil {
			t.Cleanup(func() { lock.Close() })
		}
		return err == nil
	})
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
		if g.level >= 3 {
			r.useLevel3(stream, earlierChecks)
		} else {
			r.wantFilled(stream)
		}
	}
}

func TestDataOfEachLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, g := range goldens {
		t.Run(g.String(), func(t *testing.T) {
			t.Parallel()
			root := unpack(t, fmt.Sprintf("testdata/%s.tar.gz", g))
			g.wantRestored(t, root, 0)
			r := g.serversIn(t, root)
			const starts = 2 // The second replays the raise, and what this release has written.
			for start := range starts {
				r.start()
				r.awaitLevel(max(g.level, levelMax), "saved")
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
	if level < 4 {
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

// TestWriteDataOfTheEarlierRelease writes the archives of that release's levels into the directory TEST_WRITE_DATA.
func TestWriteDataOfTheEarlierRelease(t *testing.T) {
	target := os.Getenv("TEST_WRITE_DATA")
	if target == "" || earlierRelease == "" {
		t.Skip("needs TEST_WRITE_DATA and TEST_EARLIER_RELEASE")
	}
	for _, g := range goldens {
		if earlierKnowsLevels != (g.level >= 3) {
			continue
		}
		t.Run(g.String(), func(t *testing.T) {
			root, archive := t.TempDir(), filepath.Join(target, g.String()+".tar.gz")
			if _, err := os.Stat(archive); err == nil {
				t.Skipf("%s exists", archive)
			}
			g.write(g.serversIn(t, root), root)
			check(t, os.MkdirAll(filepath.Dir(archive), 0o755))
			pack := exec.Command("tar", "-czf", archive, "--owner=0", "--group=0", "--exclude=runtime", "--exclude=reserve", "-C", root, ".")
			if out, err := pack.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		})
	}
}

func (g golden) write(r *release, root string) {
	fill := r.fill
	if g.level >= 3 {
		fill = func(stream string) {
			r.fillLevel3(stream)
			r.backUp()
		}
	}
	for _, s := range r.fleet {
		s.binary = earlierRelease
	}
	all, addresses := r.fleet, r.kafka
	if g.grown() {
		r.fleet, r.kafka = all[:1], addresses[:1]
	}
	r.start()
	if g.level >= 3 {
		r.eventually(0, "cluster status", "level 3 of")
	}
	fill("saved")
	if g.grown() {
		r.eventually(0, "cluster upgrade", "level 4")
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
	} else if g.level >= 4 {
		r.eventually(0, "cluster upgrade", "level 4")
	}
	fill("logged")
	if g.level >= 3 {
		r.check(os.WriteFile(filepath.Join(root, layoutFile), []byte(r.layout(g.level)), 0o644))
	}
	for _, s := range all {
		s.kill()
	}
}
