package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// valgrindPlatform checks that valgrind runs, and returns the name of what it offers to a program.
func valgrindPlatform(ctx context.Context) (string, error) {
	for _, program := range []string{"valgrind", "vgdb"} {
		_, err := exec.LookPath(program)
		if err != nil {
			return "", fmt.Errorf("-count needs %s on the PATH; install the package valgrind", program)
		}
	}
	banner, _, err := tool(ctx, nil, "valgrind", "--command-line-only=yes", "--tool=none", "--vgdb=no", "--verbose", "--log-fd=1", "true")
	if err != nil {
		return "", fmt.Errorf("valgrind does not run here; install it again: %w", err)
	}
	return platformOf(runtime.GOARCH, banner), nil
}

var offersAVX2 = regexp.MustCompile(`Arch and hwcaps: .*-avx2\b`)

// platformOf names only AVX2, by which Go chooses how it copies and compares memory. The whole list of features differs
// between releases of valgrind on the same CPU.
func platformOf(arch, banner string) string {
	if offersAVX2.MatchString(banner) {
		return arch + "-avx2"
	}
	return arch
}

// launchInCallgrind starts a node that counts nothing until it is told to.
func launchInCallgrind(c *cluster, env []string, command string, args ...string) error {
	env = append(env,
		// Valgrind runs one thread at a time, so further ones would only spin. The signals that preempt a goroutine come by the clock.
		"GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1",
		// Valgrind slows a node down about fifty times, which its peers must not take for a failure.
		"GALGO_CLUSTER_HEARTBEAT_TIMEOUT=30s", "GALGO_CLUSTER_REBALANCE_ENABLED=false")
	wrapper := []string{
		"-u", "GOGC", "-u", "GOMEMLIMIT", // Those that are set for a compiler would replace galgo's own choice.
		"valgrind", "--command-line-only=yes", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes", "--compress-strings=no",
		"--callgrind-out-file=" + strings.ReplaceAll(c.callgrindFile(len(c.servers)), "%", "%%"), c.vgdbPrefix(), command,
	}
	return c.launch(env, "env", slices.Concat(wrapper, args)...)
}

func (c *cluster) callgrindFile(node int) string { return c.nodeDir(node) + ".callgrind" }

// vgdbPrefix puts valgrind's pipes beside the data, because a node that is killed does not remove them.
func (c *cluster) vgdbPrefix() string { return "--vgdb-prefix=" + filepath.Join(c.data, "vgdb") }

// tellCallgrind returns when all nodes have carried out a command.
func (c *cluster) tellCallgrind(ctx context.Context, command string) error {
	for _, p := range c.servers {
		_, _, err := tool(ctx, nil, "vgdb", c.vgdbPrefix(), fmt.Sprint("--pid=", p.cmd.Process.Pid), command)
		if err != nil {
			return err
		}
	}
	return nil
}

// dumpCallgrind returns what all nodes together have executed since their instrumentation began.
func (c *cluster) dumpCallgrind(ctx context.Context) (costs, error) {
	err := c.tellCallgrind(ctx, "dump")
	if err != nil {
		return nil, err
	}
	sum := costs{}
	for node := range c.servers {
		path := c.callgrindFile(node) + ".1" // The dumps are numbered.
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		err = sum.addCallgrind(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w; try another release of valgrind, such as 3.19", path, err)
		}
	}
	return sum, nil
}
