package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// testID names a test, or without Test a package.
type testID struct{ Package, Test string }

func (t testID) String() string { return strings.TrimSpace(t.Package + " " + t.Test) }

func compareIDs(a, b testID) int { return cmp.Compare(a.String(), b.String()) }

// An event is a line of go test -json; see go doc cmd/test2json.
type event struct {
	testID
	Action  string
	Output  string
	Elapsed float64 // seconds
}

// A report prints each package and each failure as it ends, and keeps the results for the summary.
type report struct {
	out     io.Writer
	allowed allowedSkips
	began   time.Time

	running map[testID][]string // what each has printed
	passed  []event
	failed  []testID
	skipped map[string][]testID // by reason
}

func newReport(out io.Writer, allowed allowedSkips) *report {
	return &report{out: out, allowed: allowed, began: time.Now(), running: map[testID][]string{}, skipped: map[string][]testID{}}
}

func (r *report) read(events io.Reader) error {
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			fmt.Fprintf(r.out, "%s", line)
		} else {
			r.add(e)
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (r *report) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "output":
		r.running[e.testID] = append(r.running[e.testID], e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
		delete(r.running, e.testID)
	}
}

func (r *report) endTest(e event) {
	switch e.Action {
	case "pass":
		r.passed = append(r.passed, e)
	case "fail":
		r.fail(e.testID)
	case "skip":
		if reason := skipReason(r.running[e.testID]); r.allowed.has(e.testID, reason) {
			r.skipped[reason] = append(r.skipped[reason], e.testID)
		} else {
			fmt.Fprintf(r.out, "--- FAIL: %v was skipped: %s\n    Provide what it lacks, or allow the skip in .ci/skips.txt.\n", e.testID, reason)
			r.failed = append(r.failed, e.testID)
		}
	}
}

func (r *report) endPackage(e event) {
	switch e.Action {
	case "pass":
		fmt.Fprintf(r.out, "ok  \t%s\t%.3fs\n", e.Package, e.Elapsed)
	case "fail":
		// After a panic or a timeout, tests get no result, and one of them has the stack. Those that only awaited their
		// turn are not to blame.
		for _, t := range slices.SortedFunc(maps.Keys(r.running), compareIDs) {
			if output := r.running[t]; t.Package == e.Package && t.Test != "" && !strings.HasPrefix(output[len(output)-1], "=== PAUSE") {
				r.fail(t)
			}
		}
		if slices.ContainsFunc(r.failed, func(t testID) bool { return t.Package == e.Package }) {
			r.printOutput(e.testID)
		} else {
			r.fail(e.testID)
		}
	}
}

func (r *report) fail(t testID) {
	r.printOutput(t)
	r.failed = append(r.failed, t)
}

func (r *report) printOutput(t testID) { fmt.Fprint(r.out, strings.Join(r.running[t], "")) }

// slowestShown is how many of the slowest tests the summary names.
const slowestShown = 5

// summarize returns an error unless tests have passed, and none has failed.
func (r *report) summarize() error {
	fmt.Fprintf(r.out, "\nThe run took %v. The slowest tests:\n", time.Since(r.began).Round(time.Second))
	slices.SortFunc(r.passed, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range r.passed[:min(len(r.passed), slowestShown)] {
		fmt.Fprintf(r.out, "  %3.0f s  %v\n", e.Elapsed, e.testID)
	}
	skipped := 0
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		skipped += len(r.skipped[reason])
		r.printSkipped(reason)
	}
	for _, t := range r.failed {
		fmt.Fprintf(r.out, "FAILED: %v\n", t)
	}
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n", len(r.passed), len(r.failed), skipped)
	switch {
	case len(r.failed) > 0:
		return errors.New("tests have failed; their output is above")
	case len(r.passed) == 0:
		return errors.New("no test has run")
	}
	return nil
}

// printSkipped prints a line for each package. A test is named once for all its subtests.
func (r *report) printSkipped(reason string) {
	fmt.Fprintf(r.out, "Skipped (%s):\n", reason)
	names := map[string][]string{}
	for _, t := range slices.SortedFunc(slices.Values(r.skipped[reason]), compareIDs) {
		name, _, isPart := strings.Cut(t.Test, "/")
		if isPart {
			name += " (in part)"
		}
		names[t.Package] = append(names[t.Package], name)
	}
	for _, pkg := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(r.out, "  %s: %s\n", pkg, strings.Join(slices.Compact(names[pkg]), ", "))
	}
}
