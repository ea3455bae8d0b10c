package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A trial builds galgo with one mutation and searches for a seed that detects it.
type trial struct {
	mutation
	options
	hint   hint
	hinted bool
	dir    string // holds the mutated files, the overlay and the binaries
}

// A detection is a failed seed and the check that failed.
type detection struct {
	seed  int // -1 if no seed failed
	core  bool
	check string
}

var undetected = detection{seed: -1}

// result is the outcome of a trial.
type result struct {
	mutation
	detection
	took time.Duration
	err  error // the trial could not be run
}

func (t *trial) run() result {
	start := time.Now()
	d, err := t.detect()
	if err != nil {
		err = fmt.Errorf("mutation %q: %w", t.name, err)
	}
	return result{t.mutation, d, time.Since(start), err}
}

// detect runs the simulator and then the random schedules of the consensus core (see runSchedules),
// or the reverse if the hint says so.
func (t *trial) detect() (d detection, err error) {
	t.dir, err = os.MkdirTemp("", "mutate")
	if err != nil {
		return undetected, err
	}
	defer os.RemoveAll(t.dir)
	if err := t.writeOverlay(); err != nil {
		return undetected, err
	}
	if t.buildOnly {
		_, err := t.compile("./internal/sim/mutate", "build")
		return undetected, err
	}
	searches := []func() (detection, error){t.simulate, t.runSchedules}
	if t.hint.core {
		slices.Reverse(searches)
	}
	for _, search := range searches {
		if d, err := search(); err != nil || d.seed >= 0 {
			return d, err
		}
	}
	return undetected, nil
}

// simulate builds this program with the mutation, and runs the hinted seed and then all seeds from 0.
func (t *trial) simulate() (detection, error) {
	binary, err := t.compile("./internal/sim/mutate", "build")
	if err != nil {
		return undetected, err
	}
	if t.hinted && !t.hint.core {
		if d, err := playChunk(binary, t.faults, t.hint.seed, t.hint.seed); err != nil || d.seed >= 0 {
			return d, err
		}
	}
	return search(binary, t.faults, t.seeds, t.jobs)
}

// coreFactor is how many random schedules of the consensus core run for each simulator seed. A
// schedule is much shorter than a simulator run.
const coreFactor = 20

var (
	failedSchedule = regexp.MustCompile(`seed (\d+): (.*)`)
	panicked       = regexp.MustCompile(`panic: (.*)`)
)

// runSchedules runs the random schedules of the consensus core, if the mutation changes only internal/vsr.
func (t *trial) runSchedules() (detection, error) {
	for _, e := range t.edits {
		if !strings.HasPrefix(e.file, "internal/vsr/") {
			return undetected, nil
		}
	}
	const pkg = "./internal/vsr/vsrtest"
	binary, err := t.compile(pkg, "test", "-c", "-vet=off")
	if err != nil {
		return undetected, err
	}
	test := exec.Command(binary, "-test.run=^TestRandomSchedules$", "-test.timeout=10m", "-seeds", strconv.Itoa(coreFactor*t.seeds))
	test.Dir = pkg
	text, err := test.CombinedOutput()
	if _, failed := errors.AsType[*exec.ExitError](err); !failed {
		return undetected, err
	}
	if found := failedSchedule.FindSubmatch(text); found != nil {
		seed, err := strconv.Atoi(string(found[1]))
		return detection{seed, true, string(found[2])}, err
	}
	if found := panicked.FindSubmatch(text); found != nil {
		return detection{0, true, string(found[1])}, nil
	}
	return undetected, fmt.Errorf("the schedules of the core failed without naming a seed:\n%s", text)
}

func (t *trial) overlay() string { return filepath.Join(t.dir, "overlay.json") }

// writeOverlay writes the mutated files, and the overlay that makes the go command use them.
func (t *trial) writeOverlay() error {
	root, err := filepath.Abs(".")
	if err != nil {
		return err
	}
	changed, err := t.apply(root)
	if err != nil {
		return err
	}
	replace := map[string]string{}
	for file, text := range changed {
		mutated := filepath.Join(t.dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(mutated, text, 0o644); err != nil {
			return err
		}
		replace[filepath.Join(root, file)] = mutated
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(t.overlay(), overlay, 0o644)
}

// compile runs a go command that builds pkg with the overlay, and returns the path of the binary. Compiling takes most
// of a trial's time, so it omits debug information and lets the compiler collect garbage less often.
func (t *trial) compile(pkg string, command ...string) (string, error) {
	binary := filepath.Join(t.dir, filepath.Base(pkg))
	flags := []string{"-overlay", t.overlay(), "-o", binary, "-ldflags=-s -w", "-buildvcs=false", "-gcflags=galgo/...=-dwarf=false", pkg}
	build := exec.Command("go", slices.Concat(command, flags)...)
	build.Env = append(os.Environ(), "GOGC="+strconv.Itoa(garbagePercent))
	if text, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s: %w\n%s", pkg, err, text)
	}
	return binary, nil
}
