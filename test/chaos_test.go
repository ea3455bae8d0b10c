//go:build linux

package test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo/client"
	"galgo/internal/cli"
	"galgo/internal/storage/disk"
	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// Environment variables of TestChaos.
const (
	chaosSeed     = "GALGO_CHAOS_SEED"     // of the faults and the load
	chaosDuration = "GALGO_CHAOS_DURATION" // of the faults
	chaosClients  = "GALGO_CHAOS_CLIENTS"  // number of producers, and of members of the consumer group
	chaosKeep     = "GALGO_CHAOS_KEEP"     // directory that keeps the data and logs of all nodes
	chaosMode     = "GALGO_CHAOS_MODE"     // "aged" runs the trial of an aged cluster instead
	chaosSteps    = "GALGO_CHAOS_STEPS"    // of that trial, with commas; by default all, in random order

	chaosDurationDefault = 10 * time.Second
	chaosClientsDefault  = 3
	// A server may have chaosMemoryMax KiB in memory, and chaosMemoryFactor times the size of its
	// files on top. The first is four times its budget for requests. The second is for the
	// forgetful disk, which keeps unsynced data in the process: a checkpoint from another node is
	// not synced until it is complete, and the garbage collector needs room too.
	chaosMemoryMax    = 512 << 10
	chaosMemoryFactor = 4
)

// chaos is a cluster under load, with its present faults.
type chaos struct {
	t          *testing.T
	rng        *rand.Rand // of the faults
	f          fleet
	began      time.Time
	said       []string // what was done, and when
	active     []*fault
	replaced   int // a node with a new disk that is not filled yet; -1: none
	before     chaosCounts
	filledAt   time.Duration // since began: when the last new disk was filled
	lostDisks  int
	diskUnfit  [3]bool // its disk is full or failing now, so it cannot start
	diskFaulty [3]bool // its disk was full or failing at some time of this process
	gaveUp     int
	peak       int // KiB
	logs       []*bytes.Buffer

	clients        *chaosLoad
	frozen         [3]*subprocess.Process // paused processes
	pauses         int                    // long ones
	corruptedUnder [3]bool                // the disk was corrupted while this process ran
	spots          []spot                 // corrupt ranges that may not be repaired yet
	corrupted      map[string]int         // by kind
}

// fault is a fault that lasts until heal is called.
type fault struct {
	what string
	node int // -1: all
	heal func()
}

// Clients lose nothing that was acknowledged, whatever faults a cluster has: nodes lose power, alone or
// all at once, and freeze; links are cut and slow; disks are full, slow, failing, corrupt or replaced. At
// the end all faults stop, the nodes repair the corruption, and every node is compared with the acknowledgements.
func TestChaos(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	seed, duration, clients := chaosInput(t)
	if os.Getenv(chaosMode) == "aged" {
		tryAgedCluster(t, seed, duration, clients)
		return
	}
	t.Logf("%s=%d %s=%v %s=%d go test ./test -run TestChaos", chaosSeed, seed, chaosDuration, duration, chaosClients, clients)
	c := newChaos(t, seed)
	defer c.report()
	c.f.start()
	admin := c.dial(0)
	l := newChaosLoad(t, seed)
	c.clients = l
	defer l.leave()
	l.prepare(admin)
	c.load(l, clients)
	for loaded := time.Now(); time.Since(loaded) < duration && !t.Failed(); {
		c.step()
	}
	c.healAll()
	t.Logf("%d disks were lost", c.lostDisks)
	c.end(l)
}

func chaosInput(t *testing.T) (seed uint64, duration time.Duration, clients int) {
	t.Helper()
	seed, duration, clients = testenv.Seed(), chaosDurationDefault, chaosClientsDefault
	var err error
	if text := os.Getenv(chaosSeed); text != "" {
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	if text := os.Getenv(chaosDuration); text != "" {
		if duration, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
	}
	if text := os.Getenv(chaosClients); text != "" {
		if clients, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	return seed, duration, clients
}

func newChaos(t *testing.T, seed uint64) *chaos {
	c := &chaos{t: t, rng: rand.New(rand.NewPCG(seed, 1)), began: time.Now(), replaced: -1, corrupted: map[string]int{}}
	env := []string{
		"GALGO_CLUSTER_HEARTBEAT_TIMEOUT=2s", "GALGO_CLUSTER_VIEW_CHANGE_STATUS_TIMEOUT=2s",
		"GALGO_CONSUMER_GROUP_REBALANCING_TIMEOUT=2s", "GALGO_HEARTBEAT_INTERVAL=3s", "GALGO_DATA_MAINTENANCE_SCRUB_INTERVAL=10s",
		"GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=250ms",
		"GALGO_METADATA_JOURNAL_SLOTS=256", "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_WAL_LIMIT=" + []string{"2 MiB", "4 MiB", "16 MiB"}[c.rng.IntN(3)],
		"GALGO_SYSTEM_MEMORY_BUDGET=128 MiB", "GALGO_PARTITION_TAIL_BYTES=1 MiB", fmt.Sprintf("GALGO_SYSTEM_SHARDS=%d", 1+c.rng.IntN(2)),
	}
	c.f = newFleetOn(t, mustNetwork(t, 3), 3, env...)
	for i, s := range c.f {
		s.device = &device{seed: seed*8 + uint64(i)}
		c.logs = append(c.logs, new(bytes.Buffer))
		s.tee = c.logs[i]
		if keep := os.Getenv(chaosKeep); keep != "" {
			s.dir = filepath.Join(keep, fmt.Sprintf("seed-%d", seed), fmt.Sprint("n", i))
			c.must(errors.Join(os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o700)))
		}
	}
	return c
}

func (c *chaos) say(format string, args ...any) {
	c.said = append(c.said, fmt.Sprintf("%8.3f s  ", time.Since(c.began).Seconds())+fmt.Sprintf(format, args...))
}

// report logs all faults and the last output of the servers.
func (c *chaos) report() {
	c.t.Log("what was done:\n" + strings.Join(c.said, "\n"))
	const most = 6000
	for i, s := range c.f {
		if s.cmd != nil {
			s.kill()
		}
		said := c.logs[i].Bytes()
		c.t.Logf("node %d said at the end:\n%s", i, said[max(0, len(said)-most):])
		if keep := os.Getenv(chaosKeep); keep != "" {
			os.WriteFile(s.dir+".log", said, 0o600)
		}
	}
}

// dial connects a client to one node first. The client knows all nodes, and retries for 20 minutes.
func (c *chaos) dial(first int) *client.Client {
	c.t.Helper()
	return c.signIn(first, client.WithAddresses(c.f[(first+1)%3].address, c.f[(first+2)%3].address))
}

// pinned connects a client that knows one node only.
func (c *chaos) pinned(i int) *client.Client {
	c.t.Helper()
	return c.signIn(i)
}

// signIn tries until it succeeds: the cluster may have no primary yet.
func (c *chaos) signIn(i int, opts ...client.Option) (k *client.Client) {
	c.t.Helper()
	s := c.f[i]
	opts = append(opts, client.WithPassword("iggy", "iggy"), client.WithDialer(s.connect), client.WithRetryBudget(20*time.Minute),
		client.WithAnswerTimeout(4*time.Second), client.WithConnectTimeout(10*time.Second), client.WithHeartbeat(time.Second))
	until(c.t, fmt.Sprintf("a client signs in at node %d", i), func() bool {
		var err error
		k, err = client.Dial(context.Background(), s.address, opts...)
		return err == nil
	})
	c.t.Cleanup(func() { k.Close() })
	return k
}

// load starts all clients. They connect before the first fault, as dialing is not repeated.
func (c *chaos) load(l *chaosLoad, clients int) {
	l.acked = make([][chaosPartitions]int, clients)
	for i := range clients {
		producer, member := c.dial(c.rng.IntN(3)), c.dial(c.rng.IntN(3))
		l.writers.Go(func() { l.produce(producer, i) })
		l.readers.Go(func() { l.consume(member, i) })
	}
	for i, s := range c.f {
		changer, watcher := c.dial(i), c.pinned(i)
		l.writers.Go(func() { l.produceRaw(s, i) })
		l.writers.Go(func() { l.change(changer, i) })
		l.readers.Go(func() { l.watch(watcher, i) })
	}
	single := c.dial(c.rng.IntN(3))
	l.writers.Go(func() { l.storeOffsets(single) })
	for p := range uint32(chaosTablePartitions) {
		writer := c.dial(c.rng.IntN(3))
		l.writers.Go(func() { l.changeTable(writer, p) })
	}
}

// between draws a duration.
func (c *chaos) between(least, most time.Duration) time.Duration {
	return least + time.Duration(c.rng.Int64N(int64(most-least)))
}

// diskLossInterval is how long other faults go on after a new disk was filled. They then pause until the next disk can be
// lost, because that needs a moment without faults and corruption, which a long run hardly ever has by chance.
const diskLossInterval = time.Minute

// step begins or heals a fault, and lets some time pass.
func (c *chaos) step() {
	switch due := c.replaced < 0 && time.Since(c.began)-c.filledAt > diskLossInterval; {
	case due && len(c.active) == 0:
		c.begin(c.replaceDisk(c.rng.IntN(3)))
	case due:
		c.mendOne(c.rng.IntN(len(c.active)))
	case len(c.active) > c.rng.IntN(3):
		c.mendOne(c.rng.IntN(len(c.active)))
		c.corrupt()
	default:
		c.begin(c.newFault())
		c.corrupt()
	}
	longest := []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond, 4 * time.Second}[c.rng.IntN(3)]
	time.Sleep(c.between(20*time.Millisecond, longest)) // how long the fault lasts; there is no event to wait for
	c.checkAlive()
	c.checkReplaced()
}

// begin notes a fault that has begun, unless it is nil.
func (c *chaos) begin(f *fault) {
	if f != nil {
		c.say("%s", f.what)
		c.active = append(c.active, f)
	}
}

func (c *chaos) mendOne(at int) {
	f := c.active[at]
	c.active = append(c.active[:at:at], c.active[at+1:]...)
	c.say("mended: %s", f.what)
	f.heal()
}

func (c *chaos) healAll() {
	for len(c.active) > 0 {
		c.mendOne(c.rng.IntN(len(c.active)))
	}
	for i := range c.f {
		c.up(i)
	}
	c.say("all is well")
}

// healthy reports whether a node has no fault.
func (c *chaos) healthy(i int) bool {
	for _, f := range c.active {
		if f.node == i || f.node < 0 {
			return false
		}
	}
	return true
}

// newFault begins a random fault. It returns nil if that one is not possible now.
func (c *chaos) newFault() *fault {
	i := c.rng.IntN(3)
	j := (i + 1 + c.rng.IntN(2)) % 3
	if !c.healthy(i) {
		return nil
	}
	if c.rng.IntN(4) == 0 {
		if f := c.replaceDisk(i); f != nil {
			return f
		}
	}
	local := []func(i int) *fault{c.losePower, c.losePower, c.loseAllPower, c.freeze, c.freezeLong, c.fillDisk, c.slowDisk, c.breakDisk}
	if c.f[i].host == nil {
		return local[c.rng.IntN(len(local))](i)
	}
	switch n := c.rng.IntN(len(local) + 5); {
	case n < len(local):
		return local[n](i)
	case n < len(local)+3:
		return c.cutLink(i, j, n-len(local))
	case n == len(local)+3:
		return c.unplug(i)
	}
	return c.slowLink(i)
}

func (c *chaos) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// losePower kills a node, and with it all that was not synced. In a network of its own the node may
// also be disconnected first, so that nobody sees its connections close.
func (c *chaos) losePower(i int) *fault {
	silent := c.f[i].host != nil && c.rng.IntN(2) == 0
	if silent {
		c.must(c.f[i].host.unplug())
	}
	c.down(i)
	return &fault{fmt.Sprintf("node %d loses power, silently: %v", i, silent), i, func() {
		if silent {
			c.must(c.f[i].host.replug())
		}
		c.up(i)
	}}
}

func (c *chaos) loseAllPower(int) *fault {
	for i := range c.f {
		if c.f[i].cmd != nil {
			c.f[i].cmd.Process.Signal(syscall.SIGKILL)
		}
	}
	for i := range c.f {
		c.down(i)
	}
	return &fault{"all nodes lose power", -1, func() {
		for _, i := range c.rng.Perm(3) {
			c.up(i)
		}
	}}
}

func (c *chaos) fillDisk(i int) *fault {
	c.diskUnfit[i], c.diskFaulty[i] = true, true
	return c.faultDisk(i, "full")
}

func (c *chaos) slowDisk(i int) *fault { return c.faultDisk(i, "slow") }

// breakDisk makes syncs fail. A failed sync has to end the node: only recovery can tell what is on the
// disk.
func (c *chaos) breakDisk(i int) *fault {
	c.diskUnfit[i], c.diskFaulty[i] = true, true
	return c.faultDisk(i, "broken")
}

func (c *chaos) faultDisk(i int, what string) *fault {
	c.f[i].setFaults(what)
	return &fault{fmt.Sprintf("the disk of node %d is %s", i, what), i, func() {
		c.f[i].setFaults("")
		c.diskUnfit[i] = false
		c.up(i)
	}}
}

// replaceDisk gives a node an empty disk. One node at a time: the next may lose its disk only when
// this one has all data again.
func (c *chaos) replaceDisk(i int) *fault {
	if c.replaced >= 0 || len(c.active) > 0 || len(c.stillCorrupt()) > 0 {
		return nil
	}
	c.before = chaosCounts{}
	for k := range c.f {
		has, ok := c.counts(k)
		if !ok {
			return nil
		}
		for p, n := range has {
			c.before[p] = max(c.before[p], n)
		}
	}
	c.replaced, c.lostDisks = i, c.lostDisks+1
	c.down(i)
	c.must(os.RemoveAll(c.f[i].dir))
	c.f[i].args = []string{"--replace"}
	return &fault{fmt.Sprintf("node %d has lost its disk", i), i, func() { c.up(i) }}
}

// checkReplaced notes when the replaced node has all that the cluster had when it lost its disk.
func (c *chaos) checkReplaced() {
	if c.replaced < 0 || !c.healthy(c.replaced) {
		return
	}
	has, ok := c.counts(c.replaced)
	for p, n := range c.before {
		ok = ok && has[p] >= n
	}
	if ok {
		c.say("node %d has everything again", c.replaced)
		c.f[c.replaced].args, c.replaced, c.filledAt = nil, -1, time.Since(c.began)
	}
}

// chaosCounts has the end offsets of the partitions with idempotent producers, those of the table last.
type chaosCounts [chaosPartitions + chaosTablePartitions]int

// counts returns how many messages a node has of each partition; false if it does not answer.
func (c *chaos) counts(i int) (has chaosCounts, ok bool) {
	const patience = 4 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	// A node lets a client sign in only when its metadata are up to date.
	k, err := client.Dial(ctx, c.f[i].address, client.WithPassword("iggy", "iggy"), client.WithDialer(c.f[i].connect), client.WithRetryBudget(patience))
	if err != nil {
		return has, false
	}
	defer k.Close()
	for p := range chaosPartitions {
		has[p] = count(c.t, k, chaosStream, chaosTopic, uint32(p))
	}
	for p := range chaosTablePartitions {
		has[chaosPartitions+p] = count(c.t, k, chaosStream, chaosTable, uint32(p))
	}
	return has, true
}

func (c *chaos) cutLink(i, j, ways int) *fault {
	a, b := c.f[i].host, c.f[j].host
	c.must(a.cutTo(b))
	if ways > 0 {
		c.must(b.cutTo(a))
	}
	return &fault{fmt.Sprintf("the link from node %d to %d is cut, back too: %v", i, j, ways > 0), i, func() {
		c.must(a.healTo(b))
		if ways > 0 {
			c.must(b.healTo(a))
		}
	}}
}

func (c *chaos) unplug(i int) *fault {
	h := c.f[i].host
	c.must(h.unplug())
	return &fault{fmt.Sprintf("node %d is cut off", i), i, func() { c.must(h.replug()) }}
}

func (c *chaos) slowLink(i int) *fault {
	h := c.f[i].host
	c.must(h.slow(c.between(10*time.Millisecond, 300*time.Millisecond)))
	return &fault{fmt.Sprintf("what node %d says is slow", i), i, func() { c.must(h.fast()) }}
}

func (c *chaos) down(i int) {
	s := c.f[i]
	if s.cmd == nil {
		return
	}
	c.measure(s)
	s.kill()
}

// up starts a node unless its disk is unfit: a start has to write to it.
func (c *chaos) up(i int) {
	if c.f[i].cmd == nil && !c.diskUnfit[i] {
		c.diskFaulty[i], c.corruptedUnder[i] = false, false
		c.clients.forgive(i)
		c.f[i].launch()
	}
}

// checkAlive fails the test if a node has ended by itself, unless its disk was the reason. Such a node
// is started again when its disk fault is healed.
func (c *chaos) checkAlive() {
	for i, s := range c.f {
		if s.cmd == nil {
			continue
		}
		c.measure(s)
		select {
		case <-s.cmd.Done():
			err := s.cmd.Wait()
			s.cmd = nil
			if excused := c.diskFaulty[i] && endedForDisk(err, s.output.String()) || c.corruptedUnder[i] && refusedToStart(err, s.output.String()); !excused {
				c.t.Errorf("node %d ended by itself: %v\n%s", i, err, s.output)
				continue
			}
			c.gaveUp++
			c.say("node %d has ended, for its disk", i)
			c.up(i)
		default:
		}
	}
}

// endedForDisk reports whether a process has ended because of its disk, as its output says. A full disk
// is a reason at start only: a running node must survive it.
func endedForDisk(err error, said string) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	switch {
	case !ok:
		return false
	case exit.ExitCode() == int(cli.ExitFailed):
		return strings.Contains(said, errRefused.Error())
	case strings.Contains(said, "msg=listening"):
		return false
	}
	return exit.ExitCode() == int(cli.ExitError) && (strings.Contains(said, errRefused.Error()) || strings.Contains(said, disk.ErrNoSpace.Error()))
}

// measure notes the peak memory of a server.
func (c *chaos) measure(s *server) {
	c.peak = max(c.peak, peakMemory(s.cmd.Process.Pid)>>10)
}

// stored is the size of the partition files of a node, in KiB.
func (c *chaos) stored() (size int) {
	c.must(fs.WalkDir(os.DirFS(c.f[0].dir), "groups", func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) { // the running node has removed it
			return nil
		}
		if err == nil {
			size += int(info.Size() >> 10)
		}
		return err
	}))
	return size
}

// end waits until all nodes answer, ends the load, and checks all data, in the cluster and on disk.
func (c *chaos) end(l *chaosLoad) {
	until(c.t, "all nodes answer", func() bool {
		c.checkAlive()
		for _, s := range c.f {
			conn, err := s.connect(context.Background(), s.address)
			if err != nil {
				return c.t.Failed()
			}
			conn.Close()
		}
		return true
	})
	c.say("the load ends")
	l.finish(c.dial(0))
	if c.t.Failed() {
		c.t.FailNow()
	}
	for i := range c.f {
		l.verifyTable(c.pinned(i), i)
	}
	c.awaitRepaired()
	for i, s := range c.f {
		l.verify(c.pinned(i), i)
		c.measure(s)
	}
	l.verifyHistory()
	c.t.Logf("%d steps, %d nodes gave up; %s; at most %d MiB in memory", len(c.said), c.gaveUp, l.summary(), c.peak>>10)
	if most := chaosMemoryMax + chaosMemoryFactor*c.stored(); c.peak > most {
		c.t.Errorf("a server had %d KiB in memory, which is more than %d", c.peak, most)
	}
	c.say("the nodes are stopped")
	for i, s := range c.f {
		if status := s.stop(); status != 0 {
			c.t.Errorf("node %d ends with status %d\n%s", i, status, s.output)
		}
	}
	var dirs []string
	for i, s := range c.f {
		dirs = append(dirs, s.dir)
		c.removeReplacedFiles(i)
		for _, what := range []string{"superblock", "wal", "snapshot", "segment"} {
			if out, status := run(c.t, os.Environ(), "inspect", what, s.dir); status != 0 {
				c.t.Errorf("node %d, inspect %s: status %d\n%s", i, what, status, out[max(0, len(out)-2000):])
			}
		}
	}
	compareSegments(c.t, dirs)
	if out, status := run(c.t, os.Environ(), append([]string{"verify"}, dirs...)...); status != 0 {
		c.t.Errorf("galgo verify: status %d\n%s", status, out[max(0, len(out)-2000):])
	}
}

// compareSegments fails unless all data directories have identical segments.
func compareSegments(t *testing.T, dirs []string) {
	t.Helper()
	files := func(dir string) map[string][]byte {
		found := map[string][]byte{}
		err := fs.WalkDir(os.DirFS(dir), "groups", func(name string, e fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".log") {
				return err
			}
			found[name], err = os.ReadFile(filepath.Join(dir, name))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	first := files(dirs[0])
	if len(first) == 0 {
		t.Errorf("%s has no segments", dirs[0])
	}
	for _, dir := range dirs[1:] {
		other := files(dir)
		for name, b := range first {
			if o, there := other[name]; !there || !bytes.Equal(b, o) {
				t.Errorf("%s: %d bytes in %s, %d in %s (there: %v), or others", name, len(b), dirs[0], len(o), dir, there)
			}
		}
		for name := range other {
			if _, there := first[name]; !there {
				t.Errorf("%s is in %s and not in %s", name, dir, dirs[0])
			}
		}
	}
}
