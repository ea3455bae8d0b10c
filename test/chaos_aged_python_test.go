//go:build linux

package test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// installPythonClients returns a Python that has the published clients. They stay in the cache of test/clients.
func installPythonClients(t *testing.T) string {
	cache := os.Getenv("GALGO_CLIENTS_CACHE")
	if cache == "" {
		dir, err := os.UserCacheDir()
		check(t, err)
		cache = filepath.Join(dir, "galgo-clients")
	}
	dir := filepath.Join(cache, "aged")
	if _, err := os.Stat(dir + "/bin/pip"); err != nil {
		check(t, filesystemTool("python3.13", "-m", "venv", dir)) // Iggy's SDK has no wheels for a later one.
	}
	check(t, filesystemTool(dir+"/bin/pip", "install", "--quiet", "--requirement", "testdata/aged/requirements.txt"))
	return dir + "/bin/python"
}

// The host names that the Python programs can resolve.
const (
	nameOfOneNode  = "one.galgo.test"
	nameOfAllNodes = "all.galgo.test"
)

func (c *agedChaos) hostsFile() string { return filepath.Join(c.dir, "hosts") }

// publishNames points nameOfOneNode at a present node. That is repeated only if all addresses change at once, when no node
// can tell the clients.
func (c *agedChaos) publishNames() {
	hosts := fmt.Appendln(nil, c.f[c.anyNode().machine].host.ip, nameOfOneNode)
	for _, s := range c.f {
		hosts = fmt.Appendln(hosts, s.host.ip, nameOfAllNodes)
	}
	c.must(os.WriteFile(c.hostsFile(), hosts, 0o600))
}

// pythonEvent is a line that a program in testdata/aged prints.
type pythonEvent struct {
	Partition int
	Offset    int64
	Acked     *int
	Read      *string
	Hangs     bool   // librdkafka ignores its timeout, and the program makes a new producer.
	Note      string // for the log of the steps
}

// runPython runs a program that must not end by itself. r is nil for a writer.
func (c *agedChaos) runPython(library, role string, l *ledger, r *ledgerReader, args ...string) {
	name := library + "-" + role + "-" + l.topic
	ctx := l.ctx
	// The program has its own mounts, so that it sees the host names of the trial.
	line := []string{"-c", `mount --bind "$0" /etc/hosts && exec "$@"`, c.hostsFile(), c.python, "testdata/aged/" + library + ".py", role, l.topic}
	cmd := exec.CommandContext(ctx, "sh", append(line, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Unshareflags: syscall.CLONE_NEWNS}
	cmd.Env = append(os.Environ(), "RESOLV_MULTI=on") // all addresses of a name
	cmd.Stderr = c.logger(name).Writer()
	out, err := cmd.StdoutPipe()
	c.must(err)
	c.must(c.f[0].host.net.clients.start(cmd))
	c.clients.readers.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var e pythonEvent
			switch err := json.Unmarshal(lines.Bytes(), &e); {
			case err != nil:
				l.fail(ctx, "%s prints %q: %v", name, lines.Text(), err)
			case e.Acked != nil:
				l.acknowledge(e.Partition, *e.Acked)
			case e.Read != nil:
				r.see(e.Partition, e.Offset, *e.Read)
			case e.Hangs && c.brokersVanish.Load():
				c.hangs.Add(1)
				c.say("%s hangs, and needs a new producer", name)
			case e.Hangs:
				l.fail(ctx, "%s hangs in send_offsets_to_transaction", name)
			default:
				c.say("%s %s", name, e.Note)
			}
		}
		l.fail(ctx, "%s has ended: %v; see %[1]s.log", name, cmd.Wait())
	})
}
