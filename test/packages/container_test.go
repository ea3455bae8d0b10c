package packages

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// object is a part of an OCI runtime configuration.
type object = map[string]any

// container is a bundle that runc runs: a directory with rootfs and config.json.
type container struct {
	t      *testing.T
	id     string
	bundle string
	state  string // runc's, apart from that of other containers on this machine

	ended chan struct{}
	exit  error // set when ended is closed
}

func newContainer(t *testing.T) *container {
	need(t, "runc", "unshare")
	if _, err := try("unshare", "--mount", "--net", "--pid", "--cgroup", "--fork", "true"); err != nil {
		unavailable(t, "containers need root and namespaces: "+err.Error())
	}
	return &container{t: t, id: "galgo-test-" + rand.Text(), bundle: t.TempDir(), state: t.TempDir()}
}

func (c *container) path(name string) string { return filepath.Join(c.bundle, "rootfs", name) }

func (c *container) runc(args ...string) []string {
	return append([]string{"runc", "--root", c.state}, args...)
}

// configure changes config.json, and gives the container namespaces of its own.
func (c *container) configure(change func(spec, process object)) {
	name := filepath.Join(c.bundle, "config.json")
	var spec object
	check(c.t, json.Unmarshal([]byte(read(c.t, name)), &spec))
	var namespaces []object
	for _, kind := range []string{"cgroup", "ipc", "mount", "network", "pid", "uts"} {
		namespaces = append(namespaces, object{"type": kind})
	}
	spec["linux"].(object)["namespaces"] = namespaces
	process := spec["process"].(object)
	process["terminal"] = false
	delete(process, "rlimits")
	change(spec, process)
	text, err := json.Marshal(spec)
	check(c.t, err)
	write(c.t, name, string(text))
}

// mount adds a mount, in place of one at the same destination.
func mount(spec object, kind, source, destination string, options ...string) {
	others := slices.DeleteFunc(spec["mounts"].([]any), func(m any) bool { return m.(object)["destination"] == destination })
	spec["mounts"] = append(others, object{"type": kind, "source": source, "destination": destination, "options": options})
}

func setenv(process object, variables ...string) {
	for _, v := range variables {
		process["env"] = append(process["env"].([]any), v)
	}
}

// start runs the container, and waits until the command ready succeeds in it.
func (c *container) start(ready ...string) {
	c.t.Helper()
	log, err := os.CreateTemp(c.bundle, "log")
	check(c.t, err)
	defer log.Close()
	args := c.runc("run", "--bundle", c.bundle, c.id)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	check(c.t, cmd.Start())
	ended := make(chan struct{})
	c.ended = ended
	go func() { c.exit = cmd.Wait(); close(ended) }()
	c.t.Cleanup(func() {
		_, _ = try(c.runc("kill", c.id, "KILL")...) // it may have ended
		<-ended
		if c.t.Failed() {
			c.t.Logf("output of the container:\n%s", read(c.t, log.Name()))
		}
	})
	c.await(ready)
}

func (c *container) await(ready []string) {
	c.t.Helper()
	for giveUp := time.After(hangTimeout); ; {
		_, err := try(c.command(ready...)...)
		if err == nil {
			return
		}
		select {
		case <-c.ended:
			c.t.Fatalf("the container has ended: %v", c.exit)
		case <-giveUp:
			c.t.Fatal(err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// stop ends the container as an engine does, and wants exit status 0.
func (c *container) stop() {
	c.t.Helper()
	run(c.t, c.runc("kill", c.id, "TERM")...)
	select {
	case <-c.ended:
		check(c.t, c.exit)
	case <-time.After(hangTimeout):
		c.t.Fatal("SIGTERM does not end the container")
	}
}

// command returns the command line that runs args in the container.
func (c *container) command(args ...string) []string { return append(c.runc("exec", c.id), args...) }

func (c *container) commandLine(program ...string) commandLine {
	return func(args string) string {
		c.t.Helper()
		return run(c.t, slices.Concat(c.command(program...), []string{"--username", username, "--password", password}, strings.Fields(args))...)
	}
}
