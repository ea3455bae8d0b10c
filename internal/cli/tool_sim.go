package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"
	"time"

	"galgo/internal/sim"
)

type simFlags struct {
	seed         uint64
	seeds        string
	replicas     int
	steps        int
	faults       string
	trace        bool
	untilFailure bool
	jobs         int
	limit        time.Duration
	shuffle      bool
	worker       bool
}

func simCommand() *command {
	f := simFlags{}
	return &command{
		use: "sim", short: "Simulate clusters in virtual time, with fault injection", args: exactly(0), plain: true,
		long: `Run whole clusters in one goroutine and virtual time, with crashes, faulty disks and
networks, and clients that check every response. The seed determines the whole run.
A range of seeds runs in worker processes. docs/internals/simulator.md says what is checked.

Faults: all, none, or any of ` + strings.Join(sim.FaultNames(), ", ") + `.`,
		example: `  galgo sim --seed 7 --trace
  galgo sim --seeds 1..1000
  galgo sim --seeds 1.. --until-failure --replicas 3`,
		flags: f.register,
		run: func(ctx context.Context, e *env, _ []string) error {
			from, to, err := f.check()
			switch {
			case err != nil:
				return err
			case f.worker:
				return f.work(ctx, e.program.Stdout, from, to)
			case f.seeds == "":
				return f.one(e.program.Stdout)
			}
			return f.many(ctx, e.program, from, to)
		},
	}
}

func (f *simFlags) register(fs *flagSet) {
	fs.Uint64Var(&f.seed, "seed", 1, "seed of the run")
	fs.StringVar(&f.seeds, "seeds", "", "range of seeds, A..B; A.. runs until the first failure")
	fs.IntVar(&f.replicas, "replicas", 0, "nodes of the cluster, 1 to 6 (default: drawn from the seed)")
	fs.IntVar(&f.steps, "steps", 0, "events until all faults end (default: drawn from the seed)")
	fs.StringVar(&f.faults, "faults", "", "faults to inject, separated by commas (default: drawn from the seed)")
	fs.BoolVar(&f.shuffle, "shuffle", false, "order the members of each consensus group differently (default: drawn from the seed)")
	fs.BoolVar(&f.trace, "trace", false, "print every event")
	fs.BoolVar(&f.untilFailure, "until-failure", false, "continue after the last seed, until one fails")
	fs.IntVarP(&f.jobs, "jobs", "j", runtime.NumCPU(), "number of worker processes")
	spanVar(fs, &f.limit, "limit", 5*time.Minute, "wall-clock timeout per seed; a seed that exceeds it fails")
	fs.BoolVar(&f.worker, "worker", false, "print results for the process that started this one")
	_ = fs.MarkHidden("worker")
}

// simReplicasMax is the largest cluster size that a seed can choose.
const simReplicasMax = 6

func (f *simFlags) check() (from, to uint64, err error) {
	switch {
	case f.replicas < 0 || f.replicas > simReplicasMax:
		return 0, 0, usagef("--replicas %d: want 1..%d", f.replicas, simReplicasMax)
	case f.steps < 0:
		return 0, 0, usagef("--steps %d: must not be negative", f.steps)
	case f.jobs < 1:
		return 0, 0, usagef("--jobs %d: want at least 1", f.jobs)
	}
	if f.seeds == "" {
		if f.untilFailure {
			f.seeds = fmt.Sprintf("%d..", f.seed)
		} else {
			return f.seed, f.seed, nil
		}
	}
	a, b, ranged := strings.Cut(f.seeds, "..")
	from, err1 := strconv.ParseUint(a, 10, 64)
	if b == "" && ranged {
		f.untilFailure = true
		b = a
	}
	to, err2 := strconv.ParseUint(b, 10, 64)
	if !ranged || err1 != nil || err2 != nil || to < from {
		return 0, 0, usagef("--seeds %q: want A..B or A..", f.seeds)
	}
	return from, to, nil
}

func (f *simFlags) options(seed uint64) sim.Options {
	o := sim.Options{Seed: seed, Replicas: f.replicas, Steps: f.steps, Shuffle: f.shuffle}
	if f.faults != "" {
		o.Faults = strings.Split(f.faults, ",")
	}
	return o
}

// command returns the command line that runs a seed again.
func (f *simFlags) command(seed uint64) string {
	words := fmt.Sprintf("galgo sim --seed %d", seed)
	if f.replicas > 0 {
		words += fmt.Sprintf(" --replicas %d", f.replicas)
	}
	if f.steps > 0 {
		words += fmt.Sprintf(" --steps %d", f.steps)
	}
	if f.faults != "" {
		words += " --faults " + f.faults
	}
	if f.shuffle {
		words += " --shuffle"
	}
	return words
}

// one runs a single seed and prints its details.
func (f *simFlags) one(out io.Writer) error {
	sim.TuneGC()
	o := f.options(f.seed)
	if f.trace {
		o.Trace = out
	}
	r, err := sim.Run(o)
	if err != nil {
		return usagef("%v", err)
	}
	if r.Failure != nil {
		f.report(out, &r)
	} else {
		fmt.Fprintf(out, "seed %d: %s\n", r.Seed, r.Plan)
		r.Coverage.Print(out)
	}
	fmt.Fprintf(out, "trace hash %016x\n", r.Hash)
	total := simTotal{}
	total.add(&r)
	fmt.Fprintln(out, total.String())
	return total.err()
}

// report prints a failure, the events before it, and how to run it again.
func (f *simFlags) report(out io.Writer, r *sim.Result) {
	fmt.Fprintf(out, "FAILED seed %d: %s\n", r.Seed, r.Plan)
	if len(r.Events) > 0 {
		fmt.Fprintln(out, "the last events (step, time in s, what):")
	}
	for _, line := range r.Events {
		fmt.Fprintln(out, line)
	}
	fmt.Fprintf(out, "seed %d: %v\nreplay: %s --trace\n", r.Seed, r.Failure, f.command(r.Seed))
}

// simTotal has the sums of several runs.
type simTotal struct {
	seeds, failed int
	steps         uint64
	time          int64 // µs of virtual time
	coverage      sim.Coverage
	traits        map[string]int // how many seeds had each
}

func (t *simTotal) add(r *sim.Result) {
	t.seeds++
	t.steps += uint64(r.Steps)
	t.time += r.Time
	t.coverage.Add(&r.Coverage)
	if t.traits == nil {
		t.traits = map[string]int{}
	}
	for _, trait := range r.Traits {
		t.traits[trait]++
	}
	if r.Failure != nil {
		t.failed++
	}
}

func (t *simTotal) String() string {
	return fmt.Sprintf("%d seeds, %d failed, %d steps, %.2f simulated hours", t.seeds, t.failed, t.steps, float64(t.time)/3.6e9)
}

// printTraits shows how many seeds had each level and feature, and so what a range has not tested.
func (t *simTotal) printTraits(out io.Writer) {
	for _, line := range sim.TraitNames() {
		var counts []string
		for _, trait := range line {
			counts = append(counts, fmt.Sprint(trait, ": ", t.traits[trait]))
		}
		fmt.Fprintln(out, "seeds with", strings.Join(counts, ", "))
	}
}

func (t *simTotal) err() error {
	if t.failed == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d seeds failed", t.failed, t.seeds)
}

// simLine is a line of a worker's output: the start of a seed, or its result.
type simLine struct {
	Begin  uint64      `json:"begin,omitempty"`
	Result *sim.Result `json:"result,omitempty"`
}

// work runs seeds one after the other, and prints a simLine for the process that has started this one.
func (f *simFlags) work(ctx context.Context, out io.Writer, from, to uint64) error {
	sim.TuneGC()
	enc := json.NewEncoder(out)
	for seed := from; seed <= to && ctx.Err() == nil; seed++ {
		if err := enc.Encode(simLine{Begin: seed}); err != nil {
			return err
		}
		r, err := sim.Run(f.options(seed))
		if err != nil {
			return usagef("%v", err)
		}
		if err := enc.Encode(simLine{Result: &r}); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// errNoSelf: the path of the program is not known, so it cannot start worker processes.
var errNoSelf = errors.New("a range of seeds needs the path of the executable, to start worker processes")
