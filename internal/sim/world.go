package sim

import (
	"fmt"
	"runtime/debug"
	"strings"
)

// Durations in µs of virtual time.
const (
	microsecond = int64(1)
	millisecond = 1000 * microsecond
	second      = 1000 * millisecond
)

// epoch is the wall-clock time at which a run begins, in µs since the Unix epoch.
const epoch = 1_750_000_000 * second

// event is a function that runs at a time. Events of the same time run in the order in which they
// were scheduled.
type event struct {
	at  int64
	seq uint64
	run func()
	// An event of a node is dropped if its process has ended, and waits while the node is paused.
	node    *node
	process int
}

// world is the state of one run.
type world struct {
	// within is set if the current event runs in the process of one node, and so wakes no task of another.
	within *node

	seed  uint64
	plan  plan
	now   int64 // µs since the beginning
	queue events
	seq   uint64
	steps int

	latestWall uint64 // the highest time that node.clocks has returned

	nodes        []*node
	net          *network
	nemesis      *nemesis
	atlas        *segmentAtlas
	echoes       *echoes
	memoryFaults *memoryFaults
	clientSet    *clientSet
	model        *model
	checks       *checks
	transfers    *transferCheck
	reshards     reshards
	fullDisks    fullDisks
	backups      *backups // nil unless the run makes backups
	rebalances   *rebalances
	schemas      *schemaCheck
	queues       *queueCheck  // nil unless the run has queues
	mirrors      *mirrorCheck // nil unless the run has a mirror
	tier         *coldTier    // nil unless the run has one
	growth       *growth
	upgrader     *upgrader
	history      history

	cover       Coverage
	trace       trace
	failure     *Failure
	faultsEnded bool // all faults have ended
	loadEnded   bool // clients start no more requests
	over        bool // the run has ended early without a failure; see node.refused
}

// after schedules f to run after a delay.
func (w *world) after(delay int64, f func()) { w.schedule(delay, event{run: f}) }

func (w *world) schedule(delay int64, e event) {
	w.seq++
	e.at, e.seq = w.now+max(0, delay), w.seq
	w.queue.push(e)
}

// step runs the next event; false if there is none, or the run has failed.
func (w *world) step() bool {
	if w.failure != nil || w.over || len(w.queue) == 0 {
		return false
	}
	e := w.queue.pop()
	w.now = e.at
	w.steps++
	w.within = nil
	switch n := e.node; {
	case n != nil && n.process != e.process:
	case n != nil && n.paused:
		n.held = append(n.held, e)
	default:
		w.within = n
		w.guard(e.run)
	}
	for _, n := range w.nodes {
		if n.tasks != nil && (w.within == nil || w.within == n) {
			n.tasks.poll()
		}
	}
	return w.failure == nil
}

// guard runs f, and turns a panic into a failure of the run.
func (w *world) guard(f func()) {
	defer func() {
		if r := recover(); r != nil {
			w.fail("panic", "%v\n%s", r, stack())
		}
	}()
	f()
}

// stack returns the stack of the goroutine from the panic on.
func stack() string {
	lines := strings.Split(string(debug.Stack()), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "panic(") {
			lines = lines[i+2:]
			break
		}
	}
	return strings.Join(lines[:min(len(lines), 24)], "\n")
}

// Failure describes a failed check.
type Failure struct {
	Check  string `json:"check"`
	Detail string `json:"detail"`
	Step   int    `json:"step"`
	Time   int64  `json:"time"` // µs
}

func (f *Failure) Error() string {
	return fmt.Sprintf("step %d at %s: %s: %s", f.Step, seconds(f.Time), f.Check, f.Detail)
}

// fail records a failed check. Only the first failure of a run is kept.
func (w *world) fail(check, format string, args ...any) {
	if w.failure != nil {
		return
	}
	w.failure = &Failure{Check: check, Detail: fmt.Sprintf(format, args...), Step: w.steps, Time: w.now}
	w.logf("FAILED %s: %s", check, w.failure.Detail)
}

// seconds formats a time in seconds.
func seconds(µs int64) string { return fmt.Sprintf("%d.%06d", µs/second, µs%second) }
