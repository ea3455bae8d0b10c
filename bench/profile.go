package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// startProfile records all CPUs into a file, from its return until stop is called.
func startProfile(ctx context.Context, file string, stderr io.Writer) (stop func(), _ error) {
	// perf records while its command runs. cat shows by an echo that it has begun, and ends with its input.
	cmd := exec.CommandContext(ctx, "perf", "record", "-q", "-a", "-g", "-F", "1000", "-o", file, "--", "cat")
	cmd.Stderr = stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	err := errors.Join(inErr, outErr, os.MkdirAll(filepath.Dir(file), 0o755))
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("-perf: start perf record: %w", err)
	}
	stop = func() {
		in.Close()
		_ = cmd.Wait() // perf prints its own errors.
	}
	echo := []byte{'\n'}
	_, _ = in.Write(echo) // If this fails, so does the read.
	if _, err := out.Read(echo); err != nil {
		stop()
		return nil, errors.New("-perf: perf record has ended at once; it needs root, or kernel.perf_event_paranoid of 0")
	}
	return stop, nil
}
