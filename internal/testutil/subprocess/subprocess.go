//go:build linux

// Package subprocess runs nodes, and the programs around them, as processes that a test can pause and kill.
// It links no part of the server, and takes no testing.TB, because test/clients is a program.
package subprocess

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// Server returns the command "program server args". The kernel kills its process if the test crashes.
func Server(program string, env []string, output io.Writer, args ...string) *exec.Cmd {
	cmd := exec.Command(program, append([]string{"server"}, args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// Member returns the variables of one entry of cluster.nodes. The keys of ports are names such as TCP_REPLICA.
func Member(id int, name, ip string, ports map[string]string) []string {
	env := []string{MemberSetting(id, "NAME") + name, MemberSetting(id, "IP") + ip, fmt.Sprint(MemberSetting(id, "REPLICA_ID"), id)}
	for _, port := range slices.Sorted(maps.Keys(ports)) {
		env = append(env, MemberSetting(id, "PORTS_"+port)+ports[port])
	}
	return env
}

// MemberSetting returns the variable for a field of an entry of cluster.nodes, up to its value.
func MemberSetting(id int, field string) string {
	return fmt.Sprintf("GALGO_CLUSTER_NODES_%d_%s=", id, field)
}

// Process is a command that has been started.
type Process struct {
	*exec.Cmd
	done chan struct{}
	err  error // set before done is closed
}

// Start starts a command from the calling thread, so the process has that thread's namespaces.
func Start(cmd *exec.Cmd) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{Cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = cmd.Wait()
	}()
	return p, nil
}

// AwaitListener waits until dial reaches the process at an address. It fails if the process or ctx ends first.
func (p *Process) AwaitListener(ctx context.Context, address string, dial func(context.Context, string) (net.Conn, error)) error {
	for start := time.Now(); ; {
		conn, err := dial(ctx, address)
		if err == nil {
			conn.Close()
			return nil
		}
		select {
		case <-p.done:
			return fmt.Errorf("the server at %s ended at start: %v", address, p.ProcessState)
		case <-ctx.Done():
			return fmt.Errorf("timed out waiting until %s accepts connections: %w", address, err)
		case <-time.After(min(5*time.Millisecond+time.Since(start)/8, 100*time.Millisecond)):
		}
	}
}

// Dial connects to a process in the test's own network.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Done is closed when the process is gone and all its output has been copied.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether Done is closed.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait is that of exec.Cmd, but may be called again.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// End sends a signal, waits until the process is gone, and returns its exit status. The process may have ended before.
func (p *Process) End(signal syscall.Signal) (status int) {
	p.Process.Signal(signal)
	<-p.done
	return p.ProcessState.ExitCode()
}

// Kill ends the process as a crash does.
func (p *Process) Kill() { p.End(syscall.SIGKILL) }
