package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// process is a server that is measured.
type process struct {
	name string
	cmd  *exec.Cmd
	log  string
	done chan struct{} // closed when the process has exited
}

// launch starts a server. Its output goes to a file beside its data.
func launch(dir, name string, env []string, command string, args ...string) (*process, error) {
	p := &process{name: name, log: filepath.Join(dir, name+".log"), done: make(chan struct{})}
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	p.cmd = exec.Command(command, args...)
	p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr = append(os.Environ(), env...), out, out
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() { p.cmd.Wait(); close(p.done) }()
	return p, nil
}

// awaitPort waits until a server accepts connections.
func (p *process) awaitPort(ctx context.Context, address string) error {
	for {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-p.done:
			text, _ := os.ReadFile(p.log)
			return fmt.Errorf("%s exited during startup:\n%s", p.name, tail(text))
		case <-ctx.Done():
			return fmt.Errorf("gave up waiting for %s to accept connections at %s: %w", p.name, address, context.Cause(ctx))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// tail returns the end of a text, for an error message.
func tail(text []byte) string {
	const most = 2000
	return string(text[max(0, len(text)-most):])
}

// kill ends the process at once and waits until it is gone.
func (p *process) kill() {
	p.cmd.Process.Kill()
	<-p.done
}

// cpu is the CPU time that the process has used, in seconds.
func (p *process) cpu() float64 {
	// This is the clock of clock_getcpuclockid(3). The ticks in /proc are too coarse for a short turn.
	var t unix.Timespec
	_ = unix.ClockGettime(int32(^p.cmd.Process.Pid<<3|2), &t) // 0 if the process has ended
	return time.Duration(t.Nano()).Seconds()
}

// compiling is the CPU time of the compiler threads of a JVM, in seconds.
func (p *process) compiling() (seconds float64) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid))
	for _, path := range threads {
		line, _ := os.ReadFile(path) // empty if the thread has ended
		if s, err := parseStat(line); err == nil && bytes.Contains(line, []byte(" CompilerThre")) {
			seconds += s.cpu
		}
	}
	return seconds
}

// written is the number of bytes that the process has written to disk, or to the page cache for it.
func (p *process) written() (bytes float64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid))
	_, field, _ := strings.Cut(string(text), "\nwrite_bytes:")
	fmt.Sscan(field, &bytes) // 0 if the process has ended
	return bytes
}

// resetPeak restarts the measurement of peak memory.
func (p *process) resetPeak() error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.cmd.Process.Pid), []byte("5"), 0)
}

// peak is the largest resident memory since resetPeak, in bytes.
func (p *process) peak() int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		return 0
	}
	return parsePeak(string(text))
}

func parsePeak(status string) int64 {
	_, rest, _ := strings.Cut(status, "VmHWM:")
	f := strings.Fields(rest)
	if len(f) < 2 || f[1] != "kB" {
		return 0
	}
	kib, _ := strconv.ParseInt(f[0], 10, 64)
	return kib << 10
}

// tool runs a client to its end, and returns its output and its CPU time.
func tool(ctx context.Context, env []string, command string, args ...string) (out string, cpu float64, err error) {
	cmd := exec.CommandContext(ctx, command, args...)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), &stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err = cmd.Run()
	if s := cmd.ProcessState; s != nil {
		cpu = (s.UserTime() + s.SystemTime()).Seconds()
	}
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(command), strings.Join(args, " "), errors.Join(err, context.Cause(ctx)), tail(stdout.Bytes()), tail(stderr.Bytes()))
	}
	return stdout.String(), cpu, err
}
