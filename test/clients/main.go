//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// runner runs the scenario with one client at a time.
type runner struct {
	dir         string // for data and logs
	temporary   bool   // dir is removed at the end
	cache       string // see cacheDir
	galgo       string // the program
	authority   *authority
	iggy, kafka table
	iggy012     table   // the further steps of the clients of protocol 0.12
	failures    []error // printed last, so that the tail of a truncated log has them
}

func main() {
	clients := flag.String("clients", "", "only clients whose names begin like this: python,java-0.8; or all-kafka, or all-iggy; a minus leaves some out: all-iggy,-rust")
	transports := flag.String("transports", "tcp,tls,ws,wss,quic,http,sasl,sasl-tls", "only these transports")
	sizes := flag.String("nodes", "1,3", "on how many nodes")
	keep := flag.String("keep", "", "directory for data and logs, which stay there")
	programs := flag.String("programs", "", "instead of clients, run these scenarios with Apache Kafka's programs: all, or some like streams,connect")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *programs != "" {
		err = runPrograms(ctx, list(*programs), *keep)
	} else {
		err = run(ctx, list(*clients), list(*transports), list(*sizes), *keep)
	}
	stop()
	if err != nil {
		say("clients: %v", err)
		os.Exit(1)
	}
}

// list splits the comma-separated value of a flag. The result has at least one element.
func list(text string) []string {
	return strings.Split(strings.ToLower(strings.ReplaceAll(text, " ", "")), ",")
}

// say reports progress on standard error. Only the table goes to standard output.
func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func run(ctx context.Context, clients, transports, sizes []string, keep string) error {
	chosen, err := plan(clients, transports, sizes)
	if err != nil {
		return err
	}
	r, err := newRunner(ctx, keep)
	if err != nil {
		return err
	}
	defer r.close()
	defer func() { fmt.Printf("%s\n%s\n%s", &r.iggy, &r.iggy012, &r.kafka) }() // prints partial results if the run is interrupted
	for _, c := range chosen {
		say("%s: installing", c.name())
		if err := c.install(ctx, r.cache); err != nil {
			say("%v", err)
			r.tableOf(c).remark(c.name(), "not installed", remark{text: firstLine(err)})
			if clients[0] != "" { // only a run of all clients may skip one
				r.failures = append(r.failures, fmt.Errorf("%s is not installed: %s", c.name(), firstLine(err)))
			}
			continue
		}
		for _, transport := range strings.Fields(c.transports) {
			for _, size := range c.sizes {
				if err := r.play(ctx, c, transport, size); err != nil {
					return err
				}
			}
		}
	}
	if len(r.failures) > 0 {
		return fmt.Errorf("these runs failed; select one with -clients, -transports and -nodes to repeat it, and add -keep to keep its logs:\n%w", errors.Join(r.failures...))
	}
	return nil
}

// plan returns the clients that the flags select, each with the transports and cluster sizes to test.
func plan(clients, transports, sizes []string) ([]*published, error) {
	chosen, err := choose(clients, transports)
	if err != nil {
		return nil, err
	}
	for _, text := range sizes {
		size, err := strconv.Atoi(text)
		if err != nil {
			return nil, fmt.Errorf("-nodes: %w", err)
		}
		for _, c := range chosen {
			c.sizes = append(c.sizes, size)
		}
	}
	return chosen, nil
}

func (r *runner) tableOf(c *published) *table {
	if c.kafka != "" {
		return &r.kafka
	}
	return &r.iggy
}

// cacheDir is where clients are installed. They stay there for the next run.
func cacheDir() (string, error) {
	if dir := os.Getenv("GALGO_CLIENTS_CACHE"); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "galgo-clients"), err
}

// newRunner returns a runner that works in the directory keep, or in a temporary one if that is empty.
func newRunner(ctx context.Context, keep string) (r *runner, err error) {
	r = &runner{dir: keep, temporary: keep == "", iggy: table{steps: scenario}, iggy012: table{steps: scenario012}, kafka: table{steps: kafkaScenario}}
	if r.cache, err = cacheDir(); err != nil {
		return nil, err
	}
	if r.temporary {
		if r.dir, err = os.MkdirTemp("", "galgo-clients-"); err != nil {
			return nil, err
		}
	}
	if err := r.prepare(ctx); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *runner) close() {
	if r.temporary {
		os.RemoveAll(r.dir)
	}
}

// emptyDir makes the directory of one cluster, without what an earlier run has kept there.
func (r *runner) emptyDir(name string) (string, error) {
	dir := filepath.Join(r.dir, name)
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	return dir, os.MkdirAll(dir, 0o755)
}

// prepare makes the directory, the certificates and galgo.
func (r *runner) prepare(ctx context.Context) (err error) {
	if r.dir, err = filepath.Abs(r.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return err
	}
	if r.authority, err = newAuthority(r.dir); err != nil {
		return err
	}
	r.galgo = filepath.Join(r.dir, "galgo")
	build := exec.CommandContext(ctx, "go", "build", "-o", r.galgo, "./cmd/galgo")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build galgo: %w\n%s", err, out)
	}
	return nil
}

// play runs the scenario with one client, and adds a row to its tables.
func (r *runner) play(ctx context.Context, c *published, transport string, size int) error {
	dir, err := r.emptyDir(fmt.Sprintf("%s-%s-%d", c.folder(), transport, size))
	if err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cluster, err := startCluster(starting, r.galgo, dir, size, transport, r.authority)
	if err != nil {
		return err
	}
	defer cluster.end()
	s := &scene{client: c, transport: transport, cluster: cluster, first: cluster.nodes[0], authority: r.authority, dir: dir}
	signedIn, err := r.addRow(ctx, r.tableOf(c), s)
	if err == nil && signedIn && c.speaks012() {
		_, err = r.addRow(ctx, &r.iggy012, s)
	}
	return err
}

// addRow runs the steps of a table. If the client cannot sign in, it skips the others.
func (r *runner) addRow(ctx context.Context, t *table, s *scene) (signedIn bool, err error) {
	c, size := s.client, len(s.cluster.nodes)
	setup := fmt.Sprintf("%s, %d nodes", s.transport, size)
	if size == 1 {
		setup = s.transport + ", one node"
	}
	signedIn = true
	cells := make([]string, len(t.steps))
	for i, step := range t.steps {
		began := time.Now()
		limited, cancel := context.WithTimeout(ctx, step.max)
		remarks, err := s.play(limited, step)
		cancel()
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
		what := fmt.Sprintf("%s, %s, %s", c.name(), setup, step.title)
		cells[i] = r.cell(what, err)
		if err != nil {
			remarks = append(remarks, remark{text: firstLine(err)})
		}
		say("%s: %s, %.1fs", what, cells[i], time.Since(began).Seconds())
		for _, k := range remarks {
			say("\t%s", k)
			t.remark(c.name()+", "+step.title, setup, k)
		}
		if step.title == signIn && err != nil {
			signedIn = false
			break
		}
	}
	t.rows = append(t.rows, row{c.name(), []string{s.transport}, []string{strconv.Itoa(size)}, cells})
	return signedIn, nil
}

// cell returns the table entry for a step that ended with err, and records a failure.
func (r *runner) cell(what string, err error) string {
	switch {
	case err == nil:
		return "yes"
	case errors.Is(err, errImpossible):
		return "–"
	}
	r.failures = append(r.failures, fmt.Errorf("%s: %w", what, err))
	return failed
}

// firstLine returns the text of an error without the program output that follows it.
func firstLine(err error) string {
	first, _, _ := strings.Cut(err.Error(), "\n")
	return first
}
