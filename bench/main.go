// Command bench compares galgo with Apache Kafka, Apache Iggy, NATS, a bare server or another build of galgo on one machine.
// The contenders take turns under the same load, and the result is a Markdown table. bench/README.md has the method.
//
// Start with rows.go, which lists the loads, and measure.go, which runs them. count.go counts instructions instead.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"galgo/bench/bare"
)

// options are the command line.
type options struct {
	galgo, before, kafka, iggy string
	nats, mirrorMaker          string
	bare, kafkaSyncs           bool
	kafkaCompresses            bool
	dir, rows, nodes           string
	pairs, partitions          int
	duration, warm             time.Duration
	limitDisk                  bool
	cgroup, perf               string
	supply, list               bool
	count                      bool
	functions                  int
	checkFile, recordFile      string
}

func (o *options) register(fs *flag.FlagSet) {
	fs.StringVar(&o.galgo, "galgo", "", "the galgo binary to measure")
	fs.StringVar(&o.before, "before", "", "compare with this other galgo binary")
	fs.StringVar(&o.kafka, "kafka", "", "compare with Apache Kafka, at its defaults, whose jars are in this directory")
	fs.BoolVar(&o.kafkaSyncs, "kafka-syncs", true, "with -kafka, also compare with a Kafka that syncs each append")
	fs.BoolVar(&o.kafkaCompresses, "kafka-compresses", false, "with -kafka, also compare with a Kafka whose topics compress with snappy")
	fs.StringVar(&o.iggy, "iggy", "", "compare with Apache Iggy, whose iggy-server and iggy-bench are in this directory")
	fs.StringVar(&o.nats, "nats", "", "compare queues with NATS JetStream, whose nats-server is this binary")
	fs.StringVar(&o.mirrorMaker, "mirrormaker", "", "compare mirrors with MirrorMaker 2, whose jars are in this directory")
	fs.IntVar(&o.partitions, "mirror-partitions", 10_000, "partitions of the row mirror-wide, a multiple of 100")
	fs.BoolVar(&o.bare, "bare", false, "compare with a bare server, which only receives, checks, replicates and syncs")
	fs.StringVar(&o.dir, "dir", "", "directory for the data, on the disk to measure")
	fs.StringVar(&o.rows, "rows", "", "rows to run, separated by commas (default: all); fleet stands for all that begin with fleet-")
	fs.StringVar(&o.nodes, "nodes", "1,3", "sizes of the clusters: 1, 3 or 1,3")
	fs.IntVar(&o.pairs, "pairs", 5, "measured turns of each contender in a row")
	fs.DurationVar(&o.duration, "duration", usualTurn, "length of a turn")
	fs.DurationVar(&o.warm, "warm", 90*time.Second, "time after which the warm-up of a contender for a row ends, even if its CPU time is not level")
	fs.BoolVar(&o.limitDisk, "limit-disk", false, "limit each node to "+diskLimitText)
	fs.StringVar(&o.cgroup, "cgroup", "", "directory of the control group in which -limit-disk makes its own (default: that of this program)")
	fs.StringVar(&o.perf, "perf", "", "directory for a profile of the whole machine during galgo's last turn of each row, made with perf record")
	fs.BoolVar(&o.supply, "supply", true, "give each turn memory that was in use a moment ago, which a host has not taken back; turn it off under a limit on memory")
	fs.BoolVar(&o.count, "count", false, "count galgo's instructions with valgrind, instead of measuring time")
	fs.IntVar(&o.functions, "functions", 0, "with -count, also list the sums by package and so many of the dearest functions")
	fs.StringVar(&o.checkFile, "check", "", "with -count, fail if a count of one node is a tenth or more above that in this file")
	fs.StringVar(&o.recordFile, "record", "", "with -count, write the counts of one node into this file")
	fs.BoolVar(&o.list, "list", false, "list the rows and end")
}

func (o *options) check() error {
	switch {
	case o.galgo == "" || o.dir == "":
		return errors.New("-galgo and -dir must be given; see bench/README.md")
	case !o.count && (o.functions != 0 || o.checkFile != "" || o.recordFile != ""):
		return errors.New("-functions, -check and -record need -count")
	case o.count && (o.before+o.kafka+o.iggy+o.nats+o.mirrorMaker+o.perf != "" || o.bare || o.limitDisk):
		return errors.New("-count runs -galgo alone; leave out the other contenders, -perf and -limit-disk")
	case o.functions < 0:
		return fmt.Errorf("-functions %d: want 0 or more", o.functions)
	case o.checkFile != "" && o.recordFile != "":
		return errors.New("give either -check or -record")
	case o.checkFile+o.recordFile != "" && o.nodes == "3":
		return errors.New("-check and -record take the counts of one node; give -nodes 1")
	case o.pairs < 1 || o.duration < 10*time.Millisecond:
		return fmt.Errorf("-pairs %d and -duration %v: want at least 1 and 10ms", o.pairs, o.duration)
	case o.partitions <= 0 || o.partitions%100 != 0:
		return fmt.Errorf("-mirror-partitions %d: want a multiple of 100", o.partitions)
	case !slices.Contains([]string{"1", "3", "1,3"}, o.nodes):
		return fmt.Errorf("-nodes %s: want 1, 3 or 1,3", o.nodes)
	}
	return nil
}

// sizes returns the numbers of nodes.
func (o *options) sizes() (all []int) {
	for size := range strings.SplitSeq(o.nodes, ",") {
		nodes, _ := strconv.Atoi(size) // check has accepted it
		all = append(all, nodes)
	}
	return all
}

func main() {
	serveIfBare()
	var o options
	o.register(flag.CommandLine)
	flag.Parse()
	if flag.NArg() > 0 {
		exit(fmt.Errorf("unexpected argument %q; -help lists the flags", flag.Arg(0)))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	exit(run(ctx, o, os.Stdout, os.Stderr))
}

// serveIfBare does not return in a process that startBare has started.
func serveIfBare() {
	if len(os.Args) > 1 && os.Args[1] == bareCommand {
		exit(bare.Run(os.Args[2:]))
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(ctx context.Context, o options, out, talk io.Writer) error {
	chosen, err := choose(o.rows)
	if err == nil && o.count {
		chosen, err = countable(chosen, o.rows)
	}
	if err != nil {
		return err
	}
	if o.list {
		for _, r := range chosen {
			fmt.Fprintf(out, "%-16s %s\n", r.name, r.what)
		}
		return nil
	}
	if err := o.check(); err != nil {
		return err
	}
	if err := os.MkdirAll(o.dir, 0o700); err != nil {
		return err
	}
	ctx, stop := whileDiskHasRoom(ctx, o.dir)
	defer stop()
	b := &bench{options: o, talk: talk}
	if o.count {
		return b.countRows(ctx, chosen, out)
	}
	for _, nodes := range o.sizes() {
		for _, p := range []protocol{kafkaProtocol, queueProtocol, iggyProtocol, ownProtocol} {
			err = errors.Join(err, b.runRows(ctx, b.runnable(chosen, p, nodes), b.contenders(p, nodes)))
		}
		err = errors.Join(err, b.runMirrorRows(ctx, b.runnable(chosen, mirrorProtocol, nodes)))
	}
	report(out, b.results) // The rows without an error are valid.
	return errors.Join(err, context.Cause(ctx))
}
