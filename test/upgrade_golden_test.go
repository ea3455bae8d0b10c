//go:build linux

package test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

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
	// hasReader means that a user besides root reads topics whose offsets have no owners, and so might share a consumer with root.
	hasReader bool
}

// From level 2 on, the stream "saved" is in the checkpoints, and "logged" in the logs of the killed nodes. From level 3 on,
// an archive has the store with the backups, and from level 5 on that has cold messages too.
var goldens = []golden{
	{path: "data-1/stopped", nodes: 1, hasReader: true}, // 0.1.0
	{path: "data-1/killed", nodes: 1, hasReader: true},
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
func (g golden) loaded() bool {
	return !strings.HasPrefix(g.path, "data-") && !strings.HasPrefix(g.path, "level-")
}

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
// The wait has no limit of its own, because all tests of an archive take turns.
func holdPort(t *testing.T, port int) {
	for {
		lock, err := net.Listen("tcp", freeport.Loopback(port))
		if !errors.Is(err, syscall.EADDRINUSE) {
			check(t, err)
			t.Cleanup(func() { lock.Close() })
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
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

// The nodes start with no command, and show what 0.5.0 showed. So they do after the raise to the newest level, and after its replay.
func TestDataOfEachReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	for _, g := range goldens {
		t.Run(g.path, func(t *testing.T) {
			if g.path != "0.5.0/level-2-single" && g.path != "data-1/sealed" {
				testenv.Long(t)
			}
			t.Parallel()
			r := g.open(t)
			r.start()
			g.wantWhole(r, g.levelAtStart())
			g.raise(r)
			g.wantWhole(r, newestLevel)
			r.killAndVerify(t)
			r.start()
			g.wantWhole(r, newestLevel)
			r.killAndVerify(t)
		})
	}
}

// levelAtStart returns the level at which the nodes open their ports. A single node goes further than it must, unless it could
// return to the previous release, or has a user who might depend on ACLs not being enforced.
func (g golden) levelAtStart() int {
	if g.nodes == 1 && !g.hasReader && (g.level == 0 || g.level == 5) {
		return newestLevel
	}
	return previousLevel
}

// wantWhole compares the cluster with the ledger, and with what 0.5.0 has shown.
func (g golden) wantWhole(r *release, level int) {
	r.t.Helper()
	for i, s := range r.fleet {
		c := s.dial()
		until(r.t, fmt.Sprintf("node %d has level %d", i, level), func() bool {
			got, err := c.Level(r.t.Context())
			if got.Level > level {
				r.t.Fatalf("node %d has level %d, want %d", i, got.Level, level)
			}
			return err == nil && got.Level == level
		})
	}
	c := r.dial(0)
	if g.loaded() {
		r.wantLedger(c, g.file(ledgerFile))
	}
	r.wantDescription(c, g.recorded(r.t, shownFile, level))
}

// recorded returns a description by 0.5.0, as a cluster at a level must show it.
func (g golden) recorded(t *testing.T, suffix string, level int) description {
	d, err := readDescription(g.file(suffix))
	check(t, err)
	if level < newestLevel {
		return d
	}
	// These are all that the raise may change: it enforces ACLs, and ends the default name of Iggy's clusters.
	d.remove(toleratedGroup)
	d["cluster"] = strings.Replace(d["cluster"], "name iggy-", "name galgo-", 1)
	// No test can wait for a week, so the setting must show that the idle groups of an old topic still hold its messages.
	for subject := range d {
		topic, isConfigs := strings.CutPrefix(subject, "configs of ")
		stream := strings.FieldsFunc(topic, func(c rune) bool { return c == '.' || c == '-' })[0]
		if isConfigs && g.levelOf(stream) < 5 {
			d.add(subject, "idle.groups.hold=true")
		}
	}
	return d
}

// recordedRestore returns what a restore must show. That of 0.5.0 gave each topic the limit of an old one for timestamps,
// where it should keep its own.
func (g golden) recordedRestore(t *testing.T) description {
	restored, source := g.recorded(t, restoredFile, newestLevel), g.recorded(t, shownFile, newestLevel)
	isLimit := func(item string) bool { return strings.HasPrefix(item, "message.timestamp.after.max.ms=") }
	for subject, value := range restored {
		own := slices.DeleteFunc(itemsOf(source[subject]), func(item string) bool { return !isLimit(item) })
		restored[subject] = strings.Join(append(slices.DeleteFunc(itemsOf(value), isLimit), own...), separator)
	}
	return restored
}

// raise runs the command, which must stop where a user would lose access until that is accepted.
func (g golden) raise(r *release) {
	r.t.Helper()
	began := g.levelOf("saved")
	if began == 3 || began == 4 {
		out, status := r.run(0, "cluster upgrade")
		if status == 0 || !strings.Contains(out, "saved-auditor") {
			r.t.Fatalf("galgo cluster upgrade does not stop for the user who would lose a group: status %d\n%s", status, out)
		}
	}
	hasGroup := g.loaded() && (began == 3 || began == 4) // See fillHabits.
	if hasGroup {
		r.check(r.commitAsAuditor("saved"))
	}
	r.eventually(0, "cluster upgrade"+acceptLostAccess, "")
	if hasGroup {
		until(r.t, "the user has lost the group", func() bool { return errors.Is(r.commitAsAuditor("saved"), kerr.GroupAuthorizationFailed) })
	}
}

const acceptLostAccess = " --accept-lost-access"

// Every feature goes on with what an earlier release has stored, and later backups build on its backups.
func TestDataOfEachLevelStaysInUse(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, g := range goldens {
		if g.level == 0 {
			continue
		}
		t.Run(g.path, func(t *testing.T) {
			t.Parallel()
			r := g.open(t)
			const starts = 2 // The second replays the first raise, and what this release has written.
			for start := range starts {
				r.start()
				if start == 0 {
					r.awaitLevel(g.levelAtStart(), "saved")
				} else {
					r.eventually(0, "cluster upgrade"+acceptLostAccess, "")
					r.awaitLevel(newestLevel, "saved")
				}
				g.awaitCold(r)
				g.wantFilled(r, start)
				if g.level >= 3 {
					want, err := os.ReadFile(filepath.Join(r.root, layoutFile))
					r.check(err)
					if got := r.layout(g.level); got != string(want) {
						t.Errorf("the cluster is\n%s\nwant\n%s", got, want)
					}
					r.backUp()
				}
				r.killAndVerify(t)
			}
			if g.level < 3 {
				return
			}
			if series, _ := filepath.Glob(filepath.Join(r.root, "store/*/manifests")); len(series) != 1 {
				t.Fatalf("the store has the series %v, want one", series)
			}
			restored := restoreWith(t, "", r.root)
			g.wantFilled(restored, starts)
			restored.killAndVerify(t)
		})
	}
}

func (g golden) awaitCold(r *release) {
	for _, stream := range []string{"saved", "logged"} {
		if g.levelOf(stream) >= 5 {
			r.awaitCold(stream)
		}
	}
}

// A new server restores the last backup of each archive, and shows what 0.5.0 showed after that restore.
func TestBackupsOfEachReleaseOpenWhole(t *testing.T) {
	t.Parallel()
	for _, g := range goldens {
		if g.level < 3 {
			continue
		}
		t.Run(g.path, func(t *testing.T) {
			if g.path != "0.5.0/level-6-single" {
				testenv.Long(t)
			}
			t.Parallel()
			r := restoreWith(t, "", unpack(t, g.file(archiveFile)))
			r.wantDescription(r.dial(0), g.recordedRestore(t))
			g.wantFilled(r, 0)
			r.killAndVerify(t)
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
	g.awaitCold(r)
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
