//go:build linux

package test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// agedStep causes trouble in a healthy cluster of three to five nodes, checks that the status names it, and gets out of it
// as the manual says. The trial then checks the status and the clients.
type agedStep struct {
	name string
	take func(*agedChaos)
}

var agedSteps = []agedStep{
	{"kill", (*agedChaos).killOne},
	{"kill-most", (*agedChaos).killMost},
	{"pause", (*agedChaos).pauseOne},
	{"restart", (*agedChaos).restartInTurn},
	{"fill-one", (*agedChaos).fillWithAFile},
	{"fill", (*agedChaos).fillWithMessages},
	{"grow", (*agedChaos).grow},
	{"shrink", (*agedChaos).shrink},
	{"lose-node", (*agedChaos).loseNode},
	{"replace", (*agedChaos).loseDisk},
	{"move", (*agedChaos).moveOne},
	{"move-all", (*agedChaos).moveAll},
	{"lose-store", (*agedChaos).loseStore},
	{"restore", (*agedChaos).restoreTopic},
	{"recall", (*agedChaos).recall},
}

// linger lets the trouble last, so that various timeouts of nodes and clients fall into it.
func (c *agedChaos) linger() { time.Sleep(c.between(time.Second, 20*time.Second)) }

// spareNode returns a node once the cluster says that it can do without it.
func (c *agedChaos) spareNode() *agedNode {
	n := c.anyNode()
	c.eventually("node can-stop " + n.name)
	return n
}

func (c *agedChaos) killOne() {
	n := c.spareNode()
	c.kill(n)
	c.awaitStatus(n.problem("unreachable"))
	c.awaitProgress()
	c.start(n)
}

// killMost leaves one node, and then may kill that too.
func (c *agedChaos) killMost() {
	c.brokersVanish.Store(true)
	last := c.anyNode()
	var named []string
	for _, n := range c.others(last) {
		c.kill(n)
		// Nobody can log in without a majority, so the command knows only addresses.
		named = append(named, c.f[n.machine].address+` +no\b`)
	}
	c.awaitStatus(named...)
	if c.rng.IntN(2) == 0 {
		c.kill(last)
		c.start(last)
	}
	for _, n := range c.others(last) {
		c.start(n)
	}
}

func (c *agedChaos) pauseOne() {
	n := c.spareNode()
	cmd := c.f[n.machine].cmd
	c.say("%s is paused", n.name)
	c.halt(cmd)
	c.awaitStatus(n.problem("unreachable"))
	c.linger()
	c.must(cmd.Process.Signal(syscall.SIGCONT))
}

func (c *agedChaos) restartInTurn() {
	for _, n := range c.nodes {
		c.eventually("node can-stop " + n.name)
		c.stop(n)
		c.start(n)
	}
}

// fillWithAFile lets another program take all space of one disk, and give it back.
func (c *agedChaos) fillWithAFile() {
	n := c.spareNode()
	c.say("a file fills the disk of %s", n.name)
	n.disk.fill()
	c.awaitStatus(n.problem("is full"))
	c.awaitProgress()
	n.disk.freeSpace()
}

// fillWithMessages sends until the cluster refuses that. Another program takes the rest of the full disks, and one of those nodes
// crashes. The cluster must recover while that program's files stay.
func (c *agedChaos) fillWithMessages() {
	c.command("topic create app.ballast")
	k, batch := c.dialNodes(), []galgo.Message{{Payload: testenv.Noise(500_000)}}
	defer k.Close()
	send := func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
		defer cancel()
		_, err := k.SendMessages(ctx, agedStream, galgo.NamedID("ballast"), galgo.ToPartition(0), batch)
		return err
	}
	var full []*agedNode
	c.await("messages have filled the disks", agedPatience, func() string {
		for send() == nil {
			time.Sleep(20 * time.Millisecond) // Leave CPU time for the other clients.
		}
		full = slices.DeleteFunc(slices.Clone(c.nodes), func(n *agedNode) bool {
			var fs syscall.Statfs_t
			c.must(syscall.Statfs(n.disk.dir, &fs))
			return fs.Bavail > fs.Blocks/10
		})
		if len(full) < 2 {
			return "sends fail, although most disks have space"
		}
		return ""
	})
	k.Close()
	var named []string
	for _, n := range full {
		n.disk.fill()
		named = append(named, n.problem("is full"))
	}
	c.awaitStatus(named...)
	c.kill(full[0])
	c.start(full[0])
	c.linger()
	remedy := []string{"purge", "delete"}[c.rng.IntN(2)]
	c.command("topic " + remedy + " app.ballast --yes")
	c.settle()
	if remedy != "delete" {
		c.command("topic delete app.ballast --yes")
	}
	for _, n := range full {
		n.disk.freeSpace()
	}
}

func (c *agedChaos) grow() {
	if len(c.nodes) == 5 {
		c.shrink()
		c.settle()
	}
	c.start(c.newNode(c.freeMachine()))
	c.awaitActive()
}

// surplusNode returns a node without which three are left.
func (c *agedChaos) surplusNode() *agedNode {
	if len(c.nodes) == 3 {
		c.grow()
		c.settle()
	}
	return c.spareNode()
}

func (c *agedChaos) shrink() {
	n := c.surplusNode()
	c.brokersVanish.Store(true)
	c.command("node remove " + n.name + " --wait")
	endsWith(c.f[n.machine], "was removed")
	c.discard(n)
	c.awaitActive()
}

// loseNode loses a node for ever, and with it a topic that has no other replica.
func (c *agedChaos) loseNode() {
	n := c.surplusNode()
	c.command("topic create app.single --replicas 1")
	c.eventually("partition move app.single 0 " + n.name)
	c.await("the topic has moved", agedPatience, func() string {
		if out, err := c.run("cluster moves"); err != nil || strings.Contains(out, "app.single") {
			return fmt.Sprintf("%v\n%s", err, out)
		}
		return ""
	})
	c.eventually("cluster status")
	c.kill(n)
	c.awaitStatus(n.problem("unreachable"), `^- unavailable.*app\.single`)
	c.discard(n)
	c.command("topic delete app.single --yes")
	c.brokersVanish.Store(true)
	c.command("node remove " + n.name + " --dead --wait")
	c.awaitActive()
}

func (c *agedChaos) loseDisk() {
	n := c.spareNode()
	c.kill(n)
	c.must(os.RemoveAll(n.dir()))
	c.awaitStatus(n.problem("unreachable"))
	c.start(n, "--replace")
	c.awaitActive()
}

func (c *agedChaos) moveOne() { c.move(c.spareNode()) }

func (c *agedChaos) moveAll() {
	c.brokersVanish.Store(true)
	c.move(c.nodes...)
	c.publishNames()
}

// move gives nodes other addresses. As with pods, one may get the address that another has just had.
func (c *agedChaos) move(nodes ...*agedNode) {
	for _, n := range nodes {
		c.stop(n)
		to := c.freeMachine()
		c.present[n.machine], c.present[to], n.machine = false, true, to
	}
	for _, n := range nodes {
		c.start(n)
	}
	c.awaitActive()
}

// loseStore takes the directory of the backups away, as a failed mount does.
func (c *agedChaos) loseStore() {
	c.command("backup create")
	c.must(os.Rename(c.store(), c.store()+".away"))
	c.must(os.WriteFile(c.store(), nil, 0o600))
	if out, err := c.run("backup create"); err == nil {
		c.t.Fatalf("galgo backup create succeeds without its store:\n%s", out)
	}
	c.awaitStatus(`^- .*backup has failed`)
	c.awaitProgress()
	c.must(os.Remove(c.store()))
	c.must(os.Rename(c.store()+".away", c.store()))
	c.eventually("backup create")
}

// restoreTopic loses messages that the readers have read. More new ones follow, so that a reader's old position would be valid
// again if their offsets were reused.
func (c *agedChaos) restoreTopic() {
	out, err := c.run("backup create --quiet")
	if err != nil {
		c.t.Fatalf("galgo backup create: %v\n%s", err, out)
	}
	saved := c.restored.goal(0)
	c.write(c.restored, 10)
	c.awaitProgress()
	c.command("topic delete app.restored --yes")
	c.restored.loseFrom(saved)
	c.command("restore --topic app.restored --backup " + strings.TrimSpace(out))
	c.command("restore resume-retention")
	c.write(c.restored, 20)
	c.readAgain(c.restored)
}

func (c *agedChaos) dialNodes() *client.Client {
	return c.signIn(c.nodes[0].machine, client.WithAddresses(strings.Split(c.addresses(c.nodes[1:], 8090), ",")...))
}

// write sends the next numbers to each partition of a topic that has no other writer, with a new client.
func (c *agedChaos) write(l *ledger, count int) {
	c.t.Helper()
	k := c.dialNodes()
	defer k.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), agedPatience)
	defer cancel()
	for p, first := range l.goal(0) {
		batch := make([]galgo.Message, count)
		for i := range batch {
			batch[i].Payload = fmt.Append(nil, first+i)
		}
		_, err := k.SendMessages(ctx, agedStream, galgo.NamedID(strings.TrimPrefix(l.topic, "app.")), galgo.ToPartition(uint32(p)), batch)
		c.must(err)
		l.acknowledge(p, first+count-1)
	}
}
