//go:build linux

package test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"galgo/client"
)

// agedNode is a member of the aged cluster.
type agedNode struct {
	name    string
	machine int
	disk    *filesystem
	log     *log.Logger
}

func (n *agedNode) dir() string { return filepath.Join(n.disk.dir, "data") }

// found starts a cluster of one, calls alone, and grows the cluster to three.
func (c *agedChaos) found(alone func()) {
	c.start(c.newNode(0), "--new-cluster")
	c.eventually("cluster status")
	alone()
	c.start(c.newNode(1))
	c.start(c.newNode(2))
	c.awaitActive()
	c.eventually("cluster status")
}

func (c *agedChaos) newNode(machine int) *agedNode {
	name := fmt.Sprint("n", c.named)
	n := &agedNode{name, machine, newFilesystem(c.t, "tmpfs", c.diskSize), c.logger(name)}
	c.nodes, c.present[machine] = append(c.nodes, n), true
	c.named++
	return n
}

// discard forgets a node that has ended, and frees the memory of its disk.
func (c *agedChaos) discard(n *agedNode) {
	c.must(os.RemoveAll(n.dir()))
	c.nodes, c.present[n.machine] = c.others(n), false
}

func (c *agedChaos) others(n *agedNode) []*agedNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(m *agedNode) bool { return m == n })
}

func (c *agedChaos) anyNode() *agedNode { return c.nodes[c.rng.IntN(len(c.nodes))] }

// freeMachine may return one that another node has had.
func (c *agedChaos) freeMachine() int {
	for {
		if i := c.rng.IntN(len(c.f)); !c.present[i] {
			return i
		}
	}
}

func (c *agedChaos) addresses(nodes []*agedNode, port int) string {
	var all []string
	for _, n := range nodes {
		all = append(all, fmt.Sprint(c.f[n.machine].host.ip, ":", port))
	}
	return strings.Join(all, ",")
}

// start sets only what has no default, or turns a feature on.
func (c *agedChaos) start(n *agedNode, flags ...string) {
	s := c.f[n.machine]
	s.dir, s.tee = n.dir(), n.log.Writer()
	s.env = []string{
		"GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy", "GALGO_CLUSTER_AUTH_SHARED_SECRET=a secret of the tests, which is long enough",
		"GALGO_CLUSTER_NODE_NAME=" + n.name, "GALGO_KAFKA_SCRAM=true", "GALGO_STORE_URL=file://" + c.store(),
		"GALGO_SCHEMAS_ADDRESS=" + c.addresses([]*agedNode{n}, agedRegistryPort),
	}
	s.args = append([]string{"--host", s.host.ip}, flags...)
	if len(c.nodes) > 1 {
		s.args = append(s.args, "--join", c.addresses(c.others(n), 9090))
	}
	c.say("%s starts: %s", n.name, strings.Join(s.args, " "))
	s.launch()
}

func (c *agedChaos) kill(n *agedNode) {
	c.checkAlive()
	c.say("%s is killed", n.name)
	c.down(n.machine)
}

func (c *agedChaos) stop(n *agedNode) {
	c.say("%s is stopped", n.name)
	if status := c.f[n.machine].stop(); status != 0 {
		c.t.Fatalf("%s ends with status %d", n.name, status)
	}
}

func (c *agedChaos) checkAlive() {
	if c.site != nil {
		c.site.checkAlive()
	}
	for _, n := range c.nodes {
		s := c.f[n.machine]
		if s.cmd == nil {
			continue
		}
		select {
		case <-s.cmd.Done():
			err := s.cmd.Wait()
			s.cmd = nil
			c.t.Fatalf("%s has ended by itself: %v\n%s", n.name, err, s.output.Bytes()[max(0, s.output.Len()-3000):])
		default:
			c.measure(s)
		}
	}
}

// run runs a command of galgo with the addresses of all nodes, as an operator does who does not know which are in trouble.
func (c *agedChaos) run(line string) (output string, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*agedPatience)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, strings.Fields(line)...)
	cmd.Env = append(os.Environ(), "GALGO_ADDRESS="+c.addresses(c.nodes, 8090), "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy")
	c.commands.Print("galgo ", line)
	output, err = c.f[0].host.net.clients.output(cmd)
	c.commands.Printf("%v\n%s", cmd.ProcessState, output)
	return output, err
}

// command runs a command that must succeed at the first attempt.
func (c *agedChaos) command(line string) {
	c.t.Helper()
	c.say("galgo %s", line)
	if out, err := c.run(line); err != nil {
		c.t.Fatalf("galgo %s: %v\n%s", line, err, out)
	}
}

func (c *agedChaos) eventually(line string) {
	c.t.Helper()
	c.await("galgo "+line+" succeeds", agedPatience, func() string {
		if out, err := c.run(line); err != nil {
			return fmt.Sprintf("%v\n%s", err, out)
		}
		return ""
	})
}

// awaitStatus waits until galgo cluster status fails, and has a line for each pattern. It may say that all is well only for
// the seconds that the nodes need to notice the trouble.
func (c *agedChaos) awaitStatus(patterns ...string) {
	c.t.Helper()
	began := time.Now()
	c.await(fmt.Sprintf("the status says %#q", patterns), time.Minute, func() string {
		lasted := time.Since(began)
		out, err := c.run("cluster status --timeout 15s")
		if err == nil && lasted > 15*time.Second {
			c.t.Errorf("after %v of trouble, galgo cluster status exits with 0:\n%s", lasted, out)
		}
		if err == nil || slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile("(?mi)" + p).MatchString(out) }) {
			return fmt.Sprintf("%v\n%s", err, out)
		}
		return ""
	})
}

// problem returns the pattern of a problem in the status that names the node before a text.
func (n *agedNode) problem(text string) string { return `^- .*\b` + n.name + `\b.*` + text }

// awaitActive waits until the cluster lists exactly the nodes of the trial, at their present addresses, as up and active.
func (c *agedChaos) awaitActive() {
	c.t.Helper()
	c.await("all nodes are active", agedPatience, func() string {
		out, _ := c.run("node list --quiet --output json")
		var list client.NodeList
		err := json.Unmarshal([]byte(out), &list)
		lacks := func(n *agedNode) bool {
			return !slices.ContainsFunc(list.Nodes, func(l client.ListedNode) bool {
				return l.Name == n.name && l.Up && l.State == "active" && l.PeerAddress == c.addresses([]*agedNode{n}, 9090)
			})
		}
		if err != nil || len(list.Nodes) != len(c.nodes) || slices.ContainsFunc(c.nodes, lacks) {
			return out + "the list of nodes differs"
		}
		return ""
	})
}
