//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// process is a program that a scenario has started. It is killed with its children when the scenario ends.
type process struct {
	run    *programRun
	cmd    *exec.Cmd
	log    string
	mayEnd atomic.Bool
	ended  chan struct{}
	status error // how it ended
}

// java returns the command line that runs a class. The flags favour a quick start.
func (p *programRun) java(class string, args ...string) []string {
	return append([]string{
		"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m", "-Djava.io.tmpdir=" + p.dir,
		"-Dorg.slf4j.simpleLogger.showDateTime=true", "-cp", p.classpath, class,
	}, args...)
}

// command returns a command that runs in the scenario's directory.
func (p *programRun) command(args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.SysProcAttr = p.dir, &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// serve starts a server. The scenario fails if it ends by itself.
func (p *programRun) serve(name string, cmd *exec.Cmd) *process { return p.start(name, cmd, false) }

// execute runs a tool, and returns its output.
func (p *programRun) execute(name string, cmd *exec.Cmd) string {
	return p.start(name, cmd, true).wait()
}

func (p *programRun) start(name string, cmd *exec.Cmd, mayEnd bool) *process {
	log, err := os.CreateTemp(p.dir, name+"-*.log")
	p.check(err)
	defer log.Close() // the process has its own
	cmd.Stdout, cmd.Stderr = log, log
	p.check(cmd.Start())
	c := &process{run: p, cmd: cmd, log: log.Name(), ended: make(chan struct{})}
	c.mayEnd.Store(mayEnd)
	go func() {
		defer close(c.ended)
		c.status = cmd.Wait()
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		if !c.mayEnd.Load() {
			p.cancel(c.failure())
		}
	}()
	p.cleanup(c.kill)
	return c
}

func (c *process) failure() error {
	lines := strings.Split(strings.TrimSpace(c.output()), "\n")
	return fmt.Errorf("the program of %s ended: %v\n%s", filepath.Base(c.log), c.status, strings.Join(lines[max(len(lines)-20, 0):], "\n"))
}

// output returns what the process has printed so far.
func (c *process) output() string {
	text, _ := os.ReadFile(c.log)
	return string(text)
}

// await waits until the process has printed a text.
func (c *process) await(what, text string) {
	c.run.eventually(what, func() error {
		if !strings.Contains(c.output(), text) {
			return fmt.Errorf("%s lacks %q", filepath.Base(c.log), text)
		}
		return nil
	})
}

// wait waits until a tool has succeeded, and returns its output.
func (c *process) wait() string {
	if c.awaitEnd(); c.status != nil {
		c.run.check(c.failure())
	}
	return c.output()
}

func (c *process) awaitEnd() {
	select {
	case <-c.ended:
	case <-c.run.ctx.Done():
		c.run.check(c.run.ctx.Err())
	case <-time.After(2 * conditionMax):
		c.run.failf("timed out waiting until the program of %s ends", filepath.Base(c.log))
	}
}

// stop asks the process to shut down, and waits for that.
func (c *process) stop() {
	c.mayEnd.Store(true)
	c.cmd.Process.Signal(syscall.SIGTERM)
	c.awaitEnd()
}

// kill ends the process as a crash does.
func (c *process) kill() {
	c.mayEnd.Store(true)
	c.cmd.Process.Kill()
	<-c.ended
}

// galgoEnv returns an environment in which galgo's commands reach the scenario's cluster, and no other.
func (p *programRun) galgoEnv() []string {
	return append(envWithoutSettings(), "GALGO_ADDRESS="+p.cluster.nodes[0].address("tcp"), "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy")
}
