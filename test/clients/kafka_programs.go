//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"galgo/internal/sys/freeport"
)

// programScenario runs programs of Apache Kafka against a new cluster.
type programScenario struct {
	name      string
	nodes     int  // 0 if play starts the cluster
	anonymous bool // the programs do not sign in
	play      func(*programRun)
}

var programScenarios = []programScenario{
	{"tester", 3, true, runCompactionTester},
	{"streams", 3, true, runStreams},
	{"connect", 3, true, runConnect},
	{"rights", 1, false, runConnectWithFewRights},
	{"moving", 1, false, runMovingPage},
	{"copier-1", 1, true, runCopier},
	{"copier", 3, true, runCopier},
	{"count", 3, true, runCount},
	{"source", 3, true, runExactSource},
	{"flink", 3, true, runFlink},
	{"registry-1", 0, true, func(p *programRun) { runRegistry(p, 1) }},
	{"registry", 0, true, func(p *programRun) { runRegistry(p, 3) }},
	{"sign-in", 0, false, runSignIn},
	{"roles", 0, false, runRoles},
	{"mirror-kafka", 0, true, runMirrorOfKafka},
	{"mirror-galgo", 0, true, runMirrorOfGalgo},
	{"mirror-lost-idle", 0, true, runMirrorOfIdleLoss},
	{"mirror-lost-busy", 0, true, runMirrorOfBusyLoss},
	{"mirror-stops", 0, true, runMirrorStops},
	{"mirror-queues", 0, true, runMirrorOfShareGroup},
	{"mirror-rights", 0, true, runMirrorWithFewRights},
	{"ordered-1", 0, true, func(p *programRun) { runOrderedQueue(p, 1) }},
	{"ordered", 0, true, func(p *programRun) { runOrderedQueue(p, 3) }},
	{"compare", 0, true, runComparison},
	{"start", 0, true, runStartBenchmark},
}

var (
	kafkaPrograms = &published{language: "kafka-programs", version: "4.1.1", kafka: "programs", build: mavenBuild}
	kafkaBroker   = &published{language: "kafka-broker", version: "4.4.0", kafka: "broker", build: mavenBuild}
	// Connect 4.1 waits a minute for a leader that was killed, with any broker (KAFKA-20673).
	kafkaConnect = &published{language: "kafka-connect", version: "4.3.2", kafka: "connect", build: mavenBuild}
	// otherPrograms has the scenarios that need another version of Kafka.
	otherPrograms = map[string]*published{
		"flink":   {language: "flink", version: "2.2.0", kafka: "flink", build: mavenBuild},
		"compare": kafkaBroker,
		"start":   kafkaBroker,
		"roles":   rolePrograms,

		"mirror-stops":  kafkaBroker,
		"mirror-rights": kafkaBroker,

		"ordered":   orderedSenders,
		"ordered-1": orderedSenders,

		"registry":   kafkaConnect,
		"registry-1": kafkaConnect,
	}
)

// choosePrograms returns the scenarios with these names.
func choosePrograms(names []string) (chosen []programScenario, err error) {
	if slices.Equal(names, []string{"all"}) {
		return programScenarios, nil
	}
	var known []string
	for _, s := range programScenarios {
		known = append(known, s.name)
	}
	for _, name := range names {
		at := slices.Index(known, name)
		if at < 0 {
			return nil, fmt.Errorf("there is no scenario %q; give all, or some of %s", name, strings.Join(known, ","))
		}
		chosen = append(chosen, programScenarios[at])
	}
	return chosen, nil
}

// runPrograms installs Kafka's programs, and runs the scenarios one after the other.
func runPrograms(ctx context.Context, names []string, keep string) error {
	chosen, err := choosePrograms(names)
	if err != nil {
		return err
	}
	r, err := newRunner(ctx, keep)
	if err != nil {
		return err
	}
	defer r.close()
	for _, s := range chosen {
		kafka := cmp.Or(otherPrograms[s.name], kafkaPrograms)
		if err := kafka.installOnce(ctx, r.cache); err != nil {
			return err
		}
		began, result := time.Now(), "passed"
		if err := r.playPrograms(ctx, s, kafka); err != nil {
			result, r.failures = "FAILED: "+firstLine(err), append(r.failures, fmt.Errorf("%s: %w", s.name, err))
		}
		fmt.Printf("%s: %s, %.0f s\n", s.name, result, time.Since(began).Seconds())
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	if len(r.failures) > 0 {
		return fmt.Errorf("these scenarios failed; select one with -programs to repeat it, and add -keep to keep its logs:\n%w", errors.Join(r.failures...))
	}
	return nil
}

func (p *published) installOnce(ctx context.Context, cache string) error {
	if p.dir != "" {
		return nil
	}
	say("%s: installing", p.name())
	return p.install(ctx, cache)
}

func (p *published) classpath() string {
	return p.dir + "/target/classes:" + p.dir + "/target/dependency/*"
}

// programRun is the state of one scenario. Like those of testing.T, its methods end the scenario when they fail, so only
// the scenario's goroutine may call them.
type programRun struct {
	name      string
	runner    *runner
	ctx       context.Context
	cancel    context.CancelCauseFunc
	dir       string // for data and logs
	classpath string
	cluster   *cluster
	galgo     *kafkaClient
	cleanups  []func()
}

const programScenarioMax = 20 * time.Minute

func (r *runner) playPrograms(ctx context.Context, s programScenario, kafka *published) error {
	ctx, stop := context.WithTimeout(ctx, programScenarioMax+*faultsFor)
	defer stop()
	p := &programRun{name: s.name, runner: r, classpath: kafka.classpath()}
	p.ctx, p.cancel = context.WithCancelCause(ctx)
	defer p.cancel(nil)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var err error
		p.dir, err = r.emptyDir(s.name)
		p.check(err)
		settings := []string{"GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=100ms"}
		if s.anonymous {
			settings = append(settings, "GALGO_KAFKA_ANONYMOUS_USER=iggy")
		}
		if s.nodes > 0 {
			p.startCluster(s.nodes, "sasl", settings...)
			p.galgo = p.dialGalgo()
		}
		s.play(p)
	}()
	<-ended
	defer p.end()
	return context.Cause(p.ctx)
}

func (p *programRun) end() {
	for _, f := range slices.Backward(p.cleanups) {
		f()
	}
}

func (p *programRun) startCluster(nodes int, transport string, settings ...string) {
	var err error
	p.cluster, err = startCluster(p.ctx, p.runner.galgo, p.dir, nodes, transport, p.runner.authority, settings...)
	p.check(err)
	p.cleanup(p.cluster.end)
}

func (p *programRun) cleanup(f func()) { p.cleanups = append(p.cleanups, f) }

// check ends the scenario if there is an error.
func (p *programRun) check(err error) {
	if err != nil {
		p.cancel(err)
		runtime.Goexit()
	}
}

func (p *programRun) failf(format string, args ...any) { p.check(fmt.Errorf(format, args...)) }

// report prints a result.
func (p *programRun) report(format string, args ...any) {
	fmt.Printf("%s: %s\n", p.name, fmt.Sprintf(format, args...))
}

// conditionMax leaves time for a JVM to start on a busy machine.
const conditionMax = 90 * time.Second

// eventually waits until a condition returns no error. It asks less often than until, because a condition may read whole topics.
func (p *programRun) eventually(what string, condition func() error) {
	for deadline := time.Now().Add(conditionMax); ; time.Sleep(100 * time.Millisecond) {
		err := condition()
		if err == nil {
			return
		}
		if p.check(p.ctx.Err()); time.Now().After(deadline) {
			p.failf("timed out waiting until %s: %w", what, err)
		}
	}
}

// write creates a file in the scenario's directory, and returns its path.
func (p *programRun) write(name string, lines ...string) string {
	path := filepath.Join(p.dir, name)
	p.check(os.MkdirAll(filepath.Dir(path), 0o755))
	p.check(os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return path
}

func (p *programRun) freePort() int {
	ports, err := freeport.Take(1)
	p.check(err)
	return ports[0]
}

// killCoordinator kills the node that coordinates the groups, and returns it.
func (p *programRun) killCoordinator() *node {
	n, err := p.cluster.primary(p.ctx, metadata)
	p.check(err)
	n.kill()
	return n
}

// startNodes starts nodes that were killed.
func (p *programRun) startNodes(nodes ...*node) {
	for _, n := range nodes {
		p.check(p.cluster.start(n))
	}
	for _, n := range nodes {
		p.check(n.serves(p.ctx))
	}
}

// sameLines returns an error that names the first difference.
func sameLines(got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("got %d entries, want %d; entry %d is %q, want %q", len(got), len(want), i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d entries, want %d", len(got), len(want))
	}
	return nil
}

func sorted(lines []string) []string { return slices.Sorted(slices.Values(lines)) }
