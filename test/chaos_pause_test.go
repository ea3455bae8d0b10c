//go:build linux

package test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"galgo/internal/testutil/subprocess"
)

// chaosPauseMin is the shortest pause that a node must detect: half of its election timeout.
const chaosPauseMin = time.Second

// freeze pauses a node until the fault is healed.
func (c *chaos) freeze(i int) *fault {
	cmd := c.f[i].cmd
	if cmd == nil {
		return nil
	}
	c.halt(cmd)
	c.frozen[i] = cmd
	began := time.Now()
	return &fault{fmt.Sprintf("node %d stands still", i), i, func() {
		if c.f[i].cmd == cmd && time.Since(began) > chaosPauseMin {
			c.clients.owes(i)
			c.pauses++
		}
		c.frozen[i] = nil
		cmd.Process.Signal(syscall.SIGCONT)
	}}
}

// freezeLong pauses one, two or all nodes for longer than an election takes, and often
// until their links time out. Each node is resumed independently.
func (c *chaos) freezeLong(first int) *fault {
	for k := range []int{1, 1, 2, 3}[c.rng.IntN(4)] {
		if i := (first + k) % 3; c.healthy(i) {
			c.begin(c.freeze(i))
		}
	}
	time.Sleep(c.between(3*time.Second, 8*time.Second)) // how long the fault lasts at least
	return nil
}

// halt stops a process, and waits until none of its threads runs.
func (c *chaos) halt(cmd *subprocess.Process) {
	cmd.Process.Signal(syscall.SIGSTOP)
	until(c.t, "the process stands still", func() bool {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", cmd.Process.Pid))
		return !slices.ContainsFunc(threads, func(name string) bool {
			stat, err := os.ReadFile(name)
			return err == nil && !bytes.Contains(stat, []byte(") T "))
		})
	})
}

// owes records that a node must serve at least the messages that are acknowledged now.
func (l *chaosLoad) owes(node int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range l.owed[node] {
		l.owed[node][p].Store(int64(l.acknowledged(p)))
	}
}

// forgive lifts that obligation when the process ends: after a restart the node may briefly follow an isolated primary.
func (l *chaosLoad) forgive(node int) {
	for p := range l.owed[node] {
		l.owed[node][p].Store(0)
	}
}
