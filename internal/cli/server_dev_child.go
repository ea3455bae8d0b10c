package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"galgo/internal/cli/dev"
)

const (
	// childKillDelay is when a command that has not ended after an interrupt is killed.
	childKillDelay = 30 * time.Second

	// These are the statuses of a POSIX shell.
	exitNotExecutable, exitNoCommand, exitBySignal Exit = 126, 127, 128
)

// childError is the failure of a command that galgo has run, whose status it passes on.
type childError struct {
	error
	status Exit
}

// runWithAddresses runs a command that uses the nodes of galgo dev.
func runWithAddresses(ctx context.Context, e *env, args []string, at devAddresses, stop stopRequests) error {
	// The user's own contexts and variables could lead the galgo commands of a test to a real cluster.
	home, err := os.MkdirTemp("", "galgo-dev-home-")
	if err != nil {
		return fmt.Errorf("cannot create a temporary directory; set TMPDIR: %w", err)
	}
	defer os.RemoveAll(home)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = slices.DeleteFunc(slices.Clone(e.program.Environ), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(otherEnv, name)
	})
	cmd.Env = append(cmd.Env, "KAFKA_BOOTSTRAP_SERVERS="+at.Kafka, "SCHEMA_REGISTRY_URL="+at.Schemas, "GALGO_ADDRESS="+at.Iggy, "GALGO_HTTP_URL="+at.HTTP,
		"GALGO_USERNAME="+defaultUsername, "GALGO_PASSWORD="+defaultPassword, "GALGO_HOME="+home)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = e.program.Stdin, e.program.Stdout, e.program.Stderr
	if err = cmd.Start(); err == nil {
		err = awaitChild(ctx, e, cmd, stop)
	}
	if err == nil {
		return nil
	}
	return &childError{fmt.Errorf("%s: %w", args[0], err), childStatus(cmd.ProcessState, err)}
}

// awaitChild does not pass Ctrl-C on, because the terminal sends that to the command too, and a second one would cut its cleanup short.
func awaitChild(ctx context.Context, e *env, cmd *exec.Cmd, stop stopRequests) error {
	ended, stopping := make(chan error, 1), ctx.Done()
	go func() { ended <- cmd.Wait() }()
	var overdue <-chan time.Time
	for { // A signal fails only if the command has ended.
		select {
		case err := <-ended:
			return err
		case <-stopping:
			e.say("Waiting up to %v for %s to end; Ctrl-C kills it.", childKillDelay, cmd.Args[0])
			stopping, overdue = nil, time.After(childKillDelay)
			if errors.Is(context.Cause(ctx), dev.ErrNodeStopped) {
				cmd.Process.Signal(syscall.SIGTERM)
			}
		case <-stop.terminate:
			stop.terminate = nil
			cmd.Process.Signal(syscall.SIGTERM)
		case <-stop.repeated:
			stop.repeated, overdue = nil, time.After(0)
		case <-overdue:
			cmd.Process.Kill()
		}
	}
}

func childStatus(state *os.ProcessState, err error) Exit {
	switch {
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		return exitNoCommand
	case state == nil:
		return exitNotExecutable
	}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return exitBySignal + Exit(status.Signal())
	}
	return max(Exit(state.ExitCode()), ExitError)
}
