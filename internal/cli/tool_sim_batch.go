package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/sim"
)

// simChunk is how many seeds a process runs. With more, some processes would end long before others;
// with fewer, starting processes would take much of the time.
const simChunk = 10

// simLineMax is the longest line of a worker process in bytes.
const simLineMax = 64 << 20

// many runs seeds in worker processes. If a seed crashes its process, the others go on.
func (f *simFlags) many(ctx context.Context, p Program, from, to uint64) error {
	if _, err := os.Executable(); err != nil {
		return fmt.Errorf("%w: %w", errNoSelf, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &simBatch{flags: f, out: p.Stdout, progress: newProgressLine(p.Stderr), next: from, last: to, cancel: cancel, retried: map[uint64]bool{}}
	var wg sync.WaitGroup
	for range f.jobs {
		wg.Go(func() { b.run(ctx) })
	}
	wg.Wait()
	b.progress.end()
	b.total.coverage.Print(p.Stdout)
	b.total.printTraits(p.Stdout)
	fmt.Fprintln(p.Stdout, b.total.String())
	return errors.Join(b.broken, b.total.err())
}

// simBatch gives seeds to worker processes and collects the results.
type simBatch struct {
	flags    *simFlags
	out      io.Writer
	progress *progressLine
	cancel   context.CancelFunc

	mu      sync.Mutex
	next    uint64
	last    uint64
	total   simTotal
	broken  error // why the batch was aborted: a process could not be started, or a flag is invalid
	retried map[uint64]bool
}

// take returns the next seeds to run; ok is false if there are none.
func (b *simBatch) take() (from, to uint64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.broken != nil || b.flags.untilFailure && b.total.failed > 0 {
		return 0, 0, false
	}
	from, to = b.next, b.next+simChunk-1
	if !b.flags.untilFailure {
		if from > b.last {
			return 0, 0, false
		}
		to = min(to, b.last)
	}
	b.next = to + 1
	return from, to, true
}

func (b *simBatch) run(ctx context.Context) {
	for ctx.Err() == nil {
		from, to, ok := b.take()
		if !ok {
			return
		}
		for from <= to && ctx.Err() == nil {
			from = b.runWorker(ctx, from, to)
		}
	}
}

// runWorker runs seeds in one process. It returns the seed to continue with: the one after the last, or after
// the one that has crashed the process.
func (b *simBatch) runWorker(ctx context.Context, from, to uint64) (next uint64) {
	self, _ := os.Executable()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, b.flags.workerArgs(from, to)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.abort(err)
		return to + 1
	}
	var hung atomic.Bool
	alarm := time.AfterFunc(b.flags.limit, func() { hung.Store(true); cancel() })
	seed, done := from, false
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, simLineMax)
	for lines.Scan() {
		var line simLine
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			continue
		}
		if line.Result != nil {
			b.add(line.Result)
			done = true
			continue
		}
		alarm.Reset(b.flags.limit)
		seed, done = line.Begin, false
	}
	alarm.Stop()
	err = cmd.Wait()
	switch {
	case done && seed == to:
		return to + 1
	case hung.Load() && cmd.ProcessState.UserTime() < b.flags.limit/4 && b.mayRetry(seed):
		return seed // the machine was overloaded: run the seed again
	case hung.Load():
		b.addCrash(seed, "hang", fmt.Sprintf("no end after %v of real time", b.flags.limit))
	case ctx.Err() != nil: // the batch ends
		return to + 1
	case exitStatus(err) == ExitUsage:
		b.abort(errors.New(strings.TrimSpace(stderr.String())))
		return to + 1
	default:
		b.addCrash(seed, "process", fmt.Sprintf("%v\n%s", err, head(stderr.String(), 60)))
	}
	return seed + 1
}

func exitStatus(err error) Exit {
	var e *exec.ExitError
	if errors.As(err, &e) {
		return Exit(e.ExitCode())
	}
	return ExitOK
}

// workerArgs returns the arguments of a worker process.
func (f *simFlags) workerArgs(from, to uint64) []string {
	args := []string{"sim", "--worker", "--seeds", fmt.Sprintf("%d..%d", from, to)}
	if f.replicas > 0 {
		args = append(args, "--replicas", strconv.Itoa(f.replicas))
	}
	if f.shuffle {
		args = append(args, "--shuffle")
	}
	if f.steps > 0 {
		args = append(args, "--steps", strconv.Itoa(f.steps))
	}
	if f.faults != "" {
		args = append(args, "--faults", f.faults)
	}
	return args
}

func (b *simBatch) add(r *sim.Result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total.add(r)
	if r.Failure != nil {
		b.progress.end()
		b.flags.report(b.out, r)
		if b.flags.untilFailure {
			b.cancel()
		}
	}
	b.progress.show(b.total.String())
}

// mayRetry reports whether a seed may run again, which is allowed once.
func (b *simBatch) mayRetry(seed uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	was := b.retried[seed]
	b.retried[seed] = true
	return !was
}

// addCrash adds the failure of a seed that has crashed its process or did not end.
func (b *simBatch) addCrash(seed uint64, check, detail string) {
	b.add(&sim.Result{Seed: seed, Plan: "?", Failure: &sim.Failure{Check: check, Detail: detail}})
}

func (b *simBatch) abort(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.broken = errors.Join(b.broken, err)
}

// head returns the first lines of a text.
func head(text string, lines int) string {
	all := strings.Split(text, "\n")
	return strings.Join(all[:min(lines, len(all))], "\n")
}

// progressLine is a terminal line that is overwritten on each update.
type progressLine struct {
	out  io.Writer
	last time.Time
	open bool
}

func newProgressLine(out io.Writer) *progressLine {
	if !isTerminal(out) { // In a file or a log, all updates would stand in one line.
		out = io.Discard
	}
	return &progressLine{out: out}
}

// show replaces the line, at most once a second.
func (p *progressLine) show(text string) {
	if time.Since(p.last) < time.Second {
		return
	}
	p.last, p.open = time.Now(), true
	fmt.Fprintf(p.out, "\r%s", text)
}

// end ends the line. The next show starts a new one.
func (p *progressLine) end() {
	if p.open {
		fmt.Fprintln(p.out)
	}
	p.open = false
}
