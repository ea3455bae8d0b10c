package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A count is the instructions that all nodes have executed for the requests of a row.
type count struct {
	functions costs
	units     int64 // batches or commits
	resent    int64 // requests
}

func (n count) each() int64 { return n.functions.instructions() / n.units }

// countable narrows the chosen rows to those that can be counted. Each name of -rows must keep one.
func countable(chosen []row, names string) ([]row, error) {
	kept := slices.DeleteFunc(slices.Clone(chosen), func(r row) bool { return r.counted == 0 })
	for name := range strings.SplitSeq(names, ",") {
		if name != "" && !slices.ContainsFunc(kept, func(r row) bool { return r.matches(name) }) {
			return nil, fmt.Errorf("-rows: %s cannot be counted; -count -list shows the rows that can", name)
		}
	}
	return kept, nil
}

// countRows prints the count of each row, and then checks or records those of one node.
func (b *bench) countRows(ctx context.Context, chosen []row, out io.Writer) error {
	_, err := exec.LookPath(b.galgo)
	if err != nil {
		return fmt.Errorf("-galgo: %w; make count builds a binary and counts it", err)
	}
	platform, err := valgrindPlatform(ctx)
	if err != nil {
		return err
	}
	recorded, err := b.openRecord(platform, chosen) // before the counting, which takes minutes
	if err != nil {
		return err
	}
	counted := record{}
	for _, nodes := range b.sizes() {
		for _, r := range slices.Concat(b.runnable(chosen, kafkaProtocol, nodes), b.runnable(chosen, iggyProtocol, nodes)) {
			n, err := b.countRow(ctx, r, nodes)
			if err != nil {
				return fmt.Errorf("%s/%d: %w", r.name, nodes, err)
			}
			n.print(out, r, nodes, b.functions)
			if nodes == 1 {
				counted[recordKey{platform, r.name}] = n.each()
			}
		}
	}
	switch {
	case b.recordFile != "":
		maps.Copy(recorded, counted)
		return recorded.write(b.recordFile)
	case b.checkFile != "":
		return recorded.check(counted, b.checkFile, out)
	}
	return nil
}

// countRow has a cluster of its own, so that a count does not depend on the rows before it.
func (b *bench) countRow(ctx context.Context, r row, nodes int) (count, error) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	c, err := startCluster(ctx, &b.options, nodes, galgoStarterWith(launchInCallgrind, b.galgo, r.protocol))
	if err != nil {
		return count{}, err
	}
	running, stop := c.whileNodesRun(ctx)
	defer stop()
	n, err := c.countLoad(running, r)
	if err != nil {
		// A client sees the end of a node before this program does.
		err = cmp.Or(pause(running, time.Second), err)
	}
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w%s", err, c.logs())
	}
	return n, errors.Join(err, c.stop())
}

func (c *cluster) countLoad(ctx context.Context, r row) (n count, _ error) {
	l, err := r.open(ctx, c)
	if err != nil {
		return n, err
	}
	err = c.tellCallgrind(ctx, "instrumentation on")
	if err != nil {
		return n, err
	}
	c.resent.Store(0) // Those of the setup are not in the count.
	n.units, err = l.fixed(ctx, r.counted)
	if err != nil {
		return n, err
	}
	n.resent = c.resent.Load()
	n.functions, err = c.dumpCallgrind(ctx)
	if err != nil {
		return n, err
	}
	return n, c.verify(ctx, l)
}

func (n count) print(out io.Writer, r row, nodes, functions int) {
	fmt.Fprintf(out, "%-16s %8d instructions for each of %d %s\n", fmt.Sprint(r.name, "/", nodes), n.each(), n.units, r.unit())
	if n.resent > 0 {
		fmt.Fprintf(out, "  The count includes %d requests that were refused and sent again.\n", n.resent)
	}
	if functions == 0 {
		return
	}
	packages := n.functions.byPackage()
	n.printDearest(out, "package", packages, len(packages))
	n.printDearest(out, "function", n.functions, functions)
	fmt.Fprintln(out)
}

// printDearest leaves out what has less than one instruction for each unit.
func (n count) printDearest(out io.Writer, kind string, c costs, most int) {
	names := slices.SortedFunc(maps.Keys(c), func(a, b string) int {
		return cmp.Or(cmp.Compare(c[b].instructions, c[a].instructions), cmp.Compare(a, b))
	})
	fmt.Fprintf(out, "\n%14s %8s  %s\n", "instructions", "calls", kind)
	for _, name := range names[:min(most, len(names))] {
		if c[name].instructions >= n.units {
			fmt.Fprintf(out, "%14d %8.1f  %s\n", c[name].instructions/n.units, float64(c[name].calls)/float64(n.units), name)
		}
	}
}

func (r row) unit() string {
	if r.matches("commits") {
		return "commits"
	}
	return "batches"
}
