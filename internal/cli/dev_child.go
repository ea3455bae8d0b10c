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
)

const (
	// childGrace lets a command handle Ctrl-C, which it gets from the terminal itself, before it gets SIGTERM too.
	childGrace = 2 * time.Second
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
func runWithAddresses(ctx context.Context, e *env, args []string, at devAddresses) error {
	// The user's own contexts and variables could lead the galgo commands of a test to a real cluster.
	home, err := os.MkdirTemp("", "galgo-dev-home-")
	if err != nil {
		return fmt.Errorf("cannot create a temporary directory; set TMPDIR: %w", err)
	}
	defer os.RemoveAll(home)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = slices.DeleteFunc(slices.Clone(e.program.Environ), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(otherEnv, name)
	})
	cmd.Env = append(cmd.Env, "KAFKA_BOOTSTRAP_SERVERS="+at.Kafka, "GALGO_ADDRESS="+at.Iggy, "GALGO_HTTP_URL="+at.HTTP,
		"GALGO_USERNAME="+defaultUsername, "GALGO_PASSWORD="+defaultPassword, "GALGO_HOME="+home)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = e.program.Stdin, e.program.Stdout, e.program.Stderr, childKillDelay
	cmd.Cancel = func() error {
		time.AfterFunc(childGrace, func() { cmd.Process.Signal(syscall.SIGTERM) }) // It fails if the command has ended.
		return nil
	}
	if err = cmd.Run(); err == nil {
		return nil
	}
	return &childError{fmt.Errorf("%s: %w", args[0], err), childStatus(cmd.ProcessState, err)}
}

func childStatus(state *os.ProcessState, err error) Exit {
	switch {
	case errors.Is(err, context.Canceled):
		return ExitInterrupted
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
