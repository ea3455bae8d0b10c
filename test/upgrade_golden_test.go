//go:build linux

package test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/sys/freeport"
	"galgo/internal/testutil/testenv"
)

// A golden is an archive in testdata with the data directories of a server or a cluster, as a release has left them. An
// archive is never written again. Beside it are the descriptions of what release 0.5.0 has shown of it.
type golden struct {
	path  string // in testdata, without .tar.gz
	nodes int
	level int // 0 if the archive is older than the stream "saved"; see TestDataOfEarlierReleases
	began int // the level of the stream "saved", if the cluster was raised after that was filled
	// source is the port that holdPort locks for the server "source", which the mirrors follow from level 5 on.
	source int
	env    []string
}

// From level 2 on, the stream "saved" is in the checkpoints, and "logged" in the logs of the killed nodes. From level 3 on,
// an archive has the store with the backups, and from level 5 on that has cold messages too.
var goldens = []golden{
	{path: "data-1/stopped", nodes: 1}, // 0.1.0
	{path: "data-1/killed", nodes: 1},
	{path: "data-1/sealed", nodes: 1, env: sealed},
	{path: "data-1/cluster", nodes: 3},
	{path: "data-2/logged", nodes: 1}, // between releases
	{path: "data-2/placed", nodes: 1},
	{path: "data-3/quiet", nodes: 1},
	{path: "data-4/compacted", nodes: 1, env: []string{"GALGO_SYSTEM_SHARDS=1"}},
	{path: "data-kafka/groups", nodes: 1},
	{path: "data-kafka/records", nodes: 1},
	{path: "level-2/single", nodes: 1, level: 2}, // 0.2.0
	{path: "level-2/cluster", nodes: 3, level: 2},
	{path: "level-3/single", nodes: 1, level: 3}, // 0.3.0
	{path: "level-3/cluster", nodes: 3, level: 3},
	{path: "level-4/cluster", nodes: 3, level: 4},
	{path: "level-4/grown", nodes: 4, level: 4},
	{path: "level-5/single", nodes: 1, level: 5, source: 10192}, // 0.4.0
	{path: "level-5/cluster", nodes: 3, level: 5, source: 10196},
	{path: "0.5.0/level-2-single", nodes: 1, level: 2},
	{path: "0.5.0/level-2-cluster", nodes: 3, level: 2},
	{path: "0.5.0/level-3-single", nodes: 1, level: 3},
	{path: "0.5.0/level-3-cluster", nodes: 3, level: 3},
	{path: "0.5.0/level-4-cluster", nodes: 3, level: 4},
	{path: "0.5.0/level-5-single", nodes: 1, level: 5, source: 10200},
	{path: "0.5.0/level-5-cluster", nodes: 3, level: 5, source: 10202},
	{path: "0.5.0/level-6-single", nodes: 1, level: 6, source: 10204},
	{path: "0.5.0/level-6-cluster", nodes: 3, level: 6, source: 10206},
	{path: "0.5.0/raised-single", nodes: 1, level: 6, began: 3, source: 10208},
	{path: "0.5.0/raised-cluster", nodes: 3, level: 6, began: 3, source: 10210},
}

var sealed = []string{"GALGO_SYSTEM_ENCRYPTION_ENABLED=true", "GALGO_SYSTEM_ENCRYPTION_KEY=a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="}

// The files of a golden.
const (
	archiveFile  = ".tar.gz"
	ledgerFile   = ".ledger.json"  // what was acknowledged, if it was killed under load
	shownFile    = ".shown.txt"    // its description at 0.5.0, which has raised a cluster below level 3 to that level
	restoredFile = ".restored.txt" // the description of its last backup, after a restore by 0.5.0
)

func (g golden) file(suffix string) string { return filepath.Join("testdata", g.path+suffix) }

// grown reports whether the cluster began as a single node, which the others have joined.
func (g golden) grown() bool { return strings.HasSuffix(g.path, "grown") }

// loaded reports whether the nodes were killed under load. Such an archive has the limitedTopics too.
func (g golden) loaded() bool { return !strings.HasPrefix(g.path, "data-") && !strings.HasPrefix(g.path, "level-") }

// levelOf returns the level at which a stream was filled.
func (g golden) levelOf(stream string) int {
	if stream == "saved" && g.began != 0 {
		return g.began
	}
	return g.level
}

// open unpacks the archive, and returns its servers. Only the source of its mirrors is started.
func (g golden) open(t *testing.T) *release {
	r := g.serversIn(t, unpack(t, g.file(archiveFile)))
	if r.source != nil {
		r.source.start()
	}
	return r
}

// serversIn returns the servers for the archive's files in a directory.
func (g golden) serversIn(t *testing.T, root string) *release {
	var r *release
	if g.grown() {
		r = newGrownRelease(t, g.nodes)
	} else {
		r = newRelease(t, g.nodes)
	}
	r.root = root
	for i, s := range r.fleet {
		s.dir = filepath.Join(root, fmt.Sprint("n", i))
		if g.level == 0 && g.nodes == 1 {
			s.dir = root
		}
		s.env = slices.Concat(s.env, forLevel3, g.env)
		if g.level >= 5 { // The cold tier needs a schedule.
			s.env = append(s.env, storeIn(root).scheduled()...)
		} else if g.level >= 3 {
			s.env = append(s.env, storeIn(root).onRequest()...)
		}
	}
	if g.level >= 5 {
		r.source = g.sourceIn(t, root)
	}
	return r
}

// sourceIn has a fixed port, because a mirror keeps the address of its source.
func (g golden) sourceIn(t *testing.T, root string) *release {
	holdPort(t, g.source)
	r := newRelease(t, 1)
	s := r.fleet[0]
	r.kafka[0] = freeport.Loopback(g.source + 1)
	s.dir, s.env = filepath.Join(root, "source"), append(s.env, "IGGY_KAFKA_ADDRESS="+r.kafka[0])
	return r
}

func storeIn(root string) testStore { return testStore{url: "file://" + filepath.Join(root, "store")} }

// The metadata has the addresses of a grown cluster's nodes, so their ports are fixed: they follow this one, below those
// of package freeport.
const grownLockPort = 10170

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
		r.useLevel(g.levelOf(stream), stream, earlierChecks)
	}
}

func TestDataOfEachLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, g := range goldens {
		if g.level == 0 {
			continue
		}
		t.Run(g.path, func(t *testing.T) {
			t.Parallel()
			root := unpack(t, g.file(archiveFile))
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
					if g.began == 0 {
						r.awaitCold("saved")
					}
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
	g := golden{path: "level-5/cluster", level: 5}
	store, r := storeIn(unpack(t, g.file(archiveFile))), newRelease(t, 1)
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

// restoreWith starts a new server, restores the last backup of an unpacked archive, and lets retention go on.
func restoreWith(t *testing.T, program, root string) *release {
	r := newRelease(t, 1)
	r.fleet[0].env = append(r.fleet[0].env, forLevel3...)
	r.use(program)
	r.start()
	c := r.dial(0)
	verifyAndRestore(t, c, storeIn(root).url)
	_, err := c.Admin().ResumeRetention(t.Context(), "", "")
	r.check(err)
	return r
}
