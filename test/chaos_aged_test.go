//go:build linux

package test

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// agedChaos is the trial of an aged cluster: nodes with default settings, all features in use, and published clients that
// stay connected through one bad day after another. A feature joins it with a row in agedUses or in agedSteps.
//
// The servers of the fleet are machines with fixed addresses. A node changes its address by moving to another one.
type agedChaos struct {
	*growingChaos
	dir      string // of the logs and the backups
	diary    *log.Logger
	commands *log.Logger
	doing    string // the present step

	diskSize int64
	nodes    []*agedNode
	named    int // nodes so far

	python   string
	ledgers  []*ledger
	restored *ledger
	schemas  *agedSchemas
	queues   []*agedQueue
	mirrors  []agedMirror
	site     *agedChaos // the other cluster of the mirrors
	// afterStep has what the uses do and check when the cluster is healthy again.
	afterStep []func()
	// brokersVanish is set by a step that removes a node, or leaves none that serves. Only then may librdkafka's transactional
	// producer hang, as docs/guides/transactions.md says.
	brokersVanish atomic.Bool
	hangs         atomic.Int64
}

// agedPatience limits each wait. It exceeds the longest timeouts of the clients, which can follow each other: librdkafka
// waits 60 s for a response, and a group 45 s for a member.
const agedPatience = 150 * time.Second

func tryAgedCluster(t *testing.T, seed uint64, duration time.Duration, clients int) {
	steps, chosen := chooseSteps(t)
	again := fmt.Sprintf("make chaos CHAOSMODE=aged CHAOSSEED=%d CHAOSTIME=%v CHAOSCLIENTS=%d CHAOSSTEPS=%s", seed, duration, clients, os.Getenv(chaosSteps))
	c := newAgedChaos(t, seed)
	// A producer stores about 20 kB a second. With three times that, no disk fills unless a step wants it.
	c.diskSize = 256<<20 + int64(clients)*60_000*int64(max(duration, 15*time.Minute).Seconds())
	t.Logf("%s\nThe logs are in %s.", again, c.dir)
	defer c.report(again)

	c.enter("the beginning")
	c.python = installPythonClients(t)
	c.found(c.age)
	c.publishNames()
	c.clients.prepare(c.dial())
	c.load(c.clients, clients)
	for _, use := range agedUses {
		use(c)
	}
	c.awaitProgress()

	order := rand.New(rand.NewPCG(seed, 2))
	for n, loaded := 0, time.Now(); n < len(steps) || time.Since(loaded) < duration; n++ {
		if n%len(steps) == 0 && !chosen {
			order.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
		}
		step := steps[n%len(steps)]
		c.enter(fmt.Sprintf("step %d, %s", n+1, step.name))
		step.take(c)
		c.settle()
		c.brokersVanish.Store(false)
		c.done[step.name]++
	}
	c.end()
}

func chooseSteps(t *testing.T) (steps []agedStep, chosen bool) {
	if os.Getenv(chaosSteps) == "" {
		return slices.Clone(agedSteps), false
	}
	var names []string
	for _, s := range agedSteps {
		names = append(names, s.name)
	}
	for name := range strings.SplitSeq(os.Getenv(chaosSteps), ",") {
		at := slices.Index(names, name)
		if at < 0 {
			t.Fatalf("there is no step %q; want some of %s", name, strings.Join(names, ","))
		}
		steps = append(steps, agedSteps[at])
	}
	return steps, true
}

func newAgedChaos(t *testing.T, seed uint64) *agedChaos {
	n := mustNetwork(t, growingSlots)
	if n == nil {
		t.Fatal("the trial needs network namespaces and mounts; run it as root")
	}
	c := &agedChaos{growingChaos: &growingChaos{
		chaos: &chaos{t: t, rng: rand.New(rand.NewPCG(seed, 1)), began: time.Now()}, done: map[string]int{},
	}}
	for _, h := range n.hosts {
		c.addMachine(h)
	}
	keep := os.Getenv(chaosKeep)
	if keep != "" {
		c.must(os.MkdirAll(keep, 0o700))
	}
	var err error
	c.dir, err = os.MkdirTemp(keep, fmt.Sprintf("galgo-aged-%d-", seed))
	c.must(err)
	t.Cleanup(func() {
		if !t.Failed() && keep == "" {
			os.RemoveAll(c.dir)
		}
	})
	c.must(os.Mkdir(c.store(), 0o700))
	c.diary, c.commands = c.logger("steps"), c.logger("commands")
	c.clients = newChaosLoad(t, seed)
	c.clients.gentle = true
	return c
}

func (c *agedChaos) addMachine(h *host) {
	c.f = append(c.f, &server{t: c.t, host: h, address: h.ip + ":8090", bare: true})
	c.kafka = append(c.kafka, h.ip+":9092")
}

func (c *agedChaos) store() string { return filepath.Join(c.dir, "store") }

func (c *agedChaos) logger(name string) *log.Logger {
	f, err := os.OpenFile(filepath.Join(c.dir, name+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	c.must(err)
	c.t.Cleanup(func() { f.Close() })
	return log.New(f, "", log.Ltime|log.Lmicroseconds)
}

// say prints at once, because the trial may take hours.
func (c *agedChaos) say(format string, args ...any) {
	c.diary.Printf(format, args...)
	fmt.Fprintln(c.t.Output(), time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (c *agedChaos) enter(step string) {
	c.doing = step
	c.say("== %s", step)
}

// report ends the nodes. After a failure it keeps their last state, their stacks and their directories.
func (c *agedChaos) report(again string) {
	c.clients.leave()
	if !c.t.Failed() {
		return
	}
	if c.keepEvidence(); c.site != nil {
		c.site.keepEvidence()
	}
	c.say("FAILED in %s\nRepeat it with: %s\nThe logs, the backups and the data directories are in %s.", c.doing, again, c.dir)
}

func (c *agedChaos) keepEvidence() {
	for _, line := range []string{"cluster status --groups", "node list", "cluster moves", "transaction list", "mirror list --output json"} {
		c.run(line + " --timeout 5s")
	}
	for _, n := range c.nodes {
		if s := c.f[n.machine]; s.cmd != nil {
			s.cmd.Process.Signal(syscall.SIGQUIT)
			s.cmd.End(syscall.SIGCONT) // It may be paused.
		}
	}
	for _, n := range c.nodes {
		if err := filesystemTool("cp", "-a", "--sparse=always", n.dir(), filepath.Join(c.dir, n.name)); err != nil {
			c.t.Log(err)
		}
	}
}

// await waits until nothing is lacking. It ends the trial if a client has failed meanwhile, or a node has ended by itself.
func (c *agedChaos) await(what string, patience time.Duration, lacking func() string) {
	c.t.Helper()
	var last string
	for began := time.Now(); ; time.Sleep(min(200*time.Millisecond+time.Since(began)/4, 2*time.Second)) {
		c.checkAlive()
		lack := lacking()
		switch took := time.Since(began).Round(100 * time.Millisecond); {
		case c.t.Failed():
			c.t.FailNow()
		case lack == "" && last != "" && took > 10*time.Second:
			c.say("%s after %v; the last obstacle: %.200s", what, took, last[strings.LastIndexByte(last, '\n')+1:])
			return
		case lack == "":
			c.say("%s after %v", what, took)
			return
		case took > patience:
			c.t.Fatalf("waited %v until %s:\n%s", took, what, lack)
		}
		last = strings.TrimSpace(lack)
	}
}

// settle checks that the trouble is over. Replicas and primaries may still be moving when the next one begins.
func (c *agedChaos) settle() {
	c.t.Helper()
	c.eventually("cluster status")
	for _, do := range c.afterStep {
		do()
	}
	c.awaitProgress()
}

// awaitProgress waits until every writer has new acknowledgements, and every reader has all earlier messages and a new one.
func (c *agedChaos) awaitProgress() {
	c.t.Helper()
	before := c.clients.progress()
	var goals []ledgerCounts
	for _, l := range c.ledgers {
		goals = append(goals, l.goal(1))
	}
	c.write(c.restored, 1)
	c.await("all clients go on", agedPatience, func() string {
		var stuck []string
		for who, n := range c.clients.progress() {
			if n == before[who] {
				stuck = append(stuck, who+" stands still")
			}
		}
		for i, l := range c.ledgers {
			stuck = append(stuck, l.behind(goals[i])...)
		}
		return strings.Join(stuck, "\n")
	})
}

// progress returns a number for each of galgo's own clients that grows while it works.
func (l *chaosLoad) progress() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[string]int{}
	for p := range chaosPartitions {
		for i := range l.acked {
			counts[fmt.Sprint("galgo's producer ", i)] += l.acked[i][p]
		}
		counts["galgo's consumer group"] += len(l.delivered[p])
		counts["galgo's single consumer"] += int(l.stored[p])
	}
	return counts
}

// end compares all data with the acknowledgements. Then all nodes are lost, and a new cluster must have the same from a backup.
// That is no step, because the checks of running clients allow no loss of what was acknowledged after the backup.
func (c *agedChaos) end() {
	c.enter("the comparison of all data")
	for _, l := range c.ledgers {
		l.close()
	}
	for _, q := range c.queues {
		q.finish()
	}
	k := c.pinned(c.nodes[0].machine)
	c.clients.finish(k)
	// A node checks ages once a minute, and its first pass may come only two checks after its start.
	c.await("the table is compacted", 2*agedPatience, func() string {
		for p, sent := range c.clients.tableEnds {
			if _, left := c.clients.readTable(k, uint32(p)); left == sent {
				return fmt.Sprintf("partition %d has all its %d messages", p, sent)
			}
		}
		return ""
	})
	c.promoteMirrors()
	saved := c.schemas.acknowledged()
	c.command("backup create")
	c.command("backup verify --read file://" + c.store())
	c.schemas.verify(saved)
	c.verify()

	c.enter("the restore into a new cluster")
	for len(c.nodes) > 0 {
		c.discard(c.nodes[0])
	}
	c.found(func() {})
	c.command("restore file://" + c.store())
	c.command("restore resume-retention")
	c.eventually("cluster status")
	c.schemas.verify(saved)
	for _, q := range c.queues {
		q.verifyRestored()
	}
	c.verify()
	c.done["hangs of librdkafka"] = int(c.hangs.Load())
	c.say("%v; %s; at most %d MiB in memory", c.done, c.clients.summary(), c.peak>>10)
}

func (c *agedChaos) verify() {
	c.verifyNodes(c.clients)
	c.clients.verifyHistory()
	for _, l := range c.ledgers {
		c.readAgain(l)
	}
	c.stopAndVerify()
	if c.t.Failed() {
		c.t.FailNow()
	}
}
