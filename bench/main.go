// Command bench compares galgo with NATS JetStream, etcd, Apache Iggy, Apache Kafka and the bare disk on one machine.
// It runs the systems in turns, each time on fresh directories, and prints ratios. docs/benchmarks.md
// says what is measured and how the other systems are installed.
//
// In this program a peer is a system that galgo is compared with. Start with rows.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options are the command line.
type options struct {
	bin, galgo, dir string
	rows, chart     string
	perf            string
	pairs           int
	scale           float64
	foreign         float64
	quiet           time.Duration
	markdown, list  bool
	bare, supply    bool
	alone           bool
}

func (o *options) register(fs *flag.FlagSet) {
	fs.StringVar(&o.bin, "bin", "", "directory of nats-server, nats, etcd, etcd-benchmark and, for the R rows, iggy-server and iggy-bench; for K3 to K7 and the E, L and T rows, kafka/*.jar")
	fs.StringVar(&o.galgo, "galgo", "", "the galgo binary (default: galgo in -bin)")
	fs.StringVar(&o.dir, "dir", "", "directory for the data, emptied in the end; where it lies is the disk that is measured")
	fs.StringVar(&o.rows, "rows", "", "rows to run, separated by commas (default: all); a prefix stands for all that begin with it")
	fs.IntVar(&o.pairs, "pairs", 5, "pairs of runs")
	fs.Float64Var(&o.scale, "scale", 1, "multiple of the usual number of messages and operations")
	fs.Float64Var(&o.foreign, "foreign", 0.10, "share of the machine that others may use during a run before its pair is dropped")
	fs.DurationVar(&o.quiet, "quiet", 10*time.Second, "how long to wait before a run until others use less than 12 % of the machine")
	fs.BoolVar(&o.markdown, "markdown", false, "print the results as a Markdown table")
	fs.StringVar(&o.chart, "chart", "", "file for an SVG chart of latency against load, from the L rows")
	fs.BoolVar(&o.bare, "bare", false, "run the bare program in each pair, too, and say how much of what it reaches galgo does")
	fs.BoolVar(&o.supply, "supply", true, "give each job memory that was in use a moment ago, which a host has not taken back; turn it off under a limit on memory")
	fs.BoolVar(&o.alone, "alone", false, "run only galgo, for example to profile it")
	fs.StringVar(&o.perf, "perf", "", "with -alone: directory for a profile of the whole machine during each row, made with perf record")
	fs.BoolVar(&o.list, "list", false, "list the rows and end")
}

func (o *options) check() error {
	if o.bin == "" || o.dir == "" {
		return errors.New("-bin and -dir must be given; docs/benchmarks.md says how to install the compared systems in -bin")
	}
	if o.pairs < 1 || o.scale <= 0 {
		return fmt.Errorf("-pairs %d and -scale %v: want at least 1 pair and a scale above 0", o.pairs, o.scale)
	}
	if o.perf != "" && !o.alone {
		return errors.New("-perf needs -alone, because a profile slows the system down")
	}
	return nil
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == bareCommand {
		exit(runBare(os.Args[2:]))
	}
	var o options
	o.register(flag.CommandLine)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	exit(run(ctx, o, os.Stdout, os.Stderr))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(ctx context.Context, o options, out, talk io.Writer) error {
	chosen, err := choose(stages(), o.rows)
	if err != nil {
		return err
	}
	if o.list {
		for _, s := range chosen {
			for _, r := range s.rows {
				fmt.Fprintf(out, "%-9s %s, beside %s\n", r.id, r.what, r.beside)
			}
		}
		return nil
	}
	if err := o.check(); err != nil {
		return err
	}
	b := &bench{options: o, talk: talk, results: map[string]*result{}}
	if o.alone {
		return b.withoutPeers(ctx, chosen, out)
	}
	chosen = runnable(chosen, o.bin, talk)
	err = b.all(ctx, chosen)
	// Results from before an error are valid, so they are printed.
	b.report(out, chosen)
	if o.chart == "" {
		return err
	}
	curves := b.curves(chosen)
	if len(curves) == 0 {
		return errors.Join(err, errors.New("-chart: no L row was measured; add L to -rows"))
	}
	return errors.Join(err, os.WriteFile(o.chart, []byte(chart(curves)), 0o644))
}

// runnable keeps the stages whose optional programs are in bin, and says which rows it leaves out.
func runnable(all []stage, bin string, talk io.Writer) (kept []stage) {
	var skipped, missing []string
	for _, s := range all {
		absent := slices.DeleteFunc(slices.Clone(s.needs), func(name string) bool {
			_, err := os.Stat(filepath.Join(bin, name))
			return !errors.Is(err, os.ErrNotExist)
		})
		if len(absent) == 0 {
			kept = append(kept, s)
			continue
		}
		missing = append(missing, absent...)
		for _, r := range s.rows {
			skipped = append(skipped, r.id)
		}
	}
	if len(skipped) > 0 {
		slices.Sort(skipped)
		slices.Sort(missing)
		fmt.Fprintf(talk, "skipping %s: no %s in %s\n", strings.Join(skipped, ", "), strings.Join(slices.Compact(missing), " and no "), bin)
	}
	return kept
}

// choose keeps the named rows, and the stages that have any of them.
func choose(all []stage, names string) ([]stage, error) {
	if names == "" {
		return all, nil
	}
	wanted := strings.Split(names, ",")
	found := map[string]bool{}
	var kept []stage
	for _, s := range all {
		var rows []row
		for _, r := range s.rows {
			if name, ok := named(r.id, wanted); ok {
				found[name] = true
				rows = append(rows, r)
			}
		}
		if len(rows) > 0 {
			s.rows = rows
			kept = append(kept, s)
		}
	}
	for _, name := range wanted {
		if !found[name] {
			return nil, fmt.Errorf("-rows %s: no row has this prefix; -list shows all rows", name)
		}
	}
	return kept, nil
}

func named(id string, wanted []string) (string, bool) {
	for _, name := range wanted {
		if strings.HasPrefix(id, name) {
			return name, true
		}
	}
	return "", false
}
