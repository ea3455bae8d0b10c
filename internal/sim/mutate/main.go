// Command mutate runs mutation tests against the simulator. Each mutation removes one rule from galgo, and the
// simulator must then fail within a bounded number of seeds. The command prints a table of the results and fails if a
// mutation survives. `make mutations` runs it.
//
// The files in mutations/ list the mutations. They are applied with a build overlay, so the sources do not change.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
)

// options are the flags of a run.
type options struct {
	only      string
	share     string
	seeds     int
	jobs      int
	out       string
	record    bool
	buildOnly bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "run the mutations whose name matches this regular expression")
	flag.StringVar(&o.share, "share", "1/1", "K/N: run only the Kth of N equal shares of them")
	flag.IntVar(&o.seeds, "seeds", 400, "the most seeds to run for each mutation")
	flag.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "how many processes run at a time")
	flag.StringVar(&o.out, "out", "", "also write the table to this file, row by row")
	flag.BoolVar(&o.record, "record", false, "store the seed that detects each mutation in "+hintsFile)
	flag.BoolVar(&o.buildOnly, "build", false, "only check that each mutation compiles")
	seedsToPlay := flag.String("play", "", "A..B: run these seeds in this process, and stop at the first failure")
	faults := flag.String("faults", "", "with -play: inject only these faults, separated by commas")
	flag.Parse()
	var err error
	if *seedsToPlay != "" {
		err = play(os.Stdout, *seedsToPlay, *faults)
	} else {
		err = run(o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

// run tests the chosen mutations. It continues after one that survives, and reports all of those at the end.
func run(o options) error {
	all, err := allMutations()
	if err != nil {
		return err
	}
	originals := newTree(".")
	chosen, err := choose(all, originals, o.only)
	if err != nil {
		return err
	}
	list, err := shareOf(chosen, o.share)
	if err != nil {
		return err
	}
	known, err := readHints(hintsFile)
	if err != nil {
		return err
	}
	// Every share combines the same mutations, so the later ones find their packages in Go's cache.
	sources, numbers := combine(originals, chosen)
	alone := slices.DeleteFunc(slices.Clone(list), func(m mutant) bool { return numbers[m.name] != 0 })
	fmt.Printf("%d of %d mutations, of which %d need their own build\n", len(list), len(all), len(alone))
	shared, err := newOverlay(sources)
	if err != nil {
		return err
	}
	defer shared.remove()
	unmutated := &control{unchanged: variant{overlay: shared}}
	var trials []trial
	for _, m := range list {
		if m.inexact {
			fmt.Printf("the code of %q has changed, and the mutation has followed it; see that it still removes its rule\n", m.name)
		}
		t := trial{mutant: m, options: o, control: unmutated, variant: variant{shared, numbers[m.name]}}
		t.hint, t.hinted = known[m.name]
		trials = append(trials, t)
	}
	table := fmt.Sprintf("%6s %8s  %-*s  %s\n", "seeds", "seconds", nameWidth, "mutation", "detected by")
	fmt.Print(table)
	var failures []error
	for r := range tryAll(trials, o.jobs) {
		failures = append(failures, r.err)
		if r.err != nil || o.buildOnly {
			continue
		}
		fmt.Print(r.row())
		table += r.row()
		if o.out != "" {
			failures = append(failures, os.WriteFile(o.out, []byte(table), 0o644))
		}
		if r.seed < 0 {
			failures = append(failures, fmt.Errorf("mutation %q was not detected", r.name))
		} else if o.record && r.test == "" {
			known[r.name] = hint{r.seed, r.core}
			failures = append(failures, known.write(hintsFile, all))
		}
	}
	return errors.Join(failures...)
}

// tryAll tests several mutations at a time and sends each result when it is ready. Most mutations fail within a few
// seeds, so the jobs split the seeds of one mutation only if there are more jobs than mutations.
func tryAll(list []trial, jobs int) <-chan result {
	workers := max(1, min(jobs, len(list)))
	trials := make(chan trial, len(list))
	for _, t := range list {
		t.jobs = max(1, jobs/workers)
		trials <- t
	}
	close(trials)
	results := make(chan result)
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for t := range trials {
				results <- t.run()
			}
		})
	}
	go func() {
		wg.Wait()
		close(results)
	}()
	return results
}

const (
	// nameWidth is the width of the column with the names of the mutations.
	nameWidth = 72
	// checkMax limits the text of a failure in a row, in bytes.
	checkMax = 120
)

// row formats a result as a line of the table. The first column is the number of seeds that a search from 0 needs.
func (r *result) row() string {
	seeds, check := strconv.Itoa(r.seed+1), r.check
	if len(check) > checkMax {
		check = check[:checkMax] + " …"
	}
	if r.seed < 0 {
		seeds, check = "-", "NOT FOUND, the rule is: "+r.rule
	} else if r.core {
		check = "core schedules: " + check
	}
	return fmt.Sprintf("%6s %8.1f  %-*s  %s\n", seeds, r.took.Seconds(), nameWidth, r.name, check)
}
