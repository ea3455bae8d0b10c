// Package job runs a program for one message of a queue, and leaves none of its processes behind.
package job

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const (
	// killDelay is how long a job may take to end when it is told to, and how long its other processes may keep its output open.
	killDelay = 5 * time.Second
	// stderrKept leaves room for the exit status in the 512 bytes that a queue keeps of a reason.
	stderrKept = 400
)

// Program is what runs for each message. Concurrent jobs share its writers.
type Program struct {
	Args           []string // with the name first
	Environ        []string
	Stdout, Stderr io.Writer
	Timeout        time.Duration // 0 for none
}

// Failure is a job that has run without success.
type Failure struct {
	Status int    // -1 if it has not exited by itself
	Cause  string // such as "exit status 1"
	Stderr string // its end
}

func (f *Failure) Error() string {
	if f.Stderr == "" {
		return f.Cause
	}
	return f.Cause + ": " + f.Stderr
}

// Run runs the program with an input and further variables, and stops it when ctx ends. The error is a *Failure, unless the
// program cannot start.
func (p *Program) Run(ctx context.Context, input []byte, variables []string) error {
	if p.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, p.Timeout, fmt.Errorf("timed out after %v", p.Timeout))
		defer cancel()
	}
	var stderr tail
	cmd := exec.CommandContext(ctx, p.Args[0], p.Args[1:]...)
	cmd.Env, cmd.WaitDelay = slices.Concat(p.Environ, variables), killDelay
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), p.Stdout, io.MultiWriter(&stderr, p.Stderr)
	err := runInGroup(cmd)
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case ctx.Err() != nil: // Even a status of 0 may be that of a handler of the signal.
		return &Failure{-1, context.Cause(ctx).Error(), stderr.String()}
	case cmd.ProcessState == nil:
		return err
	}
	return &Failure{cmd.ProcessState.ExitCode(), err.Error(), stderr.String()}
}

// tail keeps the end of what is written to it.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b[max(len(b)-stderrKept, 0):]...)
	*t = (*t)[max(len(*t)-stderrKept, 0):]
	return len(b), nil
}

func (t *tail) String() string { return strings.TrimSpace(strings.ToValidUTF8(string(*t), "")) }
