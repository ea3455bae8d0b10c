package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"galgo/internal/sim"
)

const (
	// chunk is how many seeds one process runs.
	chunk = 4
	// chunkLimit limits the wall time of a process. A seed that hangs counts as failed.
	chunkLimit = 20 * time.Minute
)

// play runs a range of seeds in order, and stops at the first failure.
func play(out io.Writer, seeds, faults string) error {
	var from, to uint64
	if _, err := fmt.Sscanf(seeds, "%d..%d", &from, &to); err != nil {
		return fmt.Errorf("-play %q: want A..B: %w", seeds, err)
	}
	sim.TuneGC()
	runtime.GOMAXPROCS(1) // the simulator has one goroutine, and other jobs need the other CPUs
	for seed := from; seed <= to; seed++ {
		fmt.Fprintf(out, "begins %d\n", seed)
		r, err := sim.Run(sim.Options{Seed: seed, NoEvents: true, Faults: strings.FieldsFunc(faults, func(r rune) bool { return r == ',' })})
		if err != nil {
			return err
		}
		if r.Failure != nil {
			fmt.Fprintf(out, "seed %d: %v\n", seed, r.Failure)
			return errors.New("a seed failed")
		}
	}
	return nil
}

// A simulator runs seeds in child processes, because a mutation may make them crash or hang.
type simulator struct {
	variant
	faults string
}

// search runs the seeds from 0 in chunks, with up to jobs processes at a time, and returns the lowest seed that fails.
func (s simulator) search(seeds, jobs int) (detection, error) {
	for first := 0; first < seeds; first += jobs * chunk {
		found, errs := make([]detection, jobs), make([]error, jobs)
		var wg sync.WaitGroup
		for i := range jobs {
			from := first + i*chunk
			wg.Go(func() { found[i], errs[i] = s.playChunk(from, min(from+chunk, seeds)-1) })
		}
		wg.Wait()
		for i, d := range found {
			if errs[i] != nil || d.seed >= 0 {
				return d, errs[i]
			}
		}
	}
	return undetected, nil
}

// failedSeed matches the line in which play reports a seed and its failed check.
var failedSeed = regexp.MustCompile(`(?m)^seed (\d+): (?:step \d+ at [0-9.]+: )?(.*)$`)

// playChunk runs seeds in one process, and returns the first that fails.
func (s simulator) playChunk(from, to int) (detection, error) {
	binary, err := s.compile("./"+ownDir, "build")
	if err != nil {
		return undetected, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), chunkLimit)
	defer cancel()
	child := exec.CommandContext(ctx, binary, "-faults", s.faults, "-play", fmt.Sprintf("%d..%d", from, to))
	child.Env = s.environment()
	text, err := child.CombinedOutput()
	if _, failed := errors.AsType[*exec.ExitError](err); !failed {
		return undetected, err
	}
	if found := failedSeed.FindSubmatch(text); found != nil {
		seed, err := strconv.Atoi(string(found[1]))
		return detection{seed: seed, check: string(found[2])}, err
	}
	seed := from
	for line := range strings.Lines(string(text)) {
		_, _ = fmt.Sscanf(line, "begins %d", &seed)
	}
	if ctx.Err() != nil && seed > from { // The seeds before it may have taken the time.
		return s.playChunk(seed, to)
	}
	if ctx.Err() != nil {
		return detection{seed: seed, check: fmt.Sprintf("the run did not end within %v", chunkLimit)}, nil
	}
	if found := panicked.FindSubmatch(text); found != nil {
		return detection{seed: seed, check: string(found[1])}, nil
	}
	return undetected, fmt.Errorf("seeds %d..%d failed without naming a seed: %w\n%s", from, to, err, text)
}
