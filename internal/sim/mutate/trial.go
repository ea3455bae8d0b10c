package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A trial searches for a seed that detects one mutation.
type trial struct {
	mutant
	options
	hint    hint
	hinted  bool
	control *control
	variant variant // has the mutation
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
	if t.variant.number == 0 { // It could not be combined with the others.
		sources := map[string][]byte{}
		for name, file := range t.files {
			sources[name] = file.text
		}
		if t.variant.overlay, err = newOverlay(sources); err != nil {
			return undetected, err
		}
		defer t.variant.remove()
	}
	if t.buildOnly {
		return undetected, t.variant.compileAll()
	}
	if t.test != "" {
		return t.runTest()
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

// simulate runs the hinted seed, and then all seeds from 0.
func (t *trial) simulate() (d detection, err error) {
	s, d := simulator{t.variant, t.faults}, undetected
	if t.hinted && !t.hint.core {
		d, err = s.playChunk(t.hint.seed, t.hint.seed)
	}
	if err == nil && d.seed < 0 {
		d, err = s.search(t.seeds, t.jobs)
	}
	if err != nil || d.seed < 0 {
		return d, err
	}
	return d, t.control.checkSeed(d.seed, t.faults)
}

// runTest runs the test that a mutation names.
func (t *trial) runTest() (detection, error) {
	pkg, name, _ := strings.Cut(t.test, " ")
	_, failed, err := t.variant.test(pkg, name)
	if !failed {
		return undetected, err
	}
	return detection{check: "unit test " + name}, t.control.checkTest(pkg, name)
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
		if e.dir != coreDir {
			return undetected, nil
		}
	}
	const pkg, name = "./" + schedulesDir, "TestRandomSchedules"
	allSeeds := fmt.Sprint("-seeds=", coreFactor*t.seeds)
	text, failed, err := t.variant.test(pkg, name, allSeeds)
	if !failed {
		return undetected, err
	}
	if found := failedSchedule.FindSubmatch(text); found != nil {
		seed, err := strconv.Atoi(string(found[1]))
		return detection{seed, true, string(found[2])}, errors.Join(err, t.control.checkTest(pkg, name, fmt.Sprint("-seed=", seed)))
	}
	if found := panicked.FindSubmatch(text); found != nil {
		return detection{0, true, string(found[1])}, t.control.checkTest(pkg, name, allSeeds)
	}
	return undetected, fmt.Errorf("the schedules of the core failed without naming a seed:\n%s", text)
}
